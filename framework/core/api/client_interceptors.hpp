// The client interceptors on one event loop. They run on an actor of their own, which is how the calls that
// they make themselves are recognized and exempted.
//
// An intercepted call moves from the caller to that actor, to the router, back to the actor, and then to the
// caller. While the actor or its queue has the call, a `held_call` owns it. The call therefore completes even
// if the actor stops.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include <troupe/interceptor.hpp>

#include "api/background_tasks.hpp"
#include "router/channel_impl.hpp"
#include "runtime/rate_limited_logger.hpp"

namespace troupe {

/// The public functions are thread-safe. The channel owns this object, so it can outlive the node.
class client_interceptors final : public router::call_interception {
 public:
  /// `queue` and `tasks` belong to an actor on the event loop that runs nothing else. The interceptors in
  /// `options` must outlive that actor. Calls to the admin services skip the interceptors for all services.
  client_interceptors(const interceptor_options& options, router::channel_impl& channel,
                      std::weak_ptr<runtime::run_queue> queue, background_tasks& tasks,
                      std::shared_ptr<spdlog::logger> log);

  bool intercept(const router::call_ptr& call) override;
  void on_cancelled(const router::call_ptr& call) override;
  void on_completed(router::call_ptr call) override;

 private:
  class chain;
  class call_view;
  class held_call;
  /// These pointers do not own the interceptors. An interceptor may hold a stub, which owns the channel.
  using list = std::vector<client_interceptor*>;

  /// Runs `work` on the actor, or destroys it if the actor has stopped.
  void post(std::function<void()> work) const;
  task<> run(context& ctx, const list& interceptors, std::shared_ptr<held_call> held);

  list default_list_;
  std::map<std::string, list, std::less<>> lists_by_service_;
  router::channel_impl& channel_;
  const std::weak_ptr<runtime::run_queue> queue_;  // weak, because the queue's timers own the channel

  // Accessed only by the actor:
  background_tasks& tasks_;
  runtime::rate_limited_logger error_log_;
  std::unordered_map<const router::outgoing_call*, chain*> chains_;
};

}  // namespace troupe
