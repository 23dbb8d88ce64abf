// Two releases of an interface: what `troupe idl check` says of them, and what happens between their
// processes.
#include <fstream>
#include <idl_check/release.hpp>
#include <load_generator/steady_load.hpp>
#include <set>
#include <sstream>

#include <doctest/doctest.h>

#include "desk.hpp"
#include "running_example.hpp"
#include "runtime/eventually.hpp"
#include "understudy.hpp"

namespace troupe::test::upgrades {

using reflection::interface_view;
using verdict = std::set<std::string>;  // "wire old", "source"

/// `text` as interface_changes.txt has it.
std::string schema_of(const std::string& service, std::string text) {
  if (!text.starts_with("interface")) text = "interface I $Troupe.service(NAME) { " + text + " }";
  if (const auto at = text.find("NAME"); at != std::string::npos) text.replace(at, 4, '"' + service + '"');
  return "@0xd5b1e7a2f0c34981;\nusing Troupe = import \"/troupe/annotations.capnp\";\n" + text;
}

interface_view service_in(const std::filesystem::path& file) {
  return std::move(required(idl_check::read_release({file})).services.at(0));
}

/// Understudies, which serve what was written when they start.
class company : public desk {
 public:
  company() { std::filesystem::create_directory(folder().path() / "served"); }

  std::filesystem::path write(const std::string& service, const std::string& text) const {
    return folder().write("served/" + service, schema_of(service, text));
  }
  /// Gives an observer.
  node start(int replicas) const {
    folder().write("cluster.toml",
                   "[cluster]\nname = 'stage'\n[[node]]\nname = 'n'\nrun = 'troupe_understudy'\n"
                   "arguments = ['served']\nreplicas = " +
                       std::to_string(replicas));
    succeeds("up . --no-gateway");
    return required(local::observe(required(local::local_cluster::open(folder().path() / ".troupe/stage"))));
  }
  /// Returns once `caller` has heard of the new process: these start faster than an observer asks for news.
  void restart(const std::string& name, const node& caller) const {
    const auto life = [&] {
      for (const auto& each : caller.members())
        if (each.name == name && each.mode == membership::mode::ready) return each.id.epoch.value;
      return std::uint64_t{0};
    };
    std::uint64_t before = 0;
    REQUIRE(eventually([&] { return (before = life()) != 0; }));
    succeeds("restart " + name);
    REQUIRE(eventually([&] { return life() > before; }));
  }
};

// --- The table ----------------------------------------------------------------------------------------

struct script {
  std::string method, params, answer;
};

struct row {
  std::string title;
  verdict expected;
  std::filesystem::path before, after;
  std::vector<std::pair<script, script>> calls;
};

std::vector<row> read_table(const company& old_one, const company& new_one) {
  std::ifstream file(from_environment("TROUPE_SOURCE_DIR") +
                     "/tests/end_to_end/cluster/interface_changes.txt");
  std::vector<row> rows;
  for (std::string line; std::getline(file, line);) {
    if (line.size() < 2) continue;
    std::istringstream rest(line.substr(2));
    const auto service = "row" + std::to_string(rows.size());
    if (line[0] == '-') rows.back().before = old_one.write(service, rest.str());
    if (line[0] == '+') rows.back().after = new_one.write(service, rest.str());
    if (line[0] == '=') {
      std::getline(rest, rows.emplace_back().title, ':');
      for (std::string word; std::getline(rest >> std::ws, word, ',');) rows.back().expected.insert(word);
      rows.back().expected.erase("nothing");
    }
    if (line[0] == '>') {
      auto& [was, is] = rows.back().calls.emplace_back();
      rest >> was.method >> was.params >> was.answer;
      if (char bar = 0; !(rest >> bar >> is.method >> is.params >> is.answer)) is = was;
    }
  }
  return rows;
}

std::string shown(const verdict& all) { return json(all).dump(); }

verdict verdict_of(const outcome& checked) {
  verdict said;
  const auto told = checked.read();
  for (const auto& one : told.at("changes")) {
    const auto kind = one.at("breaks").get<std::string>();
    for (const auto& whom : one.at("affects").get<std::vector<std::string>>())
      said.insert(kind == "source" ? kind : kind + " " + whom.substr(0, whom.find(' ')));
  }
  CHECK(checked.code == (said.empty() ? 0 : 1));
  return said;
}

/// One release's idea of a call.
struct side {
  side(const interface_view& of, script what) : means(std::move(what)), method(of.find(means.method)) {
    if (method == nullptr) return;
    capnp::MallocMessageBuilder answer;
    auto filled = message.initRoot<capnp::DynamicStruct>(method->params);
    can_ask = bool(fill_params(*method, means.params, filled));
    can_answer =
        bool(reflection::fill_item(means.answer, answer_type(*method), answer.getRoot<capnp::AnyPointer>()));
    params = filled.asReader();
  }

  script means;
  const reflection::method_view* method;
  capnp::MallocMessageBuilder message;
  capnp::DynamicStruct::Reader params;
  bool can_ask = false, can_answer = false;
};

template <class Call>
Call scripted(Call call, const script& by) {
  return std::move(call)
      .timeout(20s)
      .metadata("method", by.method)
      .metadata("params", by.params)
      .metadata("answer", by.answer);
}

/// Whether the call fails, or one of the two reads something else than the other one meant.
bool goes_wrong(const side& caller, const side& replica, const node& through) {
  if (!caller.can_ask || (replica.method != nullptr && !replica.can_answer)) return false;
  const auto& method = *caller.method;
  if (!method.result_item_type) {
    const auto reply = scripted(through.dynamic_client().start(method, caller.params), replica.means).wait();
    return !reply || !reads_as(*reply, method.results, caller.means.answer);
  }
  auto reply = scripted(through.dynamic_client().start_stream(method, caller.params), replica.means).wait();
  if (!reply) return true;
  const auto item = reply.next().wait();
  return !item || !reads_as(*item, *method.result_item_type, caller.means.answer);
}

/// What a caller does about a call whose answer is lost.
struct conduct {
  conduct(const side& caller, const node& through) : key(affinity_key(*caller.method, caller.params)) {
    const auto call = [&] {
      return through.dynamic_client().start(*caller.method, caller.params).metadata("lose", "it");
    };
    repeats = call().timeout(20s).wait().error().code == code::aborted;
    patience = call().wait().error().timeout;
  }
  std::optional<std::uint64_t> key;
  bool repeats = false;
  duration patience{};

  bool surprises(const conduct& replica) const {
    return (repeats && !replica.repeats) || patience < replica.patience || key != replica.key;
  }
};

verdict what_happens(const row& change, const node& to_old, const node& to_new) {
  verdict seen;
  const auto before = service_in(change.before), after = service_in(change.after);
  for (const auto& [old_words, new_words] : change.calls) {
    const side was(before, old_words), is(after, new_words);
    // The script itself is sound.
    CHECK(((was.can_ask && was.can_answer) || (is.can_ask && is.can_answer)));
    CHECK_FALSE(goes_wrong(was, was, to_old));
    CHECK_FALSE(goes_wrong(is, is, to_new));
    if (goes_wrong(was, is, to_new)) seen.insert("wire old");
    if (goes_wrong(is, was, to_old)) seen.insert("wire new");
    if (!seen.empty() || !was.can_ask || !is.can_ask) continue;
    const conduct of_old(was, to_new), of_new(is, to_old);
    if (of_old.surprises(of_new)) seen.insert("behaviour old");
    if (of_new.surprises(of_old)) seen.insert("behaviour new");
  }
  return seen;
}

TEST_CASE("what idl check says of a change is what happens between an old and a new process") {
  const company old_one, new_one;
  auto rows = read_table(old_one, new_one);
  const auto to_old = old_one.start(1), to_new = new_one.start(1);
  REQUIRE(rows.size() >= 70);
  for (auto& each : rows) {
    const auto checked =
        new_one.troupe("idl check -o json " + each.after.string() + " --against " + each.before.string());
    INFO(each.title, "\n", checked.out);
    CHECK(shown(verdict_of(checked)) == shown(each.expected));
    each.expected.erase("source");  // which no process notices
    if (!each.calls.empty()) CHECK(shown(what_happens(each, to_old, to_new)) == shown(each.expected));
  }
}

// --- The command --------------------------------------------------------------------------------------

void commit_all(const desk& here) {
  const auto commit = "cd " + here.folder().path().string() +
                      " && git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a";
  REQUIRE(std::system(commit.c_str()) == 0);
}

TEST_CASE("idl check reads imports as the commit had them, and lets pass what is allowed") {
  const desk here;
  const auto write_item = [&](const std::string& field) {
    here.folder().write("it's.capnp", "@0xe5b1e7a2f0c34981;\nstruct Item { " + field + " }");
  };
  here.folder().write("a.capnp", schema_of("a", "m @0 (item :import \"it's.capnp\".Item);"));
  write_item("name @0 :Text;");
  commit_all(here);
  const std::string check = "idl check a.capnp --against git:HEAD";
  CHECK(here.succeeds(check).out == "nothing has changed\n");
  write_item("title @0 :Text;");
  CHECK(here.troupe(check + " --allow behaviour").code == 1);
  CHECK(has(here.succeeds(check + " --allow source").out, "Item.name  is called title now"));
  here.succeeds(check + " --allow Item.name");
  CHECK(here.troupe(check + "~1").code == 3);
  CHECK(here.troupe("idl check a.capnp").code == 2);
  write_item("title @0 :Txet;");
  const auto mistaken = here.troupe(check);
  CHECK(mistaken.code == 2);
  CHECK(has(mistaken.err, "it's.capnp:2:"));
}

TEST_CASE("idl check misses a file that is deleted, and a secret that is none any more") {
  const desk here;
  here.folder().write("a.capnp", schema_of("a", "m @0 (pin :Text $Troupe.secret);"));
  here.folder().write(
      "b.capnp",
      "@0xe5b1e7a2f0c34981;\ninterface B $import \"/troupe/annotations.capnp\".service(\"b\") { m @0 (); }");
  commit_all(here);
  here.folder().write("a.capnp", schema_of("a", "m @0 (pin :Text);"));
  std::filesystem::remove(here.folder().path() / "b.capnp");
  const auto found = here.troupe("idl check a.capnp --against git:HEAD");
  CHECK(found.code == 1);
  CHECK(has(found.out, "is no secret any more"));
  CHECK(has(found.out, "is removed"));
}

// --- Under load ---------------------------------------------------------------------------------------

/// Calls of one kind, for as long as it lives. None of them may fail.
class callers {
 public:
  callers(const node& through, const interface_view& of, const std::string& method,
          const std::string& params = "{}")
      : said_(of, {method, params, "{}"}) {
    REQUIRE(said_.can_ask);
    const auto call = [this, by = through.dynamic_client()] {
      return by.start(*said_.method, said_.params).timeout(20s);
    };
    REQUIRE(eventually([&] { return bool(call().wait()); }));  // it has heard of a replica
    load_.emplace(200, [call](std::uint64_t, load::steady_load::done done) {
      call().then(load::tell(std::move(done)));
    });
  }
  ~callers() {
    CHECK(eventually([&] { return load_->sent() >= 100; }));
    load_->stop_sending();
    CHECK(load_->drained(30s));
    CHECK(json(load_->records().failures()).dump() == "[]");
  }

 private:
  side said_;
  std::optional<load::steady_load> load_;
};

TEST_CASE("no idempotent call fails while methods come and go, a field is added and the service is renamed") {
  const std::string head = "interface I $Troupe.service(NAME) $Troupe.idempotency(idempotent) ";
  const auto second = head + "{ get @0 (user :Text, limit :UInt32 = 10); retired1 @1 (); count @2 (); }";
  const company shop;
  const auto old_cart = service_in(shop.write("Cart", head + "{ get @0 (user :Text); clear @1 (); }"));
  const auto through = shop.start(3);
  const auto new_cart = service_in(shop.write("Cart", second));
  std::optional<callers> old_get(std::in_place, through, old_cart, "get", R"({"user": "ann"})");
  {
    const callers new_get(through, new_cart, "get", R"({"user": "ann", "limit": 3})");
    std::optional<callers> clear(std::in_place, through, old_cart, "clear");
    shop.restart("n-3", through);
    const callers count(through, new_cart, "count");
    CHECK(eventually([&] { return shop.troupe("call Cart.count").code == 0; }));
    CHECK(eventually([&] {
      return has(shop.succeeds("explain Cart.count --node n-3 -o json").out, "without this method");
    }));
    const auto checked = shop.succeeds("idl check served/Cart --running --allow source -o json").read();
    CHECK(checked.at("changes").at(0).at("nodes").get<std::set<std::string>>() ==
          std::set<std::string>{"n-1", "n-2"});
    shop.restart("n-2", through);
    clear.reset();
    shop.restart("n-1", through);
  }
  const auto basket = service_in(shop.write("Basket", second));
  shop.restart("n-1", through);
  const callers renamed(through, basket, "get");
  shop.restart("n-2", through);
  shop.restart("n-3", through);
  std::filesystem::remove(shop.folder().path() / "served/Cart");
  shop.restart("n-1", through);
  shop.restart("n-2", through);
  old_get.reset();
  shop.restart("n-3", through);
}

}  // namespace troupe::test::upgrades
