// Tests `pinned_actor`: commands posted from other threads, fairness on the event loop, and fatal exceptions.
#include "runtime/pinned_actor.hpp"

#include <atomic>
#include <memory>
#include <new>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "eventually.hpp"
#include "forked.hpp"
#include "net/timer.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace troupe;
using namespace troupe::runtime;
using test::eventually;

class stoppable_actor final : public pinned_actor {
 public:
  using pinned_actor::pinned_actor;
  void stop() {
    post([this] { quit(); });
  }
};

/// An actor that keeps posting work to itself until a timer on the event loop fires. The timer can fire only
/// if the actor yields the loop.
class spinning_actor final : public pinned_actor {
 public:
  spinning_actor(caf::actor_config& config, caf::execution_unit* executor, net::event_loop& loop)
      : pinned_actor(config, executor), loop_(loop) {}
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
    post_next_turn();
  }
  void post_next_turn() {
    post([this] {
      if (!timer_fired_) post_next_turn();
    });
  }

  net::event_loop& loop_;
  std::unique_ptr<net::timer> timer_;
  std::atomic<bool> timer_fired_{false};
};

/// An actor whose uncaught exceptions abort the process. It opts in by passing a component name ("heart") to
/// `pinned_actor`.
class critical_actor final : public pinned_actor {
 public:
  critical_actor(caf::actor_config& config, caf::execution_unit* executor)
      : pinned_actor(config, executor, "heart") {}
};

}  // namespace

TEST_CASE("posted commands run in order on the actor's thread and never after the actor exits") {
  actor_runtime engine(1);
  auto handle = spawn_pinned<stoppable_actor>(engine.system(), engine.loop_unit());
  auto& actor = object_of<stoppable_actor>(handle);
  std::vector<int> ran;
  std::thread::id actor_thread;
  std::atomic<bool> done{false};
  for (int i = 0; i < 100; ++i) actor.post([&ran, i] { ran.push_back(i); });
  actor.post([&] {
    actor_thread = std::this_thread::get_id();
    done = true;
  });
  REQUIRE(eventually([&] { return done.load(); }));
  REQUIRE(ran.size() == 100);
  for (int i = 0; i < 100; ++i) CHECK(ran[static_cast<std::size_t>(i)] == i);
  CHECK(actor_thread != std::this_thread::get_id());

  const auto commands = actor.commands();
  actor.stop();
  engine.wait_for_exit({handle});
  handle = nullptr;
  bool ran_after_exit = false;
  commands->post([&ran_after_exit] { ran_after_exit = true; });
  CHECK_FALSE(ran_after_exit);
}

TEST_CASE("an actor that keeps waking itself does not starve the event loop") {
  actor_runtime engine(1);
  auto handle = spawn_pinned<spinning_actor>(engine.system(), engine.loop_unit(), engine.loop());
  CHECK(eventually([&] { return object_of<spinning_actor>(handle).has_timer_fired(); }));
}

TEST_CASE("an exception in a critical actor aborts the process and names the component") {
  const auto child = test::run_forked([] {
    actor_runtime engine(1);
    auto handle = spawn_pinned<critical_actor>(engine.system(), engine.loop_unit());
    object_of<critical_actor>(handle).post([] { throw std::bad_alloc(); });
    std::this_thread::sleep_for(10s);
  });
  CHECK(child.aborted);
  CHECK(child.stderr_text.find("the heart of this node failed: std::bad_alloc") != std::string::npos);
}
