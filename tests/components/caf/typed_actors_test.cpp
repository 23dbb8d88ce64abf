// Tests of `publish`, `remote_actor`, `hosted_actor` and the cluster events, and most of the code in
// framework/docs/guides/caf.md.
#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/cluster.hpp>
#include <troupe/troupe.hpp>

#include "ledger_types.hpp"

// These tests run on every supported version of CAF, so they use functions that CAF 1.x has deprecated.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

namespace guides::typed_actors {

using namespace std::chrono_literals;
using troupe::code;

bank::LedgerActor::behavior_type ledger(const std::string& name) {
  return {
      [name](bank::ledger_balance_atom, const std::string&) -> caf::result<std::int64_t, std::string> {
        return {std::int64_t{100}, name};
      },
      [](bank::ledger_withdraw_atom, const std::string& account, std::int64_t cents) -> caf::result<void> {
        if (account.empty()) return troupe::make_error(troupe::code::not_found, "no such account");
        if (cents <= 100) return caf::unit;
        return troupe::make_error(code::failed_precondition, "overdrawn",
                                  bank::Overdrawn{.missing = cents - 100});
      },
      [](bank::ledger_reverse_atom, std::vector<bank::Entry> entries) {
        std::ranges::reverse(entries);
        return entries;
      },
      [](bank::ledger_copy_atom, const bank::Entry& entry) { return entry; },
  };
}

void publish_ledger(troupe::node& node) { troupe::publish(node, node.system().spawn(ledger, node.name())); }

class ledger_service final : public bank::LedgerService {
 public:
  troupe::task<BalanceResults> balance(troupe::context& ctx, std::string) override {
    co_return {.cents = 7, .from = ctx.node_name()};
  }
  troupe::task<> withdraw(troupe::context&, std::string account, std::int64_t) override {
    if (account == "crash") throw troupe::restart_service("the books do not balance");
    throw troupe::application_error(code::permission_denied, "frozen");
  }
};

/// Returns the name of the node that has responded, or the status code.
std::string ask_balance(const caf::scoped_actor& self, const bank::LedgerActor& target) {
  std::string outcome;
  self->request(target, 20s, bank::ledger_balance_atom_v, "ann")
      .receive([&](std::int64_t, const std::string& from) { outcome = from; },
               [&](const caf::error& error) { outcome = to_string(troupe::to_call_error(error).code); });
  return outcome;
}

caf::error withdraw(const caf::scoped_actor& self, const bank::LedgerActor& target,
                    const std::string& account, std::int64_t cents) {
  caf::error outcome;
  self->request(target, 20s, bank::ledger_withdraw_atom_v, account, cents)
      .receive([] {}, [&](const caf::error& error) { outcome = error; });
  return outcome;
}

caf::error await_down(const caf::scoped_actor& self) {
  caf::error reason;
  self->receive([&](const caf::down_msg& down) { reason = down.reason; },
                caf::after(20s) >> [] { FAIL("no down message"); });
  return reason;
}

/// Returns the next event, as in "+ledger-1".
std::string next_event(const caf::scoped_actor& self) {
  std::string event = "nothing";
  self->receive(
      [&](const troupe::member_up& up) { event = "+" + up.member.name; },
      [&](const troupe::member_down& down) { event = "-" + down.member.name; },
      [&](const troupe::replica_up& up) { event = "+" + up.service + "@" + up.member.name; },
      [&](const troupe::replica_down& down) { event = "-" + down.service + "@" + down.member.name; },
      caf::after(20s) >> [] {});
  return event;
}

/// A cluster with a node for the callers.
struct bank_cluster {
  troupe::testing::cluster cluster;
  troupe::node& node = cluster[cluster.add("teller", 1, [](troupe::node&) {}).front()];
  const caf::scoped_actor self{node.system()};
};

TEST_CASE_FIXTURE(bank_cluster, "caf: an actor calls a published actor with each shape of message") {
  cluster.add("ledger", 1, publish_ledger);
  const bank::LedgerActor remote = troupe::remote_actor<bank::Ledger>(node);
  std::promise<std::int64_t> balance;
  node.system().spawn([&](caf::event_based_actor* caller) {
    caller->request(remote, 10s, bank::ledger_balance_atom_v, "ann")
        .then([&](std::int64_t cents, const std::string&) { balance.set_value(cents); },
              [](const caf::error& error) { FAIL(troupe::to_call_error(error).explain()); });
  });
  CHECK(balance.get_future().get() == 100);
  CHECK_FALSE(withdraw(self, remote, "ann", 1));
  const auto fail = [](const caf::error& error) { FAIL(caf::to_string(error)); };
  const std::vector<bank::Entry> entries{{.id = 1}, {.id = 2, .note = "tea"}};
  self->request(remote, 10s, bank::ledger_reverse_atom_v, entries)
      .receive([&](const std::vector<bank::Entry>& reversed) { CHECK(reversed.at(0) == entries[1]); }, fail);
  self->request(remote, 10s, bank::ledger_copy_atom_v, entries[1])
      .receive([&](const bank::Entry& copy) { CHECK(copy == entries[1]); }, fail);
}

TEST_CASE_FIXTURE(bank_cluster,
                  "caf: an actor's error keeps its status and details for each kind of caller") {
  cluster.add("ledger", 1, publish_ledger);
  const auto error = withdraw(self, troupe::remote_actor<bank::Ledger>(node), "ann", 130);
  CHECK(error.code() == static_cast<int>(code::failed_precondition));
  CHECK(caf::to_string(error).find("overdrawn") != std::string::npos);
  const auto reply = node.client<bank::Ledger>().withdraw("ann", 130).result().wait();
  for (const auto& failure : {troupe::to_call_error(error), reply.error()}) {
    CHECK(failure.code == code::failed_precondition);
    CHECK(failure.message == "overdrawn");
    CHECK(failure.is_message_public);
    CHECK(failure.may_have_executed);
    CHECK(failure.details.as<bank::Overdrawn>().value().missing == 30);
  }
  CHECK(node.client<bank::Ledger>().follow().result().wait().error().code == code::unimplemented);
}

TEST_CASE_FIXTURE(bank_cluster, "caf: one handle balances over published actors and coroutine services") {
  cluster.add("actor", 1, publish_ledger);
  cluster.add("coroutine", 1, [](troupe::node& host) { host.host<ledger_service>(); });
  const auto remote = troupe::remote_actor<bank::Ledger>(node);
  std::map<std::string, int> outcomes;
  CHECK(cluster.eventually([&] { return ++outcomes[ask_balance(self, remote)], outcomes.size() == 2; }));
  CHECK(outcomes.contains("actor-1"));
  CHECK(outcomes.contains("coroutine-1"));
}

TEST_CASE_FIXTURE(bank_cluster, "caf: a replica leaves when its actor exits, and returns with a new actor") {
  bank::LedgerActor actor;
  auto& host = cluster[cluster
                           .add("first", 1,
                                [&](troupe::node& first) {
                                  actor = first.system().spawn(ledger, first.name());
                                  troupe::publish(first, actor);
                                })
                           .front()];
  troupe::subscribe_to_replicas(node, "bank.Ledger", self);
  CHECK(next_event(self) == "+bank.Ledger@first-1");
  cluster.add("second", 1, publish_ledger);
  CHECK(next_event(self) == "+bank.Ledger@second-1");
  CHECK_THROWS_WITH_AS(publish_ledger(host), doctest::Contains("already published"), troupe::start_error);

  self->send_exit(actor, caf::exit_reason::kill);
  self->wait_for(actor);
  const auto remote = troupe::remote_actor<bank::Ledger>(node);
  for (int i = 0; i < 20; ++i) CHECK_FALSE(withdraw(self, remote, "ann", 1));  // not idempotent
  CHECK(next_event(self) == "-bank.Ledger@first-1");
  CHECK(cluster.log().find("its CAF actor exited with the reason kill") != std::string::npos);
  CHECK_THROWS_WITH_AS(troupe::publish(host, actor), doctest::Contains("has exited"), troupe::start_error);

  publish_ledger(host);
  CHECK(next_event(self) == "+bank.Ledger@first-1");
  CHECK(cluster.eventually([&] { return ask_balance(self, remote) == "first-1"; }));
}

TEST_CASE_FIXTURE(bank_cluster, "caf: calls that have timed out do not fill a published actor's mailbox") {
  std::promise<void> release;
  const auto received = std::make_shared<std::atomic<int>>();
  const auto slow = node.system().spawn<caf::detached>(
      [received, released = release.get_future().share()]() -> caf::behavior {
        return {[=](bank::ledger_withdraw_atom, const std::string&, std::int64_t) {
          ++*received;
          released.wait();
        }};
      });
  troupe::publish<bank::Ledger>(node, slow, {.max_concurrency = 2});
  const auto stub = node.client<bank::Ledger>();
  REQUIRE(cluster.eventually(
      [&] { return !stub.withdraw("ann", 1).timeout(50ms).result().wait() && *received > 0; }));
  for (int i = 0; i < 10; ++i) CHECK_FALSE(stub.withdraw("ann", 1).timeout(20ms).result().wait());
  release.set_value();
  CHECK(cluster.eventually([&] { return stub.withdraw("ann", 1).result().wait(); }));
  CHECK(*received <= 3);
  self->send_exit(slow, caf::exit_reason::user_shutdown);
  self->wait_for(slow);
}

TEST_CASE_FIXTURE(bank_cluster, "caf: the handle of a hosted service exits when the service does") {
  CHECK_THROWS_WITH_AS(troupe::hosted_actor<bank::Ledger>(node),
                       doctest::Contains("does not host bank.Ledger"), troupe::start_error);
  cluster.add("other", 1, publish_ledger);
  node.host<ledger_service>();
  const bank::LedgerActor local = troupe::hosted_actor<bank::Ledger>(node);
  self->monitor(local);
  for (int i = 0; i < 10; ++i) CHECK(ask_balance(self, local) == node.name());
  CHECK(troupe::to_call_error(withdraw(self, local, "ann", 1)).code == code::permission_denied);

  CHECK(withdraw(self, local, "crash", 1));
  const auto crash = troupe::to_call_error(await_down(self));
  CHECK(crash.code == code::internal);
  CHECK(crash.message == "service bank.Ledger crashed: the books do not balance");
  CHECK(ask_balance(self, local) == "UNAVAILABLE");

  bank::LedgerActor restarted;
  CHECK(cluster.eventually([&] {
    restarted = troupe::hosted_actor<bank::Ledger>(node);
    return ask_balance(self, restarted) == node.name();
  }));
  self->monitor(restarted);
  node.stop();
  CHECK(troupe::to_call_error(await_down(self)).code != code::internal);
  CHECK_THROWS_AS(troupe::hosted_actor<bank::Ledger>(node), troupe::start_error);
}

TEST_CASE_FIXTURE(bank_cluster, "caf: an actor that publishes itself gets an error instead of a deadlock") {
  std::promise<std::string> outcome;
  node.system().spawn([&](caf::event_based_actor* own) {
    try {
      troupe::publish<bank::Ledger>(node, caf::actor_cast<caf::actor>(own));
      outcome.set_value("published");
    } catch (const troupe::start_error& failure) {
      outcome.set_value(failure.what());
    }
  });
  CHECK(outcome.get_future().get().find("where the node is set up") != std::string::npos);
}

/// Keeps requests unanswered after their actor has quit. The actor cannot do that itself, because a promise
/// of CAF 0.17 owns its actor, so both would leak.
struct held_requests {
  std::mutex mutex;
  std::vector<caf::response_promise> promises;
};

/// Holds a request for a balance or a copy without responding, and then exits with `reason`.
class quitting_ledger final : public caf::event_based_actor {
 public:
  quitting_ledger(caf::actor_config& config, caf::error reason, held_requests* held)
      : event_based_actor(config), reason_(std::move(reason)), held_(held) {}

  caf::behavior make_behavior() override {
    const auto hold_and_quit = [this] {
      auto promise = make_response_promise();
      const std::lock_guard lock(held_->mutex);
      held_->promises.push_back(promise);
      quit(reason_);
      return promise;
    };
    return {[=](bank::ledger_balance_atom, const std::string&) { return hold_and_quit(); },
            [=](bank::ledger_copy_atom, const bank::Entry&) { return hold_and_quit(); },
            [](bank::ledger_withdraw_atom, const std::string&, std::int64_t) {}};
  }

 private:
  caf::error reason_;
  held_requests* held_;
};

TEST_CASE_FIXTURE(bank_cluster,
                  "caf: a request that crashes its actor is not retried, and a new actor is spawned") {
  held_requests held;
  cluster.add("ledger", 2, [&held](troupe::node& host) {
    troupe::publish<bank::Ledger>(host, [&host, &held] {
      return host.system().spawn<quitting_ledger>(caf::make_error(caf::sec::runtime_error), &held);
    });
  });
  const auto stub = node.client<bank::Ledger>();
  for (int round = 0; round < 3; ++round) {
    const auto reply = stub.balance("ann").result().wait();
    CHECK(reply.error().code == code::internal);
    CHECK(reply.error().attempts.size() == 1);
    CHECK(
        cluster.eventually([&] { return stub.withdraw("ann", 1).to_node(reply.replica()).result().wait(); }));
  }
}

TEST_CASE_FIXTURE(bank_cluster,
                  "caf: an actor that quits fails its held requests, and ends its hosted handle") {
  held_requests held;
  troupe::publish<bank::Ledger>(node, node.system().spawn<quitting_ledger>(caf::error(), &held));
  const auto handle = troupe::hosted_actor<bank::Ledger>(node).address();
  self->monitor(caf::actor_cast<caf::actor>(handle));
  const auto stub = node.client<bank::Ledger>();
  REQUIRE(cluster.eventually([&] { return stub.withdraw("ann", 1).result().wait(); }));
  CHECK(troupe::hosted_actor<bank::Ledger>(node).address() ==
        handle);  // It has lived on without a reference.
  CHECK(stub.copy({}).result().wait().error().code == code::unavailable);
  CHECK_FALSE(await_down(self));

  // A handle that starts after the exit does not mistake it for a crash.
  self->monitor(troupe::hosted_actor<bank::Ledger>(node));
  CHECK_FALSE(await_down(self));
}

TEST_CASE_FIXTURE(bank_cluster,
                  "caf: a send that fails is logged, and an unexpected result harms no other caller") {
  cluster.add("ledger", 1, publish_ledger);
  const auto remote = troupe::remote_actor<bank::Ledger>(node);
  CHECK(cluster.eventually([&] {
    caf::anon_send(remote, bank::ledger_withdraw_atom_v, std::string(), std::int64_t{1});
    return cluster.log().find("no such account") != std::string::npos;
  }));
  caf::anon_send(caf::actor_cast<caf::actor>(remote), caf::make_error(caf::sec::unexpected_message));
  CHECK(ask_balance(self, remote) == "ledger-1");
}

TEST_CASE_FIXTURE(bank_cluster, "caf: a subscriber sees the current members, and then each change once") {
  troupe::subscribe_to_members(node, self);
  CHECK(next_event(self) == "+teller-1");
  const auto index = cluster.add("ledger", 1, publish_ledger).front();
  CHECK(next_event(self) == "+ledger-1");
  cluster.restart(index);
  CHECK(next_event(self) == "-ledger-1");
  CHECK(next_event(self) == "+ledger-1");
  cluster.drain(index);
  CHECK(next_event(self) == "-ledger-1");
  CHECK(self->mailbox().empty());
}

TEST_CASE("caf: actors of the application's own system are published and call, and outlive the node") {
  caf::actor_system_config config;
#if TROUPE_HAS_TSAN && TROUPE_CAF_VERSION < 10000
  config.set("scheduler.policy", caf::atom("sharing"));  // see caf_test.cpp
#endif
  caf::actor_system system(config);  // its destructor waits for all actors, so the node must release them
  const caf::scoped_actor self(system);
  bank::LedgerActor remote;
  {
    troupe::node node({.log = {.level = "error"}});
    troupe::publish(node, system.spawn(ledger, "own"));
    remote = troupe::remote_actor(system, node.client<bank::Ledger>());
    CHECK(ask_balance(self, remote) == "own");
  }
  CHECK(ask_balance(self, remote) == "UNAVAILABLE");
}

TEST_CASE_FIXTURE(bank_cluster, "caf: a handle that is no longer used leaves no actor behind") {
  node.host<ledger_service>();
  CHECK(ask_balance(self, troupe::hosted_actor<bank::Ledger>(node)) ==
        node.name());  // The node keeps this one.
  const auto before = node.system().registry().running();
  CHECK(ask_balance(self, troupe::remote_actor<bank::Ledger>(node)) == node.name());
  CHECK(ask_balance(self, troupe::hosted_actor<bank::Ledger>(node)) == node.name());
  CHECK(cluster.eventually([&] { return node.system().registry().running() <= before; }));
}

}  // namespace guides::typed_actors

#pragma GCC diagnostic pop
