// Tests that running a turn again does not repeat its calls, and that a stored result reaches only its owner.
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "payer.troupe.hpp"

namespace payers {

using namespace troupe;
using testing::simulation;

struct ledger {
  int received = 0, attempts = 0;
  std::string payer_node;
};

class payee final : public PayeeService {
 public:
  explicit payee(ledger* books) : books_(*books) {}
  task<> add(context&) override { co_return void(++books_.received); }
  task<> touch(context&) override { co_return void(books_.received = 1); }
  task<> ping(context&) override { co_return; }

 private:
  ledger& books_;
};

class till final : public TillService {
 public:
  explicit till(ledger* books) : books_(*books) {}
  task<> add(context&) override { co_return void(++books_.received); }

 private:
  ledger& books_;
};

class payer final : public PayerService {
 public:
  explicit payer(ledger* books) : books_(*books) {}

  task<std::uint32_t> pay(context& ctx, std::string style) override {
    ++books_.attempts;
    books_.payer_node = ctx.node_name();
    ++state_.edit()->payments;
    co_await send(ctx, style);
    if (style != "in a message" && style != "in a reminder") co_await sleep(1s);
    co_return state_->payments;
  }
  task<> on_reminder(context& ctx, const reminder&) override { (void)co_await pay(ctx, "with a key"); }
  task<std::uint32_t> payments(context&) override { co_return state_->payments; }

 private:
  task<> send(context& ctx, std::string style) {
    const auto stub = ctx.client<Payee>();
    if (style == "awaited") co_await stub.add(ctx, "bob");
    if (style == "without a context") co_await stub.add("bob");
    if (style == "ignoring errors") (void)co_await stub.add(ctx, "bob").result();
    if (style == "one-way") stub.add(ctx, "bob").then([](auto) {});
    if (style == "in a job") co_await on_thread([stub] { stub.add("bob").then([](auto) {}); });
    if (style == "in a callback") stub.ping("bob").then([stub](auto) { stub.add("bob").then([](auto) {}); });
    if (style == "with another error") {
      const auto paid = co_await stub.add(ctx, "bob").result();
      if (!paid) throw application_error(code::failed_precondition, "nothing was paid");
    }
    if (style == "idempotent") co_await stub.touch(ctx, "bob");
    if (style == "with a key")
      co_await stub.add(ctx, "bob").metadata("idempotency-key", ctx.idempotency_key("pay"));
    if (style == "in two steps")
      for (const auto* step : {"first", "second"})
        co_await stub.add(ctx, "bob").metadata("idempotency-key", ctx.idempotency_key(step));
    if (style == "to a service that ignores its key")
      co_await ctx.client<Till>().add(ctx).metadata("idempotency-key", ctx.idempotency_key("pay"));
    if (style == "in a message") send_message(ctx.actor<Payer>(key()).pay("with a key"), 100ms);
    if (style == "in a reminder") set_reminder("pay", {});
    if (style == "as a message") send_message(stub.add(ctx, "bob"));
    if (style == "after a commit") {
      co_await sleep(1s);
      co_await state_.commit();
      co_await stub.add(ctx, "bob");
    }
    if (style == "late") {
      co_await sleep(1s);
      co_await stub.add(ctx, "bob");
    }
    if (style == "uninterruptibly") co_await uninterruptible(sleep(100s));
  }

  ledger& books_;
};

struct payment_cluster {
  explicit payment_cluster(simulation& owner) : sim(owner) {
    sim.host<payee>(1, &books);
    sim.host<payer>(2, &books);
    sim.host<till>(1, &books);
    sim.wait(4s);
  }
  auto pay(const std::string& style) const { return sim.actor<Payer>("ann").pay(style); }
  /// Kills the payer's node in the middle of `payment`.
  response<std::uint32_t> interrupt(call<std::uint32_t> payment) const {
    auto& reply = sim.make_fixture<std::optional<response<std::uint32_t>>>();
    std::move(payment).then([&reply](auto outcome) { reply = std::move(outcome); });
    sim.wait(500ms);
    sim.kill(books.payer_node == sim.name(1) ? 1 : 2);
    sim.check(sim.eventually([&] { return reply.has_value(); }, 40s), "the call ends");
    sim.wait(10s);
    return *reply;
  }
  std::uint32_t payments() const { return sim.actor<Payer>("ann").payments().wait(); }

  simulation& sim;
  ledger& books = sim.make_fixture<ledger>();
};

void with_payers(const std::function<void(simulation&, payment_cluster&)>& test) {
  const auto outcome = testing::simulate(1, [&](simulation& sim) {
    payment_cluster cluster(sim);
    test(sim, cluster);
  });
  CHECK_MESSAGE(outcome, outcome);
}

bool fails_with(const response<std::uint32_t>& reply, code expected) {
  return !reply && reply.error().code == expected;
}

TEST_CASE("a retried turn fails with ABORTED instead of repeating a call that is not idempotent") {
  for (const std::string style : {"awaited", "without a context", "ignoring errors", "one-way", "in a job",
                                  "in a callback", "with another error", "to a service that ignores its key"})
    with_payers([&](simulation& sim, payment_cluster& cluster) {
      const auto reply = cluster.interrupt(cluster.pay(style));
      sim.check(fails_with(reply, code::aborted) && reply.error().may_have_executed,
                style + ": it is aborted");
      sim.check(cluster.books.received == 1, style + ": the payee is paid once");
      sim.check(cluster.payments() == 0, style + ": the turn is rolled back");
      sim.check(cluster.pay("awaited").wait() == 1, style + ": a new call is not affected");
    });
}

TEST_CASE("a turn fails over transparently if its calls are safe to repeat") {
  for (const std::string style : {"idempotent", "with a key", "as a message", "after a commit"})
    with_payers([&](simulation& sim, payment_cluster& cluster) {
      sim.check(cluster.interrupt(cluster.pay(style)), style + ": it succeeds");
      sim.check(cluster.books.attempts == 2, style + ": the handler has run again");
      sim.check(cluster.books.received == 1 && cluster.payments() == 1, style + ": it takes effect once");
    });
}

TEST_CASE("a client that repeats its idempotency key does not repeat the turn's calls") {
  for (const std::string style : {"awaited", "in a job"})
    with_payers([&](simulation& sim, payment_cluster& cluster) {
      const auto pay = [&] { return cluster.pay(style).metadata("idempotency-key", "1"); };
      // The call times out before the failover, so that no retry of the router reaches the next owner.
      sim.check(!cluster.interrupt(pay().timeout(520ms)), "the first call fails");
      sim.check(fails_with(pay().result().wait(), code::aborted), style + ": its repetition is aborted");
      sim.check(cluster.books.received == 1 && cluster.payments() == 0, style + ": the payee is paid once");
    });
}

TEST_CASE("a call with an idempotency key fails over until it has made a call, and keeps its result") {
  with_payers([](simulation& sim, payment_cluster& cluster) {
    const auto pay = [&] { return cluster.pay("late").metadata("idempotency-key", "1"); };
    sim.check(cluster.interrupt(pay()), "it succeeds");
    sim.check(pay().wait() == 1, "a repetition gets the result");
    sim.check(cluster.books.received == 1 && cluster.payments() == 1, "it takes effect once");
  });
}

TEST_CASE("a call that is too late to be sent does not use up the idempotency key") {
  with_payers([](simulation& sim, payment_cluster& cluster) {
    const auto pay = [&] { return cluster.pay("late").metadata("idempotency-key", "1"); };
    sim.check(!pay().timeout(500ms).result().wait(), "the first call times out");
    sim.check(pay().wait() == 1 && cluster.books.received == 1, "its repetition runs");
  });
}

TEST_CASE("a derived key is the same when a client, a message or a reminder repeats the work") {
  with_payers([](simulation& sim, payment_cluster& cluster) {
    const auto pay = [&] { return cluster.pay("in two steps").metadata("idempotency-key", "1"); };
    sim.check(!cluster.interrupt(pay().timeout(520ms)), "the first call fails");
    sim.check(pay().wait() == 1 && cluster.books.received == 2, "each step takes effect once");
  });
  for (const std::string style : {"in a message", "in a reminder"})
    with_payers([&](simulation& sim, payment_cluster& cluster) {
      sim.check(cluster.interrupt(cluster.pay(style)), style + ": it is stored");
      sim.wait(30s);
      sim.check(cluster.books.attempts == 3 && cluster.books.received == 1,
                style + ": it pays once in two runs");
      cluster.pay(style).wait();
      sim.wait(5s);
      sim.check(cluster.books.received == 2, style + ": the next one has another key");
    });
}

TEST_CASE("a stored result goes only to a request with the same credentials") {
  with_payers([](simulation& sim, payment_cluster& cluster) {
    const auto pay = [&](metadata_list metadata) {
      return cluster.pay("").metadata(std::move(metadata)).metadata("idempotency-key", "1").result().wait();
    };
    sim.check(pay({{"authorization", "ann"}, {"x-request-id", "1"}, {"address", "192.0.2.1"}}),
              "it succeeds");
    sim.check(fails_with(pay({{"authorization", "bob"}}), code::failed_precondition),
              "another token is refused");
    sim.check(fails_with(pay({}), code::failed_precondition), "no token is refused");
    const auto repeated = pay({{"x-request-id", "2"}, {"address", "192.0.2.2"}, {"authorization", "ann"}});
    sim.check(repeated && *repeated == 1, "the same token gets the result");
  });
}

TEST_CASE("the time limit of a turn waits for an uninterruptible section") {
  with_payers([](simulation& sim, payment_cluster& cluster) {
    const auto began = sim.now();
    const auto reply = cluster.pay("uninterruptibly").timeout(5min).result().wait();
    sim.check(sim.now() - began >= 100s, "the section has ended");
    sim.check(fails_with(reply, code::deadline_exceeded) && cluster.payments() == 0, "the rest is abandoned");
  });
}

}  // namespace payers
