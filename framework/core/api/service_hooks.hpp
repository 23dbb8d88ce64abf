// The lifecycle of one service instance: it runs `on_start` and `on_stop`, and reports the instance's
// readiness. See framework/docs/guides/background-work.md. Not thread-safe: only the instance's actor may use
// this class.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <troupe/service.hpp>

#include "api/background_tasks.hpp"
#include "api/handler_host.hpp"
#include "server/request_handler.hpp"

namespace troupe {

class service_hooks {
 public:
  /// The referenced arguments must outlive this object.
  service_hooks(service& instance, std::string service_name, const std::shared_ptr<router::channel>& channel,
                handler_host& host);

  /// Runs `on_start` as a background task. If it fails, that task throws `restart_service`.
  void start(server::request_handler::start_options options);
  bool is_start_hook(const context& ctx) const { return &ctx == start_hook_; }
  /// Runs `work` as a background task without which the service cannot work. If it throws, the service
  /// restarts.
  void start_essential_task(task_function work);
  /// Cancels the background tasks, gives them half of the time until `deadline` to finish, or all of it for
  /// an `uninterruptible` section, and then runs `on_stop`. Logs any failure, and releases `pending` at the
  /// end.
  void stop(time_point deadline, std::shared_ptr<void> pending);
  /// Returns false, and logs `reason`, once `stop` has been called. A restart would then only destroy the
  /// instance before its `on_stop` has finished.
  bool allows_restart(std::string_view reason) const;
  /// See `context::set_ready`. Takes effect once `on_start` has returned.
  void set_ready(bool is_ready, std::string_view reason);
  /// REQUIRES: `start` has been called.
  server::load_metric_table& load_metrics() const { return *options_.load_metrics; }
  const std::string& service_name() const { return service_name_; }

 private:
  task<> run_start_hook(context& ctx);
  task<> run_essential_task(const task_function& work, context& ctx);
  task<> run_stop_sequence(time_point deadline);
  task<> end_background_tasks(time_point deadline);

  service& service_;
  const std::string service_name_;
  const std::shared_ptr<router::channel>& channel_;
  handler_host& host_;
  server::request_handler::start_options options_;
  const context* start_hook_ = nullptr;  // while `on_start` runs
  bool has_started_ = false;
  bool is_stopping_ = false;
  bool is_restarting_ = false;
  server::readiness_status status_;  // as set by the service
  std::shared_ptr<void> pending_stop_;
  task<> stopping_;
};

}  // namespace troupe
