// Hosts a user's service in its actor: one record a request that is under way, each with its task.
#pragma once

#include <exception>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include <troupe/detail/wire/pool_allocator.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/service.hpp>

#include "api/handler_host.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "server/request_handler.hpp"

namespace troupe {

class coroutine_host final : public server::request_handler, private handler_host {
 public:
  /// `log` is told of each exception that its author did not mean as an answer: who threw, and what. `name`
  /// is the service's.
  coroutine_host(std::unique_ptr<service> hosted, std::shared_ptr<router::channel> port,
                 const std::shared_ptr<spdlog::logger>& log, std::string name,
                 std::vector<std::shared_ptr<interceptor>> interceptors = {})
      : hosted_(std::move(hosted)),
        port_(std::move(port)),
        log_(log),
        complain_(log, std::move(name)),
        interceptors_(std::move(interceptors)) {}

  void wake_after(duration wait) override {
    port_->after(wait, runtime::run_queue::current(), [] {});
  }
  time_point start(server::request_ptr request) override;
  bool reap(time_point began, time_point now) override;
  void caught() override;

 private:
  struct running;
  using running_list = std::list<running, wire::recycling_allocator<running>>;

  struct running {
    running(coroutine_host& owner, server::request_ptr request)
        : ctx(std::move(request), owner.port_, owner), host(owner) {}
    context ctx;
    task<> body;  // after ctx: its frame refers to it, so it must go first
    coroutine_host& host;
    running_list::iterator self;
  };

  /// A task that no request waits for.
  struct background {
    task<> body;
    coroutine_host& host;
    std::list<background>::iterator self;
  };

  void keep(task<> what) override;
  spdlog::logger& log() override { return *log_; }
  bool only_reads(const server::incoming_request& request) const override;
  const method_descriptor* method_of(const server::incoming_request& request) const;
  void reap_background();
  std::string_view method_name(context& ctx) const;
  static void note_end(void* record);
  void answer_exception(context& ctx, const std::exception_ptr& thrown);
  void report(context& ctx, const std::string& problem);

  std::unique_ptr<service> hosted_;
  std::shared_ptr<router::channel> port_;
  std::shared_ptr<spdlog::logger> log_;
  runtime::rate_limited_logger complain_;
  std::vector<std::shared_ptr<interceptor>> interceptors_;
  std::list<background> background_;
  std::vector<std::list<background>::iterator> background_ended_;
  running_list running_;
  std::vector<running_list::iterator> ended_;
  std::exception_ptr restart_;  // that a handler asked for
};

}  // namespace troupe
