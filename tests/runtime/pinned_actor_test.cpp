// Commands to an actor, from whatever thread.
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

class listening final : public pinned_actor {
 public:
  using pinned_actor::pinned_actor;
  void end() {
    post([this] { quit(); });
  }
};

/// Takes turn after turn until an alarm rings.
class restless final : public pinned_actor {
 public:
  restless(caf::actor_config& config, caf::execution_unit* where, net::event_loop& loop)
      : pinned_actor(config, where), loop_(loop) {}
  bool has_rested() const { return rested_; }

 private:
  void begin() override {
    alarm_ = std::make_unique<net::timer>(loop_, [this] {
      alarm_->stop();
      loop_.dispose(std::move(alarm_));
      rested_ = true;
      quit();
    });
    alarm_->start();
    alarm_->ring_by(runtime::now() + 5ms);
    go_on();
  }
  void go_on() {
    post([this] {
      if (!rested_) go_on();
    });
  }

  net::event_loop& loop_;
  std::unique_ptr<net::timer> alarm_;
  std::atomic<bool> rested_{false};
};

/// A part of a node that nothing can stand in for.
class vital final : public pinned_actor {
 public:
  vital(caf::actor_config& config, caf::execution_unit* where) : pinned_actor(config, where, "heart") {}
};

}  // namespace

TEST_CASE("what is posted runs in the actor's turns, in order, on its thread, and never once it is gone") {
  actor_runtime it(1);
  auto handle = spawn_pinned<listening>(it.system(), it.loop_unit());
  auto& actor = object_of<listening>(handle);
  std::vector<int> ran;
  std::thread::id where;
  std::atomic<bool> done{false};
  for (int i = 0; i < 100; ++i) actor.post([&ran, i] { ran.push_back(i); });
  actor.post([&] {
    where = std::this_thread::get_id();
    done = true;
  });
  REQUIRE(eventually([&] { return done.load(); }));
  REQUIRE(ran.size() == 100);
  for (int i = 0; i < 100; ++i) CHECK(ran[static_cast<std::size_t>(i)] == i);
  CHECK(where != std::this_thread::get_id());

  const auto commands = actor.commands();
  actor.end();
  it.wait_for_end({handle});
  handle = nullptr;
  bool after = false;
  commands->post([&after] { after = true; });
  CHECK_FALSE(after);
}

TEST_CASE("an actor that wakes itself for ever does not keep the event loop from its sockets") {
  actor_runtime it(1);
  auto handle = spawn_pinned<restless>(it.system(), it.loop_unit(), it.loop());
  CHECK(eventually([&] { return object_of<restless>(handle).has_rested(); }));
}

TEST_CASE("an exception in a part that nothing can stand in for ends the process, and names the part") {
  const auto seen = test::end_of([] {
    actor_runtime it(1);
    auto handle = spawn_pinned<vital>(it.system(), it.loop_unit());
    object_of<vital>(handle).post([] { throw std::bad_alloc(); });
    std::this_thread::sleep_for(10s);
  });
  CHECK(seen.aborted);
  CHECK(seen.said.find("the heart of this node failed: std::bad_alloc") != std::string::npos);
}
