// An actor that runs the application's coroutines that belong to no service. A node has one on the worker
// pool, for the authenticator, and one on each event loop if it has client interceptors.
#pragma once

#include <memory>
#include <string>

#include "api/background_tasks.hpp"
#include "api/handler_host.hpp"
#include "api/tracer.hpp"
#include "runtime/pinned_actor.hpp"
#include "runtime/rate_limited_logger.hpp"

namespace troupe {

class task_runner final : public runtime::pinned_actor,
                          private handler_host,
                          private runtime::run_queue::observer {
 public:
  task_runner(std::shared_ptr<runtime::run_queue> queue, std::shared_ptr<router::channel> channel,
              std::shared_ptr<spdlog::logger> logger, node_telemetry destinations);

  /// Starts `work` on this actor, with a context that has no request and expires at `deadline`. An exception
  /// is logged under `name`. If the actor exits first, `work` and its task are destroyed. Thread-safe.
  void run(std::string name, task_function work, time_point deadline = never);
  /// Returns the actor's tasks. Only code that runs on this actor may use the object.
  background_tasks& tasks() { return *tasks_; }

 private:
  void begin() override;
  void run_batch() override;
  void on_exit() override;
  void on_exception() override;
  void on_step() override { tasks_->reap(); }

  background_tasks& background() override { return *tasks_; }
  spdlog::logger& log() override { return *log_; }
  const node_telemetry& telemetry() const override { return telemetry_; }

  const std::shared_ptr<runtime::run_queue> queue_;
  const std::shared_ptr<router::channel> channel_;
  std::shared_ptr<spdlog::logger> log_;
  node_telemetry telemetry_;
  runtime::rate_limited_logger error_log_;
  std::unique_ptr<background_tasks> tasks_;  // null after the actor has exited
};

}  // namespace troupe
