#include "runtime/actor_runtime.hpp"

#include <utility>

#include <caf/atom.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/io/middleman.hpp>
#include <caf/logger.hpp>
#include <caf/scoped_actor.hpp>

#include <troupe/base/result.hpp>
#include <troupe/detail/runtime/blocking.hpp>

#include "net/os_interface.hpp"
#include "os/thread.hpp"

namespace troupe::runtime {

namespace {

// A thread's own objects go before static ones, and CAF has one for each thread. Where a static engine ends
// after those, CAF lets go of its logger twice.
thread_local bool has_no_locals = false;
struct last_local {
  ~last_local() { has_no_locals = true; }
  void keep() {}
};
thread_local last_local watched;

}  // namespace

actor_runtime::actor_runtime(std::size_t pool_threads, os::thread_pool::options blocking)
    : blocking_pool_(std::make_unique<os::thread_pool>(std::move(blocking))) {
  auto* const lent = net::os_interface::here().lend_loop();
  loop_ = std::make_unique<net::event_loop>(lent != nullptr ? *lent : start_system(pool_threads));
  workers_ = std::make_unique<scheduler_lag_monitor>(system());
  let_go();
}

net::loop_backend& actor_runtime::start_system(std::size_t pool_threads) {
  watched.keep();
  config_ = std::make_unique<caf::actor_system_config>();
  config_->load<caf::io::middleman, net::loop_backend>();
  // Stealing polls: 60 to 130 us for a round trip between actors, against 8 to 9 us with sharing.
  config_->set("scheduler.policy", caf::atom("sharing"));
  config_->set("scheduler.max-threads", pool_threads);
  // CAF's own remote actors are not used: no threads for them.
  config_->set("middleman.workers", std::size_t{0});
  config_->set("middleman.attach-utility-actors", true);
  system_ = std::make_unique<caf::actor_system>(*config_);
  auto* backend = dynamic_cast<net::loop_backend*>(&system_->middleman().backend());
  TROUPE_INVARIANT(backend != nullptr);
  return *backend;
}

void actor_runtime::let_go() { caf::logger::set_current_actor_system(nullptr); }

void actor_runtime::wait_for_end(const std::vector<caf::actor>& actors) {
  if (has_threads()) {
    caf::scoped_actor(*system_)->wait_for(actors);
  } else {
    // They have ended by their last turns, but what they have left to the loop still needs it.
    std::promise<void> idle;
    loop_->post([&idle] { idle.set_value(); });
    block_on(idle.get_future());
  }
  let_go();
}

void actor_runtime::run_on_pool(std::function<void()> work) {
  system().spawn([work = std::move(work)] { os::abort_on_exception("worker pool", work); });
}

result<void> actor_runtime::run_blocking(std::function<void()> work) {
  if (has_threads()) return blocking_pool_->submit(std::move(work));
  loop_->post(std::move(work));
  return {};
}

actor_runtime::~actor_runtime() {
  blocking_pool_.reset();
  if (has_no_locals)
    os::start_thread("cleanup thread", [this] { system_.reset(); }).join();
  else
    system_.reset();
  loop_.reset();
}

}  // namespace troupe::runtime
