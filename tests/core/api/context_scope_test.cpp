// Tests that a context works only in its own handler, and that a job can see the end of its call.
#include <stop_token>

#include "purse_fixture.hpp"

namespace coins {
namespace {

using context_use = std::function<void(context&)>;

const std::map<std::string, context_use> uses = {
    {"user", [](context& ctx) { (void)ctx.user(); }},
    {"peer_identity", [](context& ctx) { (void)ctx.peer_identity(); }},
    {"metadata", [](context& ctx) { (void)ctx.metadata("a"); }},
    {"remaining", [](context& ctx) { (void)ctx.remaining(); }},
    {"cancelled", [](context& ctx) { (void)ctx.cancelled(); }},
    {"log", [](context& ctx) { (void)ctx.log(); }},
    {"client", [](context& ctx) { (void)ctx.client<Purse>(); }},
    {"fail", [](context& ctx) { ctx.fail(code::aborted, "no"); }},
    {"add_header", [](context& ctx) { ctx.add_header("a", "b"); }},
    {"spawn", [](context& ctx) { ctx.spawn([](context&) -> task<> { co_return; }); }},
};

bool is_refused(const context_use& use, context& ctx) {
  try {
    use(ctx);
  } catch (const std::logic_error& mistake) {
    return std::string_view(mistake.what()).starts_with("a context was used outside of its own handler");
  }
  return false;
}

int count_refusals(context& ctx) {
  return static_cast<int>(
      std::ranges::count_if(uses, [&](const auto& use) { return is_refused(use.second, ctx); }));
}

task<> use_later(context& borrowed, client<Purse> stub, int& refusals) {
  co_await sleep(100ms);
  refusals += count_refusals(borrowed);
  refusals += is_refused([&](context& ctx) { discard(stub.look(ctx, "")); }, borrowed);
}

TEST_CASE("a spawned task cannot use its handler's context, even if another request has taken its place") {
  int refusals = 0;
  with_purse(
      [&](context& ctx, books&, std::string key) -> task<> {
        if (key == "ann") co_return ctx.spawn(use_later(ctx, ctx.client<Purse>(), refusals));
        co_await sleep(200ms);
      },
      [&](simulation& sim, books&, const client<Purse>& stub) {
        refusals = 0;
        stub.move("ann", 0).wait();
        sim.check(stub.move("bob", 0).result().wait(), "the other request is unaffected");
        CHECK(refusals == std::ssize(uses) + 1);
      });
}

TEST_CASE("a job and a callback cannot use the context of a handler that is waiting for them") {
  with_purse(
      [](context& ctx, books&, std::string key) -> task<> {
        if (key.empty()) co_return;
        const auto in_job = co_await on_thread([&ctx] { return count_refusals(ctx); });
        const oneshot<int> counted;
        ctx.client<Purse>().look("").then([&ctx, counted](auto) { counted.set(count_refusals(ctx)); });
        const auto in_callback = co_await counted;
        CHECK(in_job == std::ssize(uses));
        CHECK(in_callback == std::ssize(uses));
      },
      [](simulation& sim, books&, const client<Purse>& stub) {
        sim.check(stub.move("a", 0).result().wait(), "the handler is unaffected");
      });
}

TEST_CASE("a destructor can use the context while its task is abandoned or its node is killed") {
  int logged = 0;
  const auto wait_with_guard = [&](context& ctx) -> task<> {
    KJ_DEFER(ctx.log().info("leaving"); ++logged);
    co_await async_event().wait();
  };
  with_purse(
      [&](context& ctx, books&, std::string) -> task<> {
        (void)co_await with_timeout(10ms, wait_with_guard(ctx)).result();
        co_await wait_with_guard(ctx);
      },
      [&](simulation& sim, books&, const client<Purse>& stub) {
        logged = 0;
        stub.move("", 0).then([](auto) {});
        sim.wait(100ms);
        sim.kill(0);
        CHECK(logged == 2);
      });
}

TEST_CASE("a stop token is triggered by a cancellation, the deadline and the end of the handler") {
  std::stop_token token;
  with_purse(
      [&](context& ctx, books&, std::string) -> task<> {
        token = ctx.stop_token();
        co_await sleep(500ms);
      },
      [&](simulation& sim, books& shared, const client<Purse>& stub) {
        const auto stops_after = [&](duration time, const std::function<void()>& event) {
          sim.wait(time);
          const bool was_running = shared.running == 1 && token.stop_possible() && !token.stop_requested();
          event();
          sim.wait(50ms);
          const bool has_stopped = token.stop_requested();
          sim.wait(1s);
          return was_running && has_stopped;
        };
        std::optional pending = stub.move("", 0).start([](auto) {});
        sim.check(stops_after(100ms, [&] { pending.reset(); }), "a cancellation stops it");
        stub.move("", 0).then([](auto) {});
        sim.check(stops_after(480ms, [] {}), "the end of the handler stops it");
        const auto caller = sim.add("caller", 1, [](node&) {}).front();
        sim[caller].client<Purse>().move("", 0).timeout(200ms).then([](auto) {});
        sim.check(stops_after(180ms, [&] { sim.freeze(caller); }),
                  "the deadline stops it without the caller");
      });
}

}  // namespace
}  // namespace coins
