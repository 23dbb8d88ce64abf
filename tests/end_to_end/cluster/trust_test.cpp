// Keys, certificates and rules of a cluster, by the command.
#include <algorithm>
#include <chrono>
#include <load_generator/steady_load.hpp>
#include <thread>

#include <troupe/node/node.hpp>

#include "desk.hpp"
#include "hello.troupe.hpp"

TEST_CASE("gossip keys are made, shown and changed, and a node that was away finds back") {
  const desk here;
  here.folder().write("cluster.toml",
                      "[cluster]\nname = 'sealed'\n[[node]]\nname = 'greeter'\n"
                      "run = 'hello_greeter'\nreplicas = 3\n");
  (void)here.succeeds("up --no-gateway .");
  const auto keys_of = [&](std::size_t node) {
    return here.succeeds("keyring -o json").read().at("nodes").at(node).at("keys");
  };
  const auto old = keys_of(0).at(0).at("id").get<std::string>();
  CHECK(has(here.succeeds("keyring").out, old));
  (void)here.succeeds("kill greeter-3");
  const auto fresh =
      here.succeeds("keyring install --node greeter-2 -o json").read().at("key").get<std::string>();
  auto refused = here.troupe("keyring retire " + old);
  CHECK(refused.code == 1);
  CHECK(has(refused.err, "greeter-1, greeter-2"));
  CHECK(has(refused.err, "cannot be seen to seal with another key than " + old));
  // While the others still wait for the one that was killed, it takes --force.
  (void)here.succeeds("keyring use --force " + fresh);
  CHECK(has(here.succeeds("keyring retire --force " + old).out, "is retired; for three days"));
  (void)here.succeeds("restart greeter-3");
  const auto back = keys_of(2);
  CHECK(back.at(0).at("id").get<std::string>() == fresh);
  CHECK(back.at(0).at("primary").get<bool>());
  CHECK(back.at(1).at("state").get<std::string>() == "retired");
  CHECK(has(here.succeeds(greet).out, "Hello, Ann!"));
  (void)here.succeeds("scale greeter=4");
  CHECK(keys_of(3).at(0).at("id").get<std::string>() == fresh);

  // By hand, from elsewhere: with a keyring of one's own.
  (void)here.succeeds("keyring new mine");
  CHECK(here.troupe("keyring new mine").code == 1);
  CHECK(here.succeeds("keyring new").out.size() == 45);
  refused = here.troupe("--keyring mine keys use " + fresh);
  CHECK(refused.code != 0);
  const auto brought = here.succeeds("keyring install mine -o json").read().at("key").get<std::string>();
  CHECK(keys_of(0).dump().find(brought) != std::string::npos);
  CHECK(here.troupe("keyring use nonsense").code == 2);
  CHECK(here.troupe("keyring install nonsense").code == 2);
  CHECK(here.troupe("keyring burn").code == 2);
  CHECK(here.troupe("keyring use --compromised " + fresh).code == 2);
}

TEST_CASE("certificates are made from one authority, and shown with whether they count") {
  const desk here;
  (void)here.succeeds("certs init shop");
  CHECK(has(here.troupe("certs init shop").err, "is not written over"));
  (void)here.succeeds("certs issue cart-1");
  (void)here.succeeds("certs issue ann --kind operator --out me.pem --days 1");
  const auto all =
      here.succeeds("certs show authority.pem cart-1.pem me.pem -o json").read().at("certificates");
  REQUIRE(all.size() == 2);
  CHECK(all[0].at("id").get<std::string>() == "spiffe://shop/node/cart-1");
  CHECK(all[1].at("id").get<std::string>() == "spiffe://shop/operator/ann");
  CHECK(all[1].at("error").get<std::string>().empty());
  CHECK(here.troupe("certs issue x --ca cart-1.pem").code == 1);
  CHECK(here.troupe("certs issue").code == 2);
  CHECK(here.troupe("certs show nowhere.pem").code == 3);
}

TEST_CASE("a cluster with certificates has rules, which can be asked") {
  const desk here;
  here.folder().write("cluster.toml",
                      "[cluster]\nname = 'ruled'\ncertificates = true\n"
                      "allow = ['hello.Greeter.*: node:greeter-* role:guest', 'troupe.Admin.calls: "
                      "node:nobody']\nroles = ['guest: client:ann']\n"
                      "[[node]]\nname = 'greeter'\nrun = 'hello_greeter'\nreplicas = 2\n");
  (void)here.succeeds("up --no-gateway .");
  const auto asked = here.succeeds("can-i client:ann hello.Greeter.greet -o json").read();
  CHECK(asked.at("allowed").get<bool>());
  CHECK(asked.at("nodes").size() == 2);
  CHECK(here.troupe("can-i greeter-1 hello.Greeter.greet").code == 0);
  // Who may not ask hears so, and not that nobody answers.
  for (const auto* command : {"calls", "tap --duration 100ms"}) {
    const auto denied = here.troupe(command);
    CHECK(denied.code == 1);
    CHECK(has(denied.err, "operator:troupe may not call troupe.Admin.calls"));
  }
  const auto refused = here.troupe("can-i cart-1 hello.Greeter.greet");
  CHECK(refused.code == 1);
  CHECK(has(refused.out,
            "not listed in the allow rule 'hello.Greeter.*: node:greeter-* role:guest' (./cluster.toml:4)"));
  CHECK(has(refused.err, "node:cart-1 may not call hello.Greeter.greet"));
  CHECK(here.troupe("can-i greeter-1 hello.Greeter.sing").code == 3);
  CHECK(here.troupe("can-i greeter-1 greet").code == 2);

  // Whoever runs the cluster is an operator of it: he gives orders, and is no guest.
  (void)here.succeeds("fault greeter-1 hello.Greeter --delay 1ms");
  const auto call = here.troupe(greet);
  CHECK(call.code == 1);
  CHECK(has(call.err, "operator:troupe may not call hello.Greeter.greet"));
  (void)here.succeeds("scale greeter=3");
  (void)here.succeeds("certs issue ann --kind client --ca .troupe/ruled/certificates/authority.pem");
  CHECK(has(here.succeeds(std::string("--certificate ann.pem ") + greet).out, "Hello, Ann!"));
  const auto ordered = here.troupe("--certificate ann.pem drain greeter-3");
  CHECK(ordered.code == 1);
  CHECK(has(ordered.err, "client:ann may not call troupe.Admin.drain"));
}

TEST_CASE("keys, certificates and their root change under 2,000 calls a second, and no call fails") {
  const desk here;
  // Old links would hide what new ones meet.
  here.folder().write(
      "cluster.toml",
      "[cluster]\nname = 'moving'\ncertificates = true\n[connections]\nmax_connection_age = '200ms'\n"
      "[[node]]\nname = 'greeter'\nrun = 'hello_greeter'\nreplicas = 3\n");
  const auto up = here.succeeds("up --no-gateway . -o json").read();
  const auto state = (here.folder().path() / ".troupe/moving").string();
  troupe::node_options options{.keyring = state + "/keys/greeter-1", .log = {.level = "off"}};
  options.trust.certificate = state + "/certificates/operator.pem";
  options.connections.max_connection_age = std::chrono::milliseconds(200);
  const auto caller = troupe::connect(up.at("nodes")[0].at("address").get<std::string>(), options);
  troupe::load::steady_load load(
      2000, [greeter = caller.client<hello::Greeter>()](std::uint64_t, troupe::load::steady_load::done done) {
        greeter.greet("ann").then(troupe::load::tell(std::move(done)));
      });

  const auto old_key =
      here.succeeds("keyring -o json").read().at("nodes")[0].at("keys")[0].at("id").get<std::string>();
  const auto fresh_key = here.succeeds("keyring install -o json").read().at("key").get<std::string>();
  (void)here.succeeds("keyring use " + fresh_key);
  (void)here.succeeds("keyring retire " + old_key);

  (void)here.succeeds("certs init moving --out new.pem");
  const auto old_root = state + "/certificates/authority.pem";
  int rounds = 0;
  const auto issue_all = [&](const std::string& by) {
    (void)here.succeeds("certs issue troupe --kind operator --out " + options.trust.certificate + by);
    for (const std::string node : {"greeter-1", "greeter-2", "greeter-3"})
      (void)here.succeeds("certs issue " + node + " --out " + state + "/certificates/" + node + ".pem" + by);
    ++rounds;
    // And this process, a second later at the latest.
    for (const std::string node : {"greeter-1", "greeter-2", "greeter-3"}) {
      const auto read_again = [&] {
        const auto log = here.succeeds("logs " + node + " --lines 1000").out;
        int times = 0;
        for (auto at = log.find("was read again"); at != std::string::npos;
             at = log.find("was read again", at + 1))
          ++times;
        return times == rounds;
      };
      for (int i = 0; i < 500 && !read_again(); ++i)
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
      CHECK(read_again());
    }
    std::this_thread::sleep_for(std::chrono::seconds(1));
  };
  issue_all(" --ca " + old_root + " --trust new.pem");
  issue_all(" --ca new.pem --trust " + old_root);
  issue_all(" --ca new.pem");

  load.stop_sending();
  CHECK(load.drained(std::chrono::seconds(10)));
  CHECK(load.records().ended() > 5000);
  CHECK(load.records().failed() == 0);
  for (const auto& each : load.records().failures()) MESSAGE(each);
}
