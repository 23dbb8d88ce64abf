#include "changes.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/ids.hpp>
#include <troupe/detail/wire/kj_errors.hpp>

#include "rpc/annotation_table.hpp"
#include "type_changes.hpp"
#include "wire/annotations.hpp"

namespace troupe::idl_check {

namespace {

using reflection::interface_view;
using reflection::method_view;

std::uint64_t id_of(const interface_view& service) { return service.schema().getProto().getId(); }

/// By its name; else by its interface, under a name that `own` does not have.
const interface_view* counterpart(const interface_view& of, const release& own, const release& other) {
  const auto named = [](const release& in, const std::string& name) -> const interface_view* {
    for (const auto& each : in.services)
      if (each.service() == name) return &each;
    return nullptr;
  };
  if (const auto* same = named(other, of.service())) return same;
  for (const auto& each : other.services)
    if (id_of(each) == id_of(of) && named(own, each.service()) == nullptr) return &each;
  return nullptr;
}

/// By its name; else by its number, under a name that `own` does not have.
const method_view* counterpart(const method_view& of, const interface_view& own,
                               const interface_view& other) {
  const auto* numbered = other.find(of.info.interface_id, of.info.ordinal);
  if (numbered != nullptr && numbered->info.name == of.info.name) return numbered;  // heirs may repeat names
  if (const auto* same = other.find(of.info.name)) return same;
  return numbered != nullptr && own.find(numbered->info.name) == nullptr ? numbered : nullptr;
}

std::string allowed_to(const method_view& call, const interface_view& in) {
  const auto declared = in.schema().getMethodByName(call.info.name);
  for (const auto said :
       {declared.getProto().getAnnotations(), declared.getContainingInterface().getProto().getAnnotations()})
    if (const auto names = wire::text_annotation(said, wire::allow_annotation.id)) return std::string(*names);
  return "";
}

/// Where fields lie, whatever they are called.
std::vector<std::pair<capnp::schema::Type::Which, std::uint32_t>> places_of(
    const std::vector<capnp::StructSchema::Field>& fields) {
  std::vector<std::pair<capnp::schema::Type::Which, std::uint32_t>> places;
  for (const auto& each : fields)
    if (each.getProto().isSlot())
      places.emplace_back(each.getType().which(), each.getProto().getSlot().getOffset());
  return places;
}

/// Callers act on traits, each on those that it was built with. `what` is the consequence alone.
change effect_of(std::string_view trait, const rpc::method_traits& before, const rpc::method_traits& after) {
  const auto patience = [](bool has_grown) {
    return change{breaks::behaviour, has_grown ? old_callers : new_callers, "",
                  ": they give up sooner than replicas expect"};
  };
  if (trait == "timeout") return patience(after.timeout > before.timeout);
  if (trait == "streamIdleTimeout")
    return patience(
        before.stream_idle_timeout.count() > 0 &&
        (after.stream_idle_timeout.count() == 0 || after.stream_idle_timeout > before.stream_idle_timeout));
  if (trait != "idempotency") return {};
  if (before.idempotency == rpc::idempotency::none || after.idempotency == rpc::idempotency::none)
    return {breaks::behaviour, after.idempotency == rpc::idempotency::none ? old_callers : new_callers, "",
            ": they repeat what replicas expect once"};
  return before.idempotency == rpc::idempotency::read_only
             ? change{breaks::source, nobody, "", ": HTTP's GET is refused"}
             : change{};
}

class service_changes {
 public:
  service_changes(const interface_view& before, const interface_view& after, type_changes& types,
                  std::vector<change>& found)
      : before_(before), after_(after), types_(types), found_(found) {}

  void compare() {
    compare_heads();
    for (const auto& was : before_.methods()) {
      const auto* const is = counterpart(was, before_, after_);
      if (is == nullptr) {
        add(breaks::wire, old_callers, was, "is removed; first let nobody call it, and keep its number");
        continue;
      }
      compare_numbers(was, *is);
      compare_declarations(was, *is);
      types_.compare_method(name_of(was), was, *is);
    }
    for (const auto& is : after_.methods()) {
      if (counterpart(is, after_, before_) != nullptr) continue;
      if (after_.policy() == rpc::owner_policy)
        add(breaks::behaviour, new_callers, is,
            "is new, and a key's owner may lack it; upgrade all replicas first");
      else
        add(breaks::nothing, nobody, is, "is new: its calls go to replicas that have it");
    }
  }

 private:
  std::string name_of(const method_view& method) const { return before_.service() + "." + method.info.name; }
  void add(breaks how, party whom, const method_view& at, std::string what) {
    found_.push_back({how, whom, name_of(at), std::move(what)});
  }

  void compare_heads() {
    const auto& name = before_.service();
    if (name != after_.service())
      found_.push_back({breaks::wire, all_callers, name,
                        "is called " + after_.service() +
                            " now; serve it under both names for a while (service_config::name)"});
    types_.compare_names(name, before_.schema(), after_.schema());
    if (before_.policy() != after_.policy())
      found_.push_back({breaks::behaviour, all_callers, name,
                        "its policy " + was_and_is(before_.policy(), after_.policy()) +
                            ": they choose different replicas"});
  }

  void compare_numbers(const method_view& was, const method_view& is) {
    if (was.info.interface_id != is.info.interface_id)
      add(breaks::wire, all_callers, was,
          "is in an interface with another id; keep it in one that says @0x" + to_hex(was.info.interface_id));
    else if (was.info.ordinal != is.info.ordinal)
      add(breaks::wire, all_callers, was, renumbered(was.info.ordinal, is.info.ordinal));
    else if (was.info.name != is.info.name)
      add(breaks::source, nobody, was, "is called " + is.info.name + " now");
  }

  void compare_declarations(const method_view& was, const method_view& is) {
    for (const auto& trait : rpc::declared_traits()) {
      const auto &old_traits = was.info.traits, &new_traits = is.info.traits;
      if (trait.expression(old_traits) == trait.expression(new_traits)) continue;
      const auto effect = effect_of(trait.name, old_traits, new_traits);
      add(effect.breaks, effect.whom, was,
          std::string(trait.name) + " " + was_and_is(trait.text(old_traits), trait.text(new_traits)) +
              effect.what);
    }
    if (affinity_name(was) != affinity_name(is) && places_of(was.affinity) != places_of(is.affinity))
      add(breaks::behaviour, all_callers, was,
          "its key " + was_and_is(affinity_name(was), affinity_name(is)) +
              ": equal calls go to different replicas");
    const auto resumption = [](const method_view& of) {
      return of.resume_fields ? places_of({of.resume_fields->first, of.resume_fields->second})
                              : places_of({});
    };
    if (resumption(was) != resumption(is))
      add(breaks::behaviour,
          !is.resume_fields    ? old_callers
          : !was.resume_fields ? new_callers
                               : all_callers,
          was, "its stream is resumed otherwise: items may be missed, or come twice");
    if (const auto then = allowed_to(was, before_), now = allowed_to(is, after_); then != now)
      add(breaks::behaviour, all_callers, was,
          "allow " + was_and_is(then, now) + ": each replica goes by its own");
  }

  const interface_view& before_;
  const interface_view& after_;
  type_changes& types_;
  std::vector<change>& found_;
};

/// A struct may travel both ways, and in many methods.
std::vector<change> each_once(const std::vector<change>& found) {
  std::vector<change> all;
  for (const auto& one : found) {
    const auto same = std::find_if(all.begin(), all.end(), [&](const change& each) {
      return each.where == one.where && each.what == one.what;
    });
    if (same == all.end())
      all.push_back(one);
    else
      same->whom = static_cast<party>(same->whom | one.whom);
  }
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.breaks < b.breaks; });
  return all;
}

}  // namespace

result<std::vector<change>> changes_between(const release& before, const release& after) {
  std::vector<change> found;
  const auto compared = wire::catching_kj("the schemas cannot be compared", [&] {
    type_changes types(found);
    for (const auto& was : before.services) {
      if (const auto* is = counterpart(was, before, after))
        service_changes(was, *is, types, found).compare();
      else
        found.push_back({breaks::wire, old_callers, was.service(), "is removed; first let nobody call it"});
    }
    for (const auto& is : after.services)
      if (counterpart(is, after, before) == nullptr)
        found.push_back({breaks::nothing, nobody, is.service(), "is new"});
    types.compare_others(before.structs, after.structs);
  });
  if (!compared) return compared.error();
  return each_once(found);
}

}  // namespace troupe::idl_check
