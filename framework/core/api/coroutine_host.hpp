// Runs the handlers of a user's service as coroutines on the service's actor. The host keeps a record with a
// `context` and a task for each request in flight, runs the interceptors, and converts exceptions into error
// responses. Not thread-safe: only that actor may use it.
#pragma once

#include <exception>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include <troupe/detail/pool_allocator.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/service.hpp>

#include "api/background_tasks.hpp"
#include "api/handler_host.hpp"
#include "api/service_hooks.hpp"
#include "api/tracer.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "server/request_handler.hpp"

namespace troupe {

class coroutine_host final : public server::request_handler, private handler_host {
 public:
  using interceptor_list = std::vector<std::shared_ptr<server_interceptor>>;

  /// Creates the host that runs the handlers of `instance`. Unexpected exceptions are logged to `logger`
  /// under `service_name`, at a limited rate. An `application_error` or `call_failed` thrown by a handler is
  /// an intended response and is not logged.
  coroutine_host(std::unique_ptr<service> instance, std::shared_ptr<router::channel> channel,
                 const std::shared_ptr<spdlog::logger>& logger, node_telemetry destinations,
                 std::string service_name, interceptor_list interceptors = {});

  time_point start(server::request_ptr request) override;
  void reap(time_point began, time_point now) override;
  void caught() override { log_exception("a continuation"); }
  void begin(start_options options) override { hooks_.start(std::move(options)); }
  void wind_down(time_point deadline, std::shared_ptr<void> pending) override {
    hooks_.stop(deadline, std::move(pending));
  }

 private:
  class chain;
  class request_view;
  struct request_record;
  using request_list = std::list<request_record, detail::pool_allocator<request_record>>;

  struct request_record {
    request_record(coroutine_host& owner, server::request_ptr request)
        : ctx(request.release(), owner.channel_, owner), host(owner) {}
    context ctx;
    task<> body;  // Declared after `ctx` so that it is destroyed first: the coroutine frame refers to `ctx`.
    coroutine_host& host;
    request_list::iterator self;
  };

  background_tasks& background() override { return background_; }
  service_hooks* hooks() override { return &hooks_; }
  bool has_running_handler() const override;
  spdlog::logger& log() override { return *log_; }
  const node_telemetry& telemetry() const override { return telemetry_; }
  const method_descriptor* find_method(const server::incoming_request& request) const override;
  /// Runs the request of `ctx` through the interceptors and its handler; see server_interceptors.cpp.
  task<> intercept(context& ctx);
  /// Logs the current exception, which `source` threw, or rethrows it in order to restart the service.
  void log_exception(const std::string& source);
  call_label label_of(const server::incoming_request& request) const override;
  void fail_with_exception(context& ctx, const std::exception_ptr& exception);
  void report_private_failure(const context& ctx, const std::string& message) override;

  std::unique_ptr<service> service_;
  std::shared_ptr<router::channel> channel_;
  std::shared_ptr<spdlog::logger> log_;
  node_telemetry telemetry_;
  runtime::rate_limited_logger error_log_;
  const interceptor_list interceptors_;
  service_hooks hooks_;
  background_tasks background_;
  request_list in_flight_;
  std::vector<request_list::iterator> finished_;
  std::exception_ptr pending_restart_;  // the `restart_service` that a handler threw, if any
};

}  // namespace troupe
