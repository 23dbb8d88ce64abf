// Checks, for random pairs of schemas, that `troupe idl check` and a node agree on which changes are safe,
// and that those changes keep the data. The environment variable TROUPE_SCHEMA_PAIRS sets the number of
// pairs. A lower retention is the exception: only `troupe idl check` rejects it.
#include <random>

#include <capnp/dynamic.h>
#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "idl_check/changes.hpp"
#include "vault.troupe.hpp"
#include "wire/annotations.hpp"

namespace vault {
namespace {

using namespace troupe;

class vault_actor final : public VaultService {
  task<> put(context&, opaque_value state, opaque_value item) override {
    state_.edit() = state.as<State>();
    co_return items_.put("only", item.as<Item>());
  }
  task<GetResults> get(context&) override {
    const auto item = co_await items_.get("only");
    co_return {opaque_value::of(state_.copy()), opaque_value::of(item.copy())};
  }
};

/// A field keeps the first letter of its name in all versions, which is how the test recognizes it.
struct field_model {
  std::string name, type;
  bool is_in_union = false;
};

/// The fields of the structs `Inner`, `Item` and `State`.
struct schema_model {
  std::array<std::vector<field_model>, 3> structs;
  std::string item_name = "Item", map_name = "items", key_type = "Text", colors = "red @0; blue @1;";

  std::string fields_of(std::size_t index, int ordinal) const {
    std::string plain, members;
    for (const auto& field : structs[index])
      (field.is_in_union ? members : plain) += fmt::format("{} @{} :{}; ", field.name, ordinal++, field.type);
    return plain + (std::ranges::count(members, ';') > 1 ? "union { " + members + "}" : members);
  }
  std::string text() const {
    return fmt::format(R"(@0xc83f5a1e96d2b740; using Troupe = import "/troupe/annotations.capnp";
      enum Color {{ {0} }} struct Inner {{ {1} }} struct {2} {{ {3} inner @0 :Inner; }}
      interface Vault $Troupe.service("test.Vault") $Troupe.virtualActor {{
        get @0 (key :Text $Troupe.affinityKey);
        struct State {{ {4} @0 :Troupe.StateMap({5}, {2}); {6} }} }})",
                       colors, fields_of(0, 0), item_name, fields_of(1, 1), map_name, key_type,
                       fields_of(2, 1));
  }
  idl_check::release parse() const {
    const auto read = [source = text()](const std::filesystem::path& file) {
      return file.filename() == "vault.capnp" ? std::optional(source) : std::nullopt;
    };
    return idl_check::read_release({"vault.capnp"}, {{}, read}).value();
  }
};

class generator {
 public:
  explicit generator(unsigned seed) : random_(seed) {}

  schema_model make_schema() {
    schema_model model;
    for (auto& fields : model.structs)
      for (auto count = 2 + below(4); count > 0; --count) add_field(fields);
    return model;
  }

  schema_model change(schema_model model) {
    auto& fields = model.structs[below(3)];
    const auto field = fields.begin() + below(fields.size());
    const std::vector<std::function<void()>> changes{
        [&] { add_field(fields); },
        [&] { field->type = random_type(); },
        [&] { field->name += "Renamed", add_field(fields); },
        [&] { fields.erase(field); },
        [&] { std::swap(*field, fields.back()); },
        [&] { field->is_in_union = !field->is_in_union; },
        [&] { model.item_name = "Entry", model.map_name = "inventory"; },
        [&] { model.key_type = "Troupe.UInt64Value"; },
        [&] { model.colors = below(2) == 0 ? "blue @0; red @1;" : "red @0; blue @1; green @2;"; }};
    changes[below(changes.size())]();
    return model;
  }

  opaque_value make_value(capnp::StructSchema type) {
    return detail::encode_opaque(
        [&](auto target) { fill(target.template initAs<capnp::DynamicStruct>(type)); });
  }

 private:
  unsigned below(std::size_t bound) { return static_cast<unsigned>(random_() % bound); }
  std::string random_type() {
    constexpr std::array types{
        "Bool",    "Int8", "Int32", "UInt32",      "Int64",       "UInt64",           "Int64 = 7",
        "Float64", "Text", "Color", "List(Int32)", "List(Int64)", "Troupe.Int64Value"};
    return types[below(types.size())];
  }
  void add_field(std::vector<field_model>& fields) {
    fields.push_back({std::string(1, static_cast<char>('a' + fields.size())), random_type(), below(3) == 0});
  }
  void fill(capnp::DynamicStruct::Builder target) {
    for (const auto field : target.getSchema().getFields()) {
      const auto type = field.getType();
      const auto number = type.isInt8()     ? -1 - std::int64_t{below(100)}
                          : type.isInt32()  ? -std::int64_t{below(1 << 30)}
                          : type.isUInt32() ? 3'000'000'000 + below(1000)
                                            : 5'000'000'000 + below(1000);
      if (type.isInterface() || below(5) == 0) continue;
      if (type.isStruct())
        fill(target.init(field).as<capnp::DynamicStruct>());
      else if (type.isList())
        target.init(field, 2).as<capnp::DynamicList>().copyFrom({-1, below(1000)});
      else if (type.isText())
        target.set(field, capnp::Text::Reader(kj::str(number)));
      else if (type.isEnum())
        target.set(field, capnp::DynamicEnum(type.asEnum().getEnumerants()[below(2)]));
      else if (type.isBool())
        target.set(field, true);
      else
        target.set(field, number);
    }
  }

  std::mt19937 random_;
};

/// Checks that each field that both versions have shows the value that was written.
void check_same(capnp::DynamicStruct::Reader written, capnp::DynamicStruct::Reader read) {
  for (const auto field : written.getSchema().getFields())
    for (const auto other : read.getSchema().getFields()) {
      if (field.getProto().getName()[0] != other.getProto().getName()[0]) continue;
      REQUIRE(written.has(field) == read.has(other));
      if (!written.has(field)) continue;
      if (field.getType().isStruct())
        check_same(written.get(field).as<capnp::DynamicStruct>(), read.get(other).as<capnp::DynamicStruct>());
      else
        CHECK(std::string(kj::str(written.get(field)).cStr()) == kj::str(read.get(other)).cStr());
    }
}

struct version {
  idl_check::release release;
  capnp::StructSchema state = *release.actors.at("test.Vault").schema.root;
  capnp::StructSchema item = wire::collections_of(state).at(0).value.asStruct();
};

/// Upgrades and rolls back a node. Returns true if it has accepted the new version.
bool upgrade(testing::simulation& sim, const version& before, const version& after, generator values) {
  const version* running = &before;
  sim.add("vault", 1, [&running, store = testing::store_of(sim)](node& host) {
    auto actors = actor_class::of<vault_actor>();
    actors.state = running->state;
    detail::host_actors(host, vault_actor::descriptor(), {}, store, std::move(actors));
  });
  const auto actor = sim.actor<Vault>("ann");
  const version* author = nullptr;
  opaque_value state, item;
  const auto write = [&] {
    author = running;
    actor.put(state = values.make_value(author->state), item = values.make_value(author->item)).wait();
  };
  const auto read_with = [&](const version& next) {
    sim.drain(0);
    running = &next;
    try {
      sim.restart(0);
    } catch (const start_error& failure) {
      if (std::string_view(failure.what()).find("cannot use the stored data") == std::string_view::npos)
        throw;
      CHECK(!actor.get().result().wait());
      return false;
    }
    const auto reply = actor.get().wait();
    using capnp::DynamicStruct;
    check_same(state.reader().getAs<DynamicStruct>(author->state),
               reply.state.reader().getAs<DynamicStruct>(next.state));
    check_same(item.reader().getAs<DynamicStruct>(author->item),
               reply.item.reader().getAs<DynamicStruct>(next.item));
    return true;
  };
  write();
  const bool is_hosted = read_with(after);
  if (is_hosted) write();
  CHECK(read_with(before));
  return is_hosted;
}

TEST_CASE("a node hosts stored data exactly if idl check accepts the change, and reads what was written") {
  const auto* const requested = std::getenv("TROUPE_SCHEMA_PAIRS");
  const auto pairs = requested != nullptr ? std::stoul(requested) : 50;
  unsigned accepted = 0;
  for (unsigned seed = 1; seed <= pairs; ++seed) {
    generator random(seed);
    const auto old_model = random.make_schema(), new_model = random.change(old_model);
    INFO("seed ", seed, "\n", old_model.text(), "\n", new_model.text());
    const version before{old_model.parse()}, after{new_model.parse()};
    const bool is_accepted =
        std::ranges::all_of(changes_between(before.release, after.release).value(),
                            [](const auto& found) { return found.breaks == idl_check::breaks::nothing; });
    REQUIRE(
        testing::replay("1:", [&](auto& sim) { CHECK(upgrade(sim, before, after, random) == is_accepted); }));
    accepted += is_accepted;
  }
  CHECK(accepted > pairs / 4);
  CHECK(accepted < 3 * pairs / 4);
}

/// Returns a release whose only log has the retention `limits`, or none if that is empty.
idl_check::release release_with_retention(const std::string& limits) {
  const auto source = fmt::format(R"(@0xc83f5a1e96d2b740; using Troupe = import "/troupe/annotations.capnp";
      interface Vault $Troupe.service("test.Vault") $Troupe.virtualActor {{
        get @0 (key :Text $Troupe.affinityKey);
        struct State {{ events @0 :Troupe.StateLog(Text) {}; }} }})",
                                  limits.empty() ? "" : "$Troupe.retention(" + limits + ")");
  const auto read = [&](const std::filesystem::path& file) {
    return file.filename() == "vault.capnp" ? std::optional(source) : std::nullopt;
  };
  return idl_check::read_release({"vault.capnp"}, {{}, read}).value();
}

bool passes_check(const std::vector<idl_check::change>& changes) {
  return std::ranges::all_of(changes,
                             [](const auto& found) { return found.breaks == idl_check::breaks::nothing; });
}

TEST_CASE("idl check fails for a lower or new retention, also after a rollback, but the store accepts it") {
  for (const auto& [higher, lower] :
       std::vector<std::pair<std::string, std::string>>{{R"(maxAge = "30d")", R"(maxAge = "30m")"},
                                                        {"maxItems = 10", "maxItems = 9"},
                                                        {"maxBytes = 10", "maxBytes = 9"},
                                                        {"maxItems = 10", "maxItems = 10, maxBytes = 1000"},
                                                        {"", R"(maxAge = "365d")"}}) {
    const auto keeping = release_with_retention(higher), deleting = release_with_retention(lower);
    const auto& retention = lower;
    CAPTURE(retention);
    CHECK(!passes_check(changes_between(keeping, deleting).value()));
    CHECK(passes_check(changes_between(deleting, keeping).value()));
    reflection::schema_history history;
    for (const auto* const running : {&keeping, &deleting, &keeping, &deleting}) {
      CHECK(history.admit("test.Vault", running->actors.at("test.Vault").schema));
      CHECK(passes_check(idl_check::changes_to_store("test.Vault", history, keeping)));
      CHECK(passes_check(idl_check::changes_to_store("test.Vault", history, deleting)) ==
            (running == &deleting));
    }
  }
  CHECK(passes_check(
      changes_between(release_with_retention(R"(maxAge = "1d")"), release_with_retention(R"(maxAge = "24h")"))
          .value()));
}

}  // namespace
}  // namespace vault
