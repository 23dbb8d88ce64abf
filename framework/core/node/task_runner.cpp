#include "node/task_runner.hpp"

#include <utility>

#include <troupe/detail/api/exception_message.hpp>

namespace troupe {

task_runner::task_runner(std::shared_ptr<runtime::run_queue> queue, std::shared_ptr<router::channel> channel,
                         std::shared_ptr<spdlog::logger> logger, node_telemetry destinations)
    : pinned_actor("task runner"),
      queue_(std::move(queue)),
      channel_(std::move(channel)),
      log_(logger),
      telemetry_(std::move(destinations)),
      error_log_(std::move(logger), "node"),
      tasks_(std::make_unique<background_tasks>(
          channel_, static_cast<handler_host&>(*this),
          [this](const std::string& name) { error_log_(name + " " + describe_current_exception()); })) {}

void task_runner::run(std::string name, task_function work, time_point deadline) {
  queue_->post([this, name = std::move(name), work = std::move(work), deadline]() mutable {
    tasks_->start(std::move(name), std::move(work), deadline);
  });
}

void task_runner::begin() { queue_->items().open(make_waker()); }

void task_runner::run_batch() {
  const runtime::run_queue::scope queue_scope(queue_);
  queue_->run(*this);
}

void task_runner::on_exception() { error_log_("a continuation " + describe_current_exception()); }

void task_runner::on_exit() {
  const runtime::run_queue::scope queue_scope(queue_);
  queue_->close();
  tasks_.reset();
}

}  // namespace troupe
