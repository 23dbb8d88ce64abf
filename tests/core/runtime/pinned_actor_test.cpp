// Tests `pinned_actor`: control messages, monitoring, fairness on the event loop, and fatal exceptions.
#include "runtime/pinned_actor.hpp"

#include <atomic>
#include <future>
#include <memory>
#include <new>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "eventually.hpp"
#include "net/timer.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/blocking.hpp"
#include "runtime/caf/messages.hpp"
#include "runtime/clock.hpp"
#include "support/forked.hpp"

namespace test_messages {
struct append {
  int value = 0;
};
struct get {
  using response = std::vector<int>;
};
struct hold {};  // never gets a response
struct fail {};
struct stop {};
}  // namespace test_messages

CAF_BEGIN_TYPE_ID_BLOCK(pinned_actor_test, caf::first_custom_type_id)
TROUPE_CAF_ADD_LOCAL_TYPE(pinned_actor_test, test_messages::append)
TROUPE_CAF_ADD_LOCAL_TYPE(pinned_actor_test, test_messages::get)
TROUPE_CAF_ADD_LOCAL_TYPE(pinned_actor_test, test_messages::hold)
TROUPE_CAF_ADD_LOCAL_TYPE(pinned_actor_test, test_messages::fail)
TROUPE_CAF_ADD_LOCAL_TYPE(pinned_actor_test, test_messages::stop)
CAF_END_TYPE_ID_BLOCK(pinned_actor_test)

namespace {

[[maybe_unused]] const bool has_test_types =
    troupe::caf_adapter::register_types<caf::id_block::pinned_actor_test>();

using namespace troupe;
using namespace troupe::runtime;
using test::eventually;

/// An actor that keeps waking itself until a timer on the event loop fires. The timer can fire only
/// if the actor yields the loop.
class spinning_actor final : public pinned_actor {
 public:
  explicit spinning_actor(net::event_loop& loop) : loop_(loop) {}
  bool has_timer_fired() const { return timer_fired_; }

 private:
  void begin() override {
    timer_ = std::make_unique<net::timer>(loop_, [this] {
      timer_->stop();
      loop_.dispose(std::move(timer_));
      timer_fired_ = true;
      quit();
    });
    timer_->start();
    timer_->fire_by(runtime::now() + 5ms);
  }
  void run_batch() override { make_waker()(); }

  net::event_loop& loop_;
  std::unique_ptr<net::timer> timer_;
  std::atomic<bool> timer_fired_{false};
};

/// An actor with control messages. Its uncaught exceptions abort the process, because it has a component
/// name.
class list_actor final : public pinned_actor {
 public:
  list_actor() : pinned_actor("heart") {}

  std::promise<caf::event_based_actor*> handle;
  std::promise<std::string> monitored_failure;

 private:
  caf::behavior make_behavior(caf::event_based_actor& self) override {
    handle.set_value(&self);
    set_down_handler(self,
                     [this](const auto&, const auto& failure) { monitored_failure.set_value(failure); });
    return behavior_of(
        self, [this](test_messages::append& message) { values_.push_back(message.value); },
        [this](test_messages::get&) { return values_; },
        [this](test_messages::hold&, responder<test_messages::hold> respond) { held_ = std::move(respond); },
        [](test_messages::fail&) { throw std::bad_alloc(); }, [this](test_messages::stop&) { quit(); });
  }
  void on_exit() override { held_ = nullptr; }

  std::vector<int> values_;
  responder<test_messages::hold> held_;
};

class batch_actor final : public pinned_actor {
 public:
  std::atomic<int> batches = 0;
  std::atomic<bool> throws = false;

 private:
  void run_batch() override {
    if (throws) throw std::runtime_error("a bug");
    ++batches;
  }
};

}  // namespace

TEST_CASE("actors get the messages of one thread in order, and the responses keep the order of the actors") {
  actor_runtime engine({.event_loops = 2});
  const std::vector addresses{engine.spawn<list_actor>(engine.loop(1))->address(),
                              engine.spawn<list_actor>(engine.loop(0))->address()};
  std::vector<std::vector<int>> expected(2);
  for (int i = 0; i < 200; ++i) {
    send(addresses[i % 2], test_messages::append{i});
    expected[i % 2].push_back(i);
  }
  CHECK(block_on_callback<decltype(expected)>(
            [&](auto respond) { request_all(addresses, test_messages::get{}, respond); }) == expected);
  for (const auto& address : addresses) send(address, test_messages::stop{});
}

TEST_CASE("the callback of a request is destroyed if the actor exits without responding") {
  actor_runtime engine;
  const auto actor = engine.spawn<list_actor>(engine.loop());
  const auto token = std::make_shared<int>();
  const auto never_called = [token](auto) { FAIL("there is no response"); };
  request(actor->address(), test_messages::hold{}, never_called);
  send(actor->address(), test_messages::stop{});
  request(actor->address(), test_messages::get{}, never_called);
  actor->wait_for_exit();
  request(actor->address(), test_messages::get{}, never_called);
  CHECK(eventually([&] { return token.use_count() == 2; }));
}

TEST_CASE("an exception stops only its actor, and is reported to the actor that monitors it") {
  actor_runtime engine;
  const auto parent = engine.spawn<list_actor>(engine.loop());
  const auto child = std::make_shared<batch_actor>();
  child->throws = true;
  engine.start(child, engine.pool(), parent->handle.get_future().get());
  CHECK(parent->monitored_failure.get_future().get() == "a bug");
  parent->request_exit();
}

TEST_CASE("an actor that keeps waking itself does not starve the event loop") {
  actor_runtime engine;
  const auto actor = engine.spawn<spinning_actor>(engine.loop(), engine.loop());
  CHECK(eventually([&] { return actor->has_timer_fired(); }));
}

TEST_CASE("an actor that was woken inside a wake_batch runs when the batch ends") {
  actor_runtime engine;
  const auto actor = engine.spawn<batch_actor>(engine.loop());
  REQUIRE(eventually([&] { return actor->batches == 1; }));
  block_until_called([&](auto on_idle) { engine.loop().post(on_idle); });
  {
    const wake_batch batch;
    actor->make_waker()();
    std::this_thread::sleep_for(20ms);
    CHECK(actor->batches == 1);
  }
  CHECK(eventually([&] { return actor->batches == 2; }));
  actor->request_exit();
}

TEST_CASE("an exception in a critical actor aborts the process and names the component") {
  const auto child = test::run_forked([] {
    actor_runtime engine;
    send(engine.spawn<list_actor>(engine.loop())->address(), test_messages::fail{});
    std::this_thread::sleep_for(10s);
  });
  CHECK(child.aborted);
  CHECK(child.stderr_text.find("the heart of this node failed: std::bad_alloc") != std::string::npos);
}
