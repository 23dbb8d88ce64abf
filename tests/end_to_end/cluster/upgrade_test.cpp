// Schema evolution tests. They compare the breakage that `troupe idl check` reports for two versions of an
// interface with what actually happens between processes that run those versions.
#include <fstream>
#include <idl_check/release.hpp>
#include <load/generator.hpp>
#include <set>
#include <sstream>

#include <doctest/doctest.h>

#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "cli_fixture.hpp"
#include "core/runtime/eventually.hpp"
#include "running_example.hpp"
#include "scripted_server.hpp"

namespace troupe::test::upgrades {

using reflection::interface_view;
// Each entry names what a schema change breaks and for which callers. For example, "wire old" means that the
// wire format breaks for callers with the old schema.
using breakages = std::set<std::string>;

/// Expands `text`, which is in the format of interface_changes.txt, to a complete schema file.
std::string schema_of(const std::string& service, std::string text) {
  if (!text.starts_with("interface")) text = "interface I $Troupe.service(NAME) { " + text + " }";
  if (const auto position = text.find("NAME"); position != std::string::npos)
    text.replace(position, 4, '"' + service + '"');
  return "@0xd5b1e7a2f0c34981;\nusing Troupe = import \"/troupe/annotations.capnp\";\n" + text;
}

interface_view load_service(const std::filesystem::path& file) {
  return std::move(required(idl_check::read_release({file})).services.at(0));
}

/// A cluster of `troupe_scripted_server` processes. Each serves the schemas that `write_schema` has written
/// by the time the process starts.
class scripted_cluster : public cli_fixture {
 public:
  scripted_cluster() { std::filesystem::create_directory(directory().path() / "served"); }

  std::filesystem::path write_schema(const std::string& service, const std::string& text) const {
    return directory().write("served/" + service, schema_of(service, text));
  }
  /// Starts the cluster and returns a client-only node (an observer) that is connected to it.
  node start(int replicas) const {
    directory().write("cluster.toml",
                      "[cluster]\nname = 'stage'\n[[node]]\nname = 'n'\nrun = 'troupe_scripted_server'\n"
                      "arguments = ['served']\nreplicas = " +
                          std::to_string(replicas));
    run_ok("up . --no-gateway");
    return required(
        local::observe(required(local::local_cluster::open(directory().path() / ".troupe/stage"))));
  }
  /// Restarts the node `name` and waits until `caller` sees the new process as ready. The wait is needed
  /// because `caller` only polls for membership changes, and a restart can finish between two polls.
  void restart(const std::string& name, const node& caller) const {
    const auto ready_epoch = [&] {
      for (const auto& member : caller.members())
        if (member.name == name && member.mode == member_mode::ready) return member.id.epoch.value;
      return std::uint64_t{0};
    };
    std::uint64_t old_epoch = 0;
    REQUIRE(eventually([&] { return (old_epoch = ready_epoch()) != 0; }));
    run_ok("restart " + name);
    REQUIRE(eventually([&] { return ready_epoch() > old_epoch; }));
  }
};

// --- The cases in interface_changes.txt ---

struct script {
  std::string method, params, response;
};

struct interface_change {
  std::string title;
  breakages expected;
  std::filesystem::path before, after;
  std::vector<std::pair<script, script>> calls;
};

std::vector<interface_change> read_table(const scripted_cluster& old_cluster,
                                         const scripted_cluster& new_cluster) {
  std::ifstream file(required_env("TROUPE_SOURCE_DIR") + "/tests/end_to_end/cluster/interface_changes.txt");
  std::vector<interface_change> rows;
  for (std::string line; std::getline(file, line);) {
    if (line.size() < 2) continue;
    std::istringstream rest(line.substr(2));
    const auto service = "row" + std::to_string(rows.size());
    if (line[0] == '-') rows.back().before = old_cluster.write_schema(service, rest.str());
    if (line[0] == '+') rows.back().after = new_cluster.write_schema(service, rest.str());
    if (line[0] == '=') {
      std::getline(rest, rows.emplace_back().title, ':');
      for (std::string word; std::getline(rest >> std::ws, word, ',');) rows.back().expected.insert(word);
      rows.back().expected.erase("nothing");
    }
    if (line[0] == '>') {
      auto& [old_script, new_script] = rows.back().calls.emplace_back();
      rest >> old_script.method >> old_script.params >> old_script.response;
      if (char separator = 0;
          !(rest >> separator >> new_script.method >> new_script.params >> new_script.response))
        new_script = old_script;
    }
  }
  return rows;
}

std::string to_text(const breakages& values) { return json(values).dump(); }

breakages reported_breakages(const command_result& check_result) {
  breakages reported;
  const auto report = check_result.as_json();
  for (const auto& change : report.at("changes")) {
    const auto kind = change.at("breaks").get<std::string>();
    if (kind == "protobuf") continue;  // tests/components/gateway/protobuf covers these changes
    for (const auto& party : change.at("affects").get<std::vector<std::string>>())
      reported.insert(kind == "source" ? kind : kind + " " + party.substr(0, party.find(' ')));
  }
  CHECK(check_result.exit_code == (reported.empty() ? 0 : 1));
  return reported;
}

/// A test call, encoded with one version of the interface. `can_send` is false if that version cannot
/// represent the call's parameters, and `can_respond` is false if it cannot represent the response.
struct encoded_call {
  encoded_call(const interface_view& interface, script call_script)
      : intent(std::move(call_script)), method(interface.find(intent.method)) {
    if (method == nullptr) return;
    capnp::MallocMessageBuilder response_message;
    auto builder = message.initRoot<capnp::DynamicStruct>(method->params);
    can_send = bool(fill_params(*method, intent.params, builder));
    can_respond = bool(reflection::fill_item(intent.response, response_type(*method),
                                             response_message.getRoot<capnp::AnyPointer>()));
    params = builder.asReader();
  }

  script intent;
  const reflection::method_view* method;
  capnp::MallocMessageBuilder message;
  capnp::DynamicStruct::Reader params;
  bool can_send = false, can_respond = false;
};

template <class Call>
Call with_script(Call call, const script& expected) {
  return std::move(call)
      .timeout(20s)
      .metadata("method", expected.method)
      .metadata("params", expected.params)
      .metadata("response", expected.response);
}

/// Returns true if the call fails, or if either side decodes a different value than the other side sent.
bool is_broken(const encoded_call& caller, const encoded_call& replica, const node& observer) {
  if (!caller.can_send || (replica.method != nullptr && !replica.can_respond)) return false;
  const auto& method = *caller.method;
  if (!method.result_item_type) {
    const auto reply =
        with_script(reflection::dynamic_client(observer).start(method, caller.params), replica.intent)
            .result()
            .wait();
    return !reply || !reads_as(*reply, method.results, caller.intent.response);
  }
  auto reply =
      with_script(reflection::dynamic_client(observer).start_stream(method, caller.params), replica.intent)
          .result()
          .wait();
  if (!reply) return true;
  const auto item = reply.next().wait();
  return !item || !reads_as(*item, *method.result_item_type, caller.intent.response);
}

/// The routing key, retry behavior and timeout that a caller uses for a method. Retries and the timeout are
/// observed by making a call whose first attempt the server abandons.
struct call_behavior {
  call_behavior(const encoded_call& caller, const node& observer)
      : key(affinity_key(*caller.method, caller.params)) {
    const auto call = [&] {
      return reflection::dynamic_client(observer).start(*caller.method, caller.params).metadata("lose", "it");
    };
    retries = call().timeout(20s).result().wait().error().code == code::aborted;
    timeout = call().result().wait().error().timeout;
  }
  std::optional<std::uint64_t> key;
  bool retries = false;
  duration timeout{};

  bool conflicts_with(const call_behavior& replica) const {
    return (retries && !replica.retries) || timeout < replica.timeout || key != replica.key;
  }
};

breakages observed_breakages(const interface_change& change, const node& old_observer,
                             const node& new_observer) {
  breakages observed;
  const auto before = load_service(change.before), after = load_service(change.after);
  for (const auto& [old_script, new_script] : change.calls) {
    const encoded_call old_call(before, old_script), new_call(after, new_script);
    // Sanity-check the test case: each version must be able to call a server of the same version.
    CHECK(((old_call.can_send && old_call.can_respond) || (new_call.can_send && new_call.can_respond)));
    CHECK_FALSE(is_broken(old_call, old_call, old_observer));
    CHECK_FALSE(is_broken(new_call, new_call, new_observer));
    if (is_broken(old_call, new_call, new_observer)) observed.insert("wire old");
    if (is_broken(new_call, old_call, old_observer)) observed.insert("wire new");
    if (!observed.empty() || !old_call.can_send || !new_call.can_send) continue;
    const call_behavior old_behavior(old_call, new_observer), new_behavior(new_call, old_observer);
    if (old_behavior.conflicts_with(new_behavior)) observed.insert("behaviour old");
    if (new_behavior.conflicts_with(old_behavior)) observed.insert("behaviour new");
  }
  return observed;
}

TEST_CASE("idl check reports the breakage that occurs between an old and a new process" *
          doctest::test_suite("extended")) {
  const scripted_cluster old_cluster, new_cluster;
  auto rows = read_table(old_cluster, new_cluster);
  const auto old_observer = old_cluster.start(1), new_observer = new_cluster.start(1);
  REQUIRE(rows.size() >= 70);
  for (auto& change : rows) {
    const auto check_result = new_cluster.run("idl check --allow protobuf -o json " + change.after.string() +
                                              " --against " + change.before.string());
    INFO(change.title, "\n", check_result.out);
    CHECK(to_text(reported_breakages(check_result)) == to_text(change.expected));
    change.expected.erase("source");  // a source break shows only at compile time
    if (!change.calls.empty())
      CHECK(to_text(observed_breakages(change, old_observer, new_observer)) == to_text(change.expected));
  }
}

// --- Comparing with a git revision ---

void commit_all(const cli_fixture& cli) {
  const auto commit = "cd " + cli.directory().path().string() +
                      " && git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a";
  REQUIRE(std::system(commit.c_str()) == 0);
}

TEST_CASE("idl check reads imports from the git revision and accepts allowed changes") {
  const cli_fixture cli;
  const auto write_item = [&](const std::string& field) {
    cli.directory().write("it's.capnp", "@0xe5b1e7a2f0c34981;\nstruct Item { " + field + " }");
  };
  cli.directory().write("a.capnp", schema_of("a", "m @0 (item :import \"it's.capnp\".Item);"));
  write_item("name @0 :Text;");
  commit_all(cli);
  const std::string check = "idl check a.capnp --against git:HEAD";
  CHECK(cli.run_ok(check).out == "no changes found\n");
  write_item("title @0 :Text;");
  CHECK(cli.run(check + " --allow behaviour").exit_code == 1);
  CHECK(cli.run(check + " --allow source").exit_code == 1);
  CHECK(contains(cli.run_ok(check + " --allow source,protobuf").out, "Item.name  renamed to title"));
  cli.run_ok(check + " --allow Item.name");
  CHECK(cli.run(check + "~1").exit_code == 3);
  CHECK(cli.run("idl check a.capnp").exit_code == 2);
  write_item("title @0 :Txet;");
  const auto invalid_schema = cli.run(check);
  CHECK(invalid_schema.exit_code == 2);
  CHECK(contains(invalid_schema.err, "it's.capnp:2:"));
}

TEST_CASE("idl check reports a deleted file and a field that is no longer secret") {
  const cli_fixture cli;
  cli.directory().write("a.capnp", schema_of("a", "m @0 (pin :Text $Troupe.secret);"));
  cli.directory().write(
      "b.capnp",
      "@0xe5b1e7a2f0c34981;\ninterface B $import \"/troupe/annotations.capnp\".service(\"b\") { m @0 (); }");
  commit_all(cli);
  cli.directory().write("a.capnp", schema_of("a", "m @0 (pin :Text);"));
  std::filesystem::remove(cli.directory().path() / "b.capnp");
  const auto check_result = cli.run("idl check a.capnp --against git:HEAD");
  CHECK(check_result.exit_code == 1);
  CHECK(contains(check_result.out, "no longer marked as secret"));
  CHECK(contains(check_result.out, "removed; remove all calls to the service first"));
}

TEST_CASE("the IDL tools find Troupe's own schemas without an import path") {
  const cli_fixture cli;
  cli.directory().write("a.capnp",
                        schema_of("a", "m @0 (message :import \"/troupe/topics.capnp\".Message);"));
  CHECK(cli.run_ok("idl check a.capnp --against a.capnp").out == "no changes found\n");
  CHECK(contains(cli.run_ok("idl proto a.capnp --out proto --expose 'a.*'").out, ".proto"));
}

TEST_CASE("idl proto writes the exposed methods and reports what it leaves out") {
  const cli_fixture cli;
  cli.directory().write("a.capnp", schema_of("shop.Cart", "get @0 (any :AnyPointer); put @1 ();"));
  const auto generated = cli.run_ok("idl proto a.capnp --out proto --expose shop.Cart.get");
  CHECK(generated.out == "proto/shop/cart.proto\n");
  CHECK(contains(generated.err, "leaves out shop.Cart.get(any)"));
  const auto text = idl::read_from_disk(cli.directory().path() / "proto/shop/cart.proto").value();
  CHECK(contains(text, "rpc Get("));
  CHECK_FALSE(contains(text, "rpc Put("));
  CHECK(cli.run("idl proto a.capnp --expose other").exit_code == 3);
  CHECK(cli.run("idl proto a.capnp --out a.capnp").exit_code == 1);
}

// --- Rolling upgrades under load ---

/// Calls one method at a steady rate until this object is destroyed, and then checks that no call failed.
class background_calls {
 public:
  background_calls(const node& observer, const interface_view& interface, const std::string& method,
                   const std::string& params = "{}")
      : call_(interface, {method, params, "{}"}) {
    REQUIRE(call_.can_send);
    const auto call = [this, dynamic = reflection::dynamic_client(observer)] {
      return dynamic.start(*call_.method, call_.params).timeout(20s);
    };
    REQUIRE(eventually([&] { return bool(call().result().wait()); }));  // Wait until a replica is known.
    load_.emplace(load::steady_rate(200), [call](auto, auto done) { call().then(done); });
  }
  ~background_calls() {
    CHECK(eventually([&] { return load_->totals().calls >= 100; }));
    const auto report = load_->finish(30s);
    CHECK_MESSAGE(report.all.errors == 0, report.first_error());
  }

 private:
  encoded_call call_;
  std::optional<load::generator> load_;
};

TEST_CASE(
    "no idempotent call fails during rolling upgrades that change methods and fields and the service name") {
  const std::string head = "interface I $Troupe.service(NAME) $Troupe.idempotency(idempotent) ";
  const auto new_schema = head + "{ get @0 (user :Text, limit :UInt32 = 10); retired1 @1 (); count @2 (); }";
  const scripted_cluster shop;
  const auto old_cart =
      load_service(shop.write_schema("Cart", head + "{ get @0 (user :Text); clear @1 (); }"));
  const auto observer = shop.start(3);
  const auto new_cart = load_service(shop.write_schema("Cart", new_schema));
  std::optional<background_calls> old_get(std::in_place, observer, old_cart, "get", R"({"user": "ann"})");
  {
    const background_calls new_get(observer, new_cart, "get", R"({"user": "ann", "limit": 3})");
    std::optional<background_calls> clear(std::in_place, observer, old_cart, "clear");
    shop.restart("n-3", observer);
    const background_calls count(observer, new_cart, "count");
    CHECK(eventually([&] { return shop.run("call Cart.count").exit_code == 0; }));
    CHECK(eventually([&] {
      return contains(shop.run_ok("explain Cart.count --node n-3 -o json").out, "without this method");
    }));
    const auto report =
        shop.run_ok("idl check served/Cart --running --allow source,protobuf -o json").as_json();
    CHECK(report.at("changes").at(0).at("nodes").get<std::set<std::string>>() ==
          std::set<std::string>{"n-1", "n-2"});
    shop.restart("n-2", observer);
    clear.reset();
    shop.restart("n-1", observer);
  }
  const auto basket = load_service(shop.write_schema("Basket", new_schema));
  shop.restart("n-1", observer);
  const background_calls renamed(observer, basket, "get");
  shop.restart("n-2", observer);
  shop.restart("n-3", observer);
  std::filesystem::remove(shop.directory().path() / "served/Cart");
  shop.restart("n-1", observer);
  shop.restart("n-2", observer);
  old_get.reset();
  shop.restart("n-3", observer);
}

}  // namespace troupe::test::upgrades
