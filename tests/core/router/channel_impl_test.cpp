// Tests for `channel_impl`, the thread-safe queue through which callers submit work to the router. They cover
// deadlines, wake-ups, and the behavior after the channel is closed.
#include "router/channel_impl.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "runtime/clock.hpp"
#include "wire/control_frames.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;

call_ptr make_call(duration timeout) {
  auto call = std::make_shared<outgoing_call>();
  call->init({.service = "shop.Cart"}, "checkout");
  call->spec.traits.timeout = timeout;
  return call;
}

struct channel_fixture {
  channel_fixture() {
    client_channel.inbox(0).open([this] { ++wakeups; });
  }
  std::vector<channel_impl::item> take() {
    std::vector<channel_impl::item> items;
    client_channel.inbox(0).take(items);
    return items;
  }

  net::event_loop loop;
  channel_impl client_channel{{&loop}};
  int wakeups = 0;
};

}  // namespace

TEST_CASE("a call's timeout starts when the call is submitted") {
  channel_fixture fixture;
  const auto call = make_call(250ms);
  const auto before = runtime::now();
  fixture.client_channel.submit(call);
  CHECK(call->started >= before);
  CHECK(call->started <= runtime::now());
  CHECK(call->spec.deadline == call->started + 250ms);
  const auto items = fixture.take();
  REQUIRE(items.size() == 1);
  CHECK(std::get<call_ptr>(items[0]) == call);
  CHECK_FALSE(call->failure());
}

TEST_CASE("a nested call's deadline is no later than the deadline of its parent") {
  channel_fixture fixture;
  const auto parent_deadline = runtime::now() + 10s;
  const auto long_call = make_call(30s);
  long_call->spec.deadline = parent_deadline;
  fixture.client_channel.submit(long_call);
  CHECK(long_call->spec.deadline == parent_deadline);
  const auto short_call = make_call(1s);
  short_call->spec.deadline = parent_deadline;
  fixture.client_channel.submit(short_call);
  CHECK(short_call->spec.deadline == short_call->started + 1s);
}

TEST_CASE("an unlimited timeout is capped at one day and a negative timeout expires immediately") {
  channel_fixture fixture;
  const auto unlimited_call = make_call(duration::max());
  fixture.client_channel.submit(unlimited_call);
  CHECK(unlimited_call->spec.deadline == unlimited_call->started + 24h);
  const auto expired_call = make_call(duration::min());
  fixture.client_channel.submit(expired_call);
  CHECK(expired_call->spec.deadline == expired_call->started);
}

TEST_CASE("a posted callback is left for the router to run") {
  channel_fixture fixture;
  int run_count = 0;
  fixture.client_channel.post([&run_count] { ++run_count; });
  const auto items = fixture.take();
  REQUIRE(items.size() == 1);
  CHECK(run_count == 0);
  std::get<std::function<void()>>(items[0])();
  CHECK(run_count == 1);
}

TEST_CASE("the router is woken once for a batch of items and receives them in order") {
  channel_fixture fixture;
  const auto call = make_call(1s);
  fixture.client_channel.submit(call);
  fixture.client_channel.post([] {});
  fixture.client_channel.post_local_response(wire::copy_to_frame(wire::encode(wire::pong{7})));
  CHECK(fixture.wakeups == 1);
  const auto items = fixture.take();
  REQUIRE(items.size() == 3);
  CHECK(std::holds_alternative<call_ptr>(items[0]));
  CHECK(std::holds_alternative<std::function<void()>>(items[1]));
  CHECK(std::holds_alternative<wire::frame>(items[2]));
  fixture.client_channel.submit(call);
  CHECK(fixture.wakeups == 2);
}

TEST_CASE("closing the channel returns the items that the router has not taken") {
  channel_fixture fixture;
  fixture.client_channel.submit(make_call(1s));
  CHECK(fixture.client_channel.inbox(0).close().size() == 1);
  CHECK(fixture.client_channel.inbox(0).close().empty());
}

TEST_CASE("a call submitted after shutdown fails immediately as UNAVAILABLE") {
  channel_fixture fixture;
  fixture.client_channel.inbox(0).close();
  const auto call = make_call(duration::max());

  SUBCASE("a blocking caller returns from its wait") {
    fixture.client_channel.submit(call);
    call->wait();
  }
  SUBCASE("the completion callback runs on the caller's run queue as a separate item") {
    call->completion_queue = std::make_shared<runtime::run_queue>();
    int completions = 0;
    call->on_done = [&completions](const call_ptr&) { ++completions; };
    fixture.client_channel.submit(call);
    CHECK(completions == 0);
    std::vector<runtime::run_queue::item> items;
    call->completion_queue->items().take(items);
    REQUIRE(items.size() == 1);
    const auto completed = std::get<std::shared_ptr<runtime::completed_call>>(items[0]);
    completed->resume(completed);
    CHECK(completions == 1);
  }
  SUBCASE("a completion callback without a run queue is skipped because the event loop has stopped") {
    int completions = 0;
    call->on_done = [&completions](const call_ptr&) { ++completions; };
    fixture.client_channel.submit(call);
    CHECK(completions == 0);
    call->wait();
  }

  REQUIRE(call->failure());
  CHECK(call->failure()->code == code::unavailable);
  CHECK(call->failure()->target == "shop.Cart.checkout");
  CHECK(fixture.wakeups == 0);
}

TEST_CASE("posted callbacks and local responses are dropped after shutdown") {
  channel_fixture fixture;
  fixture.client_channel.inbox(0).close();
  auto captured = std::make_shared<int>(0);
  fixture.client_channel.post([captured] {});
  fixture.client_channel.post_local_response(wire::copy_to_frame(wire::encode(wire::pong{7})));
  CHECK(captured.use_count() == 1);
  CHECK(fixture.take().empty());
  CHECK(fixture.wakeups == 0);
}

TEST_CASE("calls submitted before the channel is opened wake the router when it opens") {
  net::event_loop loop;
  channel_impl client_channel({&loop});
  client_channel.submit(make_call(1s));
  int wakeups = 0;
  client_channel.inbox(0).open([&wakeups] { ++wakeups; });
  CHECK(wakeups == 1);
}

TEST_CASE("the channel distinguishes the event loop thread from other threads") {
  net::event_loop loop;
  channel_impl client_channel({&loop});
  CHECK_FALSE(client_channel.is_on_event_loop());
  std::optional<bool> result_on_loop;
  loop.post([&] { result_on_loop = client_channel.is_on_event_loop(); });
  loop.stop();
  CHECK(result_on_loop == true);
}
