// The command itself, as a person uses it, on examples/hello: what it prints, what it leaves, its exit codes.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/troupe.hpp>

#include "desk.hpp"
#include "gateway/http.hpp"
#include "store.troupe.hpp"

namespace {

using namespace std::chrono_literals;

std::set<pid_t> pids_of(const json& shown) {
  std::set<pid_t> pids;
  for (const auto& one : shown.at("nodes")) pids.insert(one.at("pid").get<pid_t>());
  return pids;
}

/// A process that has ended may still wait for this system's init to take note of it.
bool is_running(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  const std::string stat{std::istreambuf_iterator<char>(file), {}};
  const auto name_end = stat.rfind(')');
  return name_end != std::string::npos && stat[name_end + 2] != 'Z';
}

class parrot final : public store::StoreService {
  troupe::task<> talk(troupe::context&, TalkParams::Reader, TalkResults::Builder,
                      troupe::source<capnp::Text> said, troupe::sink<capnp::Text> heard) override {
    while (const auto line = co_await said.next()) co_await heard.send(*line);
  }
};

}  // namespace

TEST_CASE("the command runs a cluster, calls it, hurts it, and leaves nothing behind") {
  const desk at;
  const auto up = at.succeeds("up --no-gateway " + at.hello() + " -o json");
  CHECK(has(up.err, "2 of 2 nodes ready"));
  auto pids = pids_of(up.read());
  REQUIRE(pids.size() == 2);
  for (const auto pid : pids) CHECK(is_running(pid));
  CHECK(at.troupe("up --no-gateway " + at.hello()).code == 4);  // it is up

  CHECK(at.succeeds(greet).read().at("greeting").get<std::string>() == "Hello, Ann!");
  CHECK(at.succeeds(std::string(greet) + " --node greeter-2").read().at("from").get<std::string>() ==
        "greeter-2");

  const auto both = at.succeeds(std::string(greet) + " --all -o json").read();
  for (const std::string node : {"greeter-1", "greeter-2"})
    CHECK(both.at(node).at("from").get<std::string>() == node);

  // One is killed: the next call is answered, by the other.
  CHECK(at.succeeds("kill greeter-2").out == "greeter-2 killed\n");
  CHECK(at.succeeds(greet).read().at("from").get<std::string>() == "greeter-1");
  CHECK(at.state_of("greeter-2") == "exited");
  CHECK(at.troupe("kill greeter-2").code == 1);
  at.succeeds("restart greeter-2");
  CHECK(at.state_of("greeter-2") == "running");
  CHECK(at.succeeds(std::string(greet) + " --node greeter-2").read().at("from").get<std::string>() ==
        "greeter-2");

  // One is frozen: the same.
  at.succeeds("pause greeter-1");
  CHECK(at.state_of("greeter-1") == "paused");
  CHECK(at.succeeds(greet).read().at("from").get<std::string>() == "greeter-2");
  at.succeeds("resume greeter-1");
  CHECK(at.state_of("greeter-1") == "running");

  const auto scaled = at.succeeds("scale greeter=3 -o json").read();
  CHECK(scaled.at("added").get<std::vector<std::string>>() == std::vector<std::string>{"greeter-3"});
  CHECK(at.succeeds(std::string(greet) + " --node greeter-3").read().at("from").get<std::string>() ==
        "greeter-3");
  CHECK(has(at.succeeds("logs greeter-3").out, "node greeter-3 is ready"));
  pids.merge(pids_of(at.succeeds("ps -o json").read()));
  CHECK(at.succeeds("scale greeter=2 -o json").read().at("removed").get<std::vector<std::string>>() ==
        std::vector<std::string>{"greeter-3"});
  at.succeeds("restart --rolling greeter");
  pids.merge(pids_of(at.succeeds("ps -o json").read()));

  CHECK(has(at.succeeds("down").out, "hello: ended 2 nodes"));
  for (const auto pid : pids) CHECK_FALSE(is_running(pid));
  CHECK_FALSE(std::filesystem::exists(at.folder().path() / ".troupe"));
  CHECK(at.troupe("ps").code == 3);
}

TEST_CASE("the command tells who is in a cluster, and what they serve") {
  const desk at;
  at.succeeds("up --no-gateway " + at.hello());
  const auto members = at.succeeds("members -o json").read().at("members");
  REQUIRE(members.size() == 2);
  for (const auto& one : members) {
    CHECK(one.at("state").get<std::string>() == "alive");
    CHECK(one.at("mode").get<std::string>() == "ready");
  }
  const auto services = at.succeeds("services -o json").read().at("services");
  REQUIRE(services.size() == 1);
  CHECK(services[0].at("name").get<std::string>() == "hello.Greeter");
  CHECK(services[0].at("nodes").get<std::vector<std::string>>() ==
        std::vector<std::string>{"greeter-1", "greeter-2"});
  CHECK(at.succeeds("wait hello.Greeter --replicas 2").out ==
        "hello.Greeter is served by greeter-1, greeter-2\n");
  const auto waited = at.troupe("wait hello.Greeter --replicas 3 --timeout 200ms");
  CHECK(waited.code == 1);
  CHECK(waited.err.find("after 200 ms hello.Greeter has 2 of 3 replicas: greeter-1, greeter-2") !=
        std::string::npos);
  const auto method = at.succeeds("describe hello.Greeter -o json").read().at("methods").front();
  CHECK(method.at("signature").get<std::string>() == "greet (name :Text) -> (greeting :Text, from :Text)");
  CHECK(method.at("idempotency").get<std::string>() == "readOnly");
  CHECK(method.at("timeoutMicros").get<int>() == 500'000);

  // From outside of the folder that has its state.
  const auto address = members[0].at("address").get<std::string>();
  CHECK(at.succeeds("members --cluster hello -o json --address " + address).read().at("members").size() == 2);
}

TEST_CASE("the command changes how replicas are chosen, at one node or at all, and explains it") {
  const desk at;
  at.succeeds("up --no-gateway " + at.hello());
  at.succeeds("policy hello.Greeter round_robin --node greeter-1");
  const auto view = at.succeeds("explain hello.Greeter --node greeter-1 -o json").read().at("views").front();
  CHECK(view.at("from").get<std::string>() == "greeter-1");
  CHECK(view.at("policy").get<std::string>() == "round_robin");
  REQUIRE(view.at("candidates").size() == 2);
  for (const auto& candidate : view.at("candidates")) {
    double sum = 0;
    for (const auto& term : candidate.at("terms"))
      sum += term.at("value").get<double>() * term.at("weight").get<double>();
    CHECK(candidate.at("score").get<double>() == doctest::Approx(sum));
  }
  CHECK(has(at.succeeds("explain hello.Greeter").out, "no node has called hello.Greeter yet"));
  const auto policy_at = [&](const std::string& node) {
    const auto seen = at.succeeds("explain hello.Greeter.greet --node " + node + " -o json").read();
    CHECK(seen.at("views").front().at("method").get<std::string>() == "greet");
    return seen.at("views").front();
  };
  CHECK(policy_at("greeter-2").at("policy").get<std::string>() == "dynamic_score");
  CHECK(at.succeeds("policy hello.Greeter dynamic_score --weight load=.8 --weight cost=2").out ==
        "greeter-1, greeter-2 choose replicas of hello.Greeter by dynamic_score\n");
  for (const auto* node : {"greeter-1", "greeter-2"}) {
    const auto seen = policy_at(node);
    CHECK(seen.at("policy").get<std::string>() == "dynamic_score");
    for (const auto& term : seen.at("candidates").front().at("terms"))
      if (term.at("name").get<std::string>() == "load") CHECK(term.at("weight").get<double>() == .8);
  }
}

TEST_CASE("the command makes a service fail, tells what became of it, and lets a node drain") {
  const desk at;
  at.succeeds("up --no-gateway " + at.hello());
  at.succeeds("fault greeter-1 hello.Greeter --fail 100");
  const auto refused = at.troupe(std::string(greet) + " --node greeter-1");
  CHECK(refused.code == 1);
  CHECK(has(refused.err, "hello.Greeter.greet"));
  CHECK(has(refused.err, "1  greeter-1"));
  at.succeeds("fault greeter-1 hello.Greeter");
  at.succeeds(std::string(greet) + " --node greeter-1");
  const auto numbers = at.succeeds("stats greeter-1 -o json").read().at("nodes").front();
  CHECK(numbers.at("services").front().at("name").get<std::string>() == "hello.Greeter");
  CHECK(numbers.at("services").front().at("requests").get<int>() == 2);

  at.succeeds("drain greeter-2");
  for (int i = 0; i < 500 && at.state_of("greeter-2") != "exited"; ++i) std::this_thread::sleep_for(10ms);
  CHECK(at.state_of("greeter-2") == "exited");
}

TEST_CASE("the command tells who came and went, how far apart they are, and lets a node leave") {
  const desk at;
  const auto pids = pids_of(at.succeeds("up --no-gateway " + at.hello() + " -o json").read());
  REQUIRE(pids.size() == 2);
  const auto eventually = [](auto holds) {
    for (int i = 0; i < 100; ++i) {
      if (holds()) return true;
      std::this_thread::sleep_for(100ms);
    }
    return false;
  };
  CHECK(eventually([&] { return at.succeeds("rtt -o json").read().at("roundTrips").size() == 2; }));
  const auto rtt = at.succeeds("rtt -o json").read();
  for (const auto& one : rtt.at("roundTrips")) {
    CHECK(one.at("micros").get<int>() > 0);
    CHECK(one.at("from") != one.at("to"));
  }
  CHECK(has(at.succeeds("rtt").out, "FARTHEST"));
  CHECK(has(at.succeeds("rtt greeter-1").out, "greeter-2"));
  CHECK(at.troupe("rtt nobody").code == 3);

  // What one node has seen, line by line.
  const auto history = [&] {
    std::vector<json> all;
    std::istringstream lines(at.succeeds("members --watch --duration 100ms --node greeter-1 -o json").out);
    for (std::string line; std::getline(lines, line);) all.push_back(json::parse(line));
    return all;
  };
  const auto seen = [&](const std::string& kind, const std::string& name) {
    const auto all = history();
    return std::any_of(all.begin(), all.end(), [&](const json& one) {
      return one.at("kind").get<std::string>() == kind && one.at("name").get<std::string>() == name;
    });
  };
  CHECK(seen("joined", "greeter-2"));
  CHECK_FALSE(seen("died", "greeter-2"));
  // What happens while somebody watches, until he interrupts.
  const auto second = at.succeeds("ps -o json").read().at("nodes")[1].at("pid").get<pid_t>();
  std::thread killer([second] {
    std::this_thread::sleep_for(2s);
    ::kill(second, SIGKILL);
  });
  const auto watched =
      at.troupe("members --watch --node greeter-1", "timeout --preserve-status --signal INT 20");
  killer.join();
  CHECK(watched.code == 0);
  CHECK(has(watched.out, "ADDRESS"));
  CHECK(has(watched.out, "died       greeter-2"));
  CHECK(seen("died", "greeter-2"));

  at.succeeds("restart greeter-2");
  const auto left = at.succeeds("leave greeter-2 -o json").read();
  CHECK(left.at("acknowledgements").get<int>() == 1);
  const auto members = at.succeeds("members --node greeter-1 -o json").read().at("members");
  REQUIRE(members.size() == 2);
  CHECK(members[members[0].at("name") == "greeter-2" ? 0 : 1].at("state").get<std::string>() == "left");
  CHECK(eventually([&] { return at.state_of("greeter-2") == "exited"; }));
  CHECK(at.troupe("leave nobody").code == 3);
}

TEST_CASE("two clusters of one name become one when a node of one is told to join the other") {
  const desk here;
  const desk there;
  // Two private ones have no key in common.
  const auto file_of = [](const std::string& group, int replicas) {
    return "[cluster]\nname = 'hello'\ninsecure = true\n[[node]]\nname = '" + group + "'\nrun = '" +
           from_environment("TROUPE_BIN_DIR") + "/hello_greeter'\nreplicas = " + std::to_string(replicas) +
           "\n";
  };
  here.folder().write("cluster.toml", file_of("greeter", 2));
  there.folder().write("cluster.toml", file_of("guest", 3));
  here.succeeds("up --no-gateway .");
  const auto up = there.succeeds("up --no-gateway cluster.toml -o json").read();
  CHECK(here.succeeds("members -o json").read().at("members").size() == 2);
  const auto address = up.at("nodes")[1].at("address").get<std::string>();
  const auto joined = here.succeeds("join " + address + " --node greeter-2 -o json").read();
  CHECK(joined.at("node").get<std::string>() == "greeter-2");
  for (const auto* at : {&here, &there}) {
    std::size_t known = 0;
    for (int i = 0; i < 100 && known != 5; ++i) {
      if (i > 0) std::this_thread::sleep_for(100ms);
      known = at->succeeds("members -o json").read().at("members").size();
    }
    CHECK(known == 5);
  }
  CHECK(here.succeeds("services -o json").read().at("services")[0].at("nodes").size() == 5);
  CHECK(here.troupe("join nonsense").code == 2);
  const auto nobody = here.troupe("join 127.0.0.1:1 --timeout 300ms");
  CHECK(nobody.code == 1);
  CHECK(has(nobody.err, "has not joined: nobody answers at 127.0.0.1:1"));
}

TEST_CASE("a cluster answers HTTP where the command says") {
  const desk at;
  const auto up = at.succeeds("up " + at.hello() + " -o json").read();
  CHECK(up.at("nodes").size() == 3);
  const auto url = up.at("http").get<std::string>();
  const auto where = troupe::parse_endpoint(url.substr(std::string("http://").size())).value();
  const auto greeting = [&] { return http::post(where, "/hello.Greeter/greet", R"({"name": "Ann"})").body; };
  CHECK(has(greeting(), "Hello, Ann!"));
  at.succeeds("kill greeter-1");
  CHECK(has(greeting(), "Hello, Ann!"));
  // Another one, beside it.
  const auto second = at.troupe("gateway --gateway.listen 127.0.0.1:0 --log-level off", "timeout -s INT 3");
  CHECK_MESSAGE(has(second.out, "http://127.0.0.1:"), second.err);
}

TEST_CASE("top and tap show what is going on") {
  const desk at;
  const auto url = at.succeeds("up " + at.hello() + " -o json").read().at("http").get<std::string>();
  const auto where = troupe::parse_endpoint(url.substr(std::string("http://").size())).value();
  CHECK(has(at.succeeds("top --interval 100ms --duration 100ms").out, "nobody calls anything"));
  std::atomic<bool> over{false};
  std::thread calling([&] {
    while (!over) (void)http::post(where, "/hello.Greeter/greet", R"({"name": "Ann"})");
  });
  const auto top = at.troupe("top --interval 500ms --duration 500ms -o json");
  const auto tap = at.troupe("tap hello.Greeter.greet --duration 1s");
  over = true;
  calling.join();
  double share = 0;
  const auto shown = top.read();
  for (const auto& each : shown.at("methods")) {
    CHECK(each.at("method") == "greet");
    CHECK(each.at("callsPerSecond").get<double>() > 1);
    share += each.at("share").get<double>();
  }
  CHECK(share == doctest::Approx(1));
  CHECK_MESSAGE(has(tap.out, "hello.Greeter.greet"), tap.err);
  CHECK(at.troupe("tap hello.Greeter.gret.x").code == 3);
}

TEST_CASE("a trace shows what was called for a call, over all nodes") {
  const desk at;
  const auto said = at.succeeds("up " + at.shop()).out;
  const std::string_view before = "HTTP is answered at http://";
  const auto begin = said.find(before);
  REQUIRE_MESSAGE(begin != std::string::npos, said);
  const auto url = said.substr(begin + before.size(), said.find('\n', begin) - begin - before.size());
  const auto gateway = troupe::parse_endpoint(url).value();
  const std::string trace = "0af7651916cd43dd8448eb211c80319c";
  const auto header = "traceparent: 00-" + trace + "-b7ad6b7169203331-01";
  CHECK(http::post(gateway, "/shop.Cart/add", R"({"user": "ann", "item": {"name": "tea", "count": 2}})")
            .status == 200);
  CHECK(http::post(gateway, "/shop.Cart/checkout", R"({"user": "ann"})", {header}).status == 200);

  const auto shown = at.succeeds("trace " + trace).out;
  const auto checkout = shown.find("shop.Cart.checkout by gateway-1");
  REQUIRE_MESSAGE(checkout != std::string::npos, shown);
  CHECK(shown.find("    shop.Inventory.reserve by cart-", checkout) != std::string::npos);
  CHECK(shown.find("    shop.Payment.charge by cart-", checkout) != std::string::npos);
  CHECK(has(shown, "        shop.Catalog.quote by inventory-"));
  CHECK(has(shown, "        shop.Risk.assess by payment-"));
  CHECK(at.succeeds("trace " + trace + " -o json").read().at("calls").size() == 5);

  // What its handlers wrote is beside the attempts, and found by the call.
  http::post(gateway, "/shop.Cart/add", R"({"user": "bob", "item": {"name": "gold", "count": 1}})");
  const auto refused = http::post(gateway, "/shop.Cart/checkout", R"({"user": "bob"})", {header});
  CHECK(refused.status == 404);
  const auto traced = at.succeeds("trace " + trace + " -o json").read();
  REQUIRE(traced.at("logLines").size() == 1);
  const auto call = traced.at("logLines").at(0).at("call").get<std::string>();
  const auto logged = at.succeeds("logs --call " + call).out;
  CHECK_MESSAGE(has(logged, call + "] order " + call + " of bob is given up\n"), logged);
  CHECK(std::count(logged.begin(), logged.end(), '\n') == 1);
  CHECK(has(at.succeeds("trace " + call).out, "warning: order " + call));
  CHECK(at.troupe("trace 1af7651916cd43dd8448eb211c80319c").code == 3);
  CHECK(at.troupe("trace checkout").code == 2);
}

TEST_CASE("what became of a call is told by the node that made it") {
  const desk at;
  at.succeeds("up --no-gateway " + at.shop());
  const auto chosen_by = [&] {
    const auto shown = at.succeeds("policy shop.Inventory -o json").read().at("policies");
    return shown.at("cart-1").get<std::string>();
  };
  CHECK(chosen_by() == "consistent_hash");  // as the IDL says, also before the first call
  for (const auto* node : {"inventory-1", "inventory-2"})
    at.succeeds(std::string("fault ") + node + " shop.Inventory --fail 100");
  at.succeeds(R"(call shop.Cart.add '{"user": "ann", "item": {"name": "tea", "count": 2}}' --node cart-1)");
  const auto failed = at.troupe(R"(call shop.Cart.checkout '{"user": "ann"}' --node cart-1)");
  CHECK(failed.code == 1);
  CHECK(has(failed.err, "\n  call: "));  // of the command's own call: the cart's are told by the cart's node

  const auto calls = at.succeeds("calls shop.Inventory --node cart-1 -o json").read().at("calls");
  REQUIRE(calls.size() >= 1);
  const auto name = calls.back().at("name").get<std::string>();
  CHECK(calls.back().at("method").get<std::string>() == "reserve");
  CHECK(has(at.succeeds("calls").out, name));
  const auto told = at.succeeds("explain " + name + " -o json").read();
  CHECK(told.at("from").get<std::string>() == "cart-1");
  CHECK(told.at("policy").get<std::string>() == "consistent_hash");  // as the IDL says
  CHECK(told.at("idempotency").get<std::string>() == "idempotent");
  CHECK(told.at("code").get<std::string>() == "INTERNAL");
  REQUIRE(told.at("attempts").size() >= 1);
  CHECK(told.at("attempts")[0].at("node").get<std::string>().starts_with("inventory-"));
  CHECK(told.at("attempts")[0].at("nextStep").get<std::string>() == "its answer is the call's");
  CHECK(has(at.succeeds("explain " + name).out, "WHY CHOSEN"));

  CHECK(at.troupe("explain " + name + " --node cart-2").code == 3);
  CHECK(at.troupe("explain " + name + " --method reserve").code == 2);
  const auto unknown = at.troupe("explain 0123456789abcdef-1000001");
  CHECK(unknown.code == 3);
  CHECK(has(unknown.err, "was made by none of the nodes that answer"));
  CHECK_FALSE(has(at.succeeds("explain shop.Inventory").out, "no node has called"));
  const std::string one_call = "explain shop.Inventory.reserve '{\"orderId\": \"7\"}' --why-not inventory-";
  const auto first = at.succeeds(one_call + "1").out + at.succeeds(one_call + "2").out;
  CHECK_MESSAGE(has(first, " may get it: 100 % of the next calls"), first);
  CHECK_MESSAGE(has(first, " gets none: these parameters lead to inventory-"), first);
  CHECK(at.troupe("explain shop.Inventory '{}'").code == 2);
  CHECK(at.succeeds("policy shop.Inventory round_robin").out.find("cart-1, cart-2, cart-3, inventory-1") ==
        0);
  CHECK(chosen_by() == "round_robin");
  at.succeeds("policy shop.Inventory --reset");
  CHECK(chosen_by() == "consistent_hash");
}

TEST_CASE("the command sends a stream from its standard input, an item a line") {
  const desk at;
  at.succeeds("up --no-gateway " + at.feed());
  const std::string call = R"(call feed.Ticker.appraise '{"symbol": "ACME"}')";
  const auto sold = at.troupe(call, R"(printf '{"size": 3}\n{"size": 5}\n' | timeout 25)");
  CHECK(sold.read().at("lots").get<int>() == 2);
  const auto wrong = at.troupe(call, R"(printf '{"sise": 3}\n' | timeout 25)");
  CHECK(wrong.code == 2);
  CHECK(has(wrong.err, "an item: there is no field 'sise'; did you mean 'size'?"));
}

TEST_CASE("the command talks both ways, and ends where its input does, or makes no sense") {
  const desk at;
  troupe::node server({.cluster = "talk", .log = {.level = "warn"}});
  server.host<parrot>();
  server.mark_ready();
  const auto call = "--address " + to_string(server.address()) + " call store.Store.talk";
  const auto said = at.troupe(call, R"(printf '"ann"\n"bob"\n' | timeout 25)");
  CHECK_MESSAGE(said.code == 0, said.err);
  CHECK(has(said.out, "\"ann\"\n\"bob\"\n"));
  const auto wrong = at.troupe(call, R"(printf '"ann"\n7\n' | timeout 25)");
  CHECK(wrong.code == 2);
  CHECK(has(wrong.err, "an item"));
}

TEST_CASE("what cannot be done is said, by a code that does not change") {
  const desk at;
  CHECK(at.troupe("--help").code == 0);
  CHECK(has(at.troupe("call --help").out, "Examples:"));
  CHECK(at.troupe("bogus").code == 2);
  const auto mistyped = at.troupe("members --wacth");
  CHECK(mistyped.code == 2);
  CHECK(has(mistyped.err, "there is no option '--wacth'; did you mean 'watch'? (troupe members --help"));
  CHECK(has(at.troupe("kill").err, "NODE is required (troupe kill --help"));
  CHECK(at.troupe("up").code == 2);
  for (const auto* verb : {"ps", "members", "down", "kill greeter-1", "logs", "call hello.Greeter.greet"}) {
    const auto nothing = at.troupe(verb);
    CHECK(nothing.code == 3);
    CHECK(has(nothing.err, "no cluster is up here"));
  }
  CHECK(at.troupe("up --no-gateway nowhere").code == 4);
  at.folder().write("cluster.toml", "[[node]]\nname = 'a'\nrun = '/bin/false'\n");
  const auto kept_logs = at.folder().path() / ".troupe/broken@failed";
  const auto died = at.troupe("up --no-gateway cluster.toml --cluster broken");
  CHECK(died.code == 4);
  CHECK(has(died.err, "a-1 has ended (exited with code 1)"));
  CHECK(has(died.err, ".troupe/broken@failed until it is started again"));
  CHECK(std::filesystem::exists(kept_logs / "a-1.log"));
  CHECK_FALSE(std::filesystem::exists(at.folder().path() / ".troupe/broken"));
  CHECK(has(at.troupe("ps").err, "no cluster is up here"));
  CHECK(has(at.troupe("up --no-gateway cluster.toml --cluster broken").err, "its logs are in"));

  at.succeeds("up --no-gateway " + at.hello());
  CHECK(at.troupe("services", "timeout 25 sh -c '\"$0\" \"$@\" >/dev/full'").code == 1);
  CHECK(at.troupe("kill nobody").code == 3);
  const auto slow = at.troupe("policy hello.Greeter fastest");
  CHECK(slow.code == 2);
  CHECK(has(slow.err, "\"fastest\" is no balancing policy. There are: dynamic_score, "));
  const auto slip = at.troupe("policy hello.Greeter dynamic_score --weight lod=1");
  CHECK(slip.code == 2);
  CHECK(has(slip.err, "\"lod\" is no term of the score. There are: ejected, "));
  CHECK(at.troupe("policy hello.Nobody random").code == 3);
  CHECK(at.troupe("policy hello.Greeter random --node nobody").code == 3);
  CHECK(at.troupe("explain hello.Greeter --method wave").code == 3);
  CHECK(at.troupe("scale greeter=none").code == 2);
  CHECK(has(at.troupe("fault greeter-1 hello.Greeter --fail most").err, "'most' is no number from 0 to 100"));
  CHECK(at.troupe("scale nobody=2").code == 3);
  CHECK(at.troupe("call greet").code == 2);
  const auto unknown = at.troupe("call hello.Nobody.greet");
  CHECK(unknown.code == 3);
  CHECK(has(unknown.err, "there are hello.Greeter, troupe.Admin"));
  CHECK(at.troupe("call hello.Greeter.wave").code == 3);
  CHECK(
      has(at.troupe("call hello.Greeter").err, "hello.Greeter is a service: say which method; there are\n"));
  const auto wrong = at.troupe("call hello.Greeter.greet '{\"nam\": \"Ann\"}'");
  CHECK(wrong.code == 2);
  CHECK(has(wrong.err, "there is no field 'nam'"));
  CHECK(has(wrong.err, "parameters: (name :Text)"));
  CHECK(at.troupe(std::string(greet) + " --node nobody").code == 3);
}
