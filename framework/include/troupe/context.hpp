// What a handler knows about the call that it answers.
#pragma once

#include <concepts>
#include <memory>
#include <string>
#include <string_view>

#include <capnp/any.h>

#include <troupe/application_error.hpp>
#include <troupe/base/principal.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/api/activation_context.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/runtime/logger.hpp>
#include <troupe/detail/runtime/run_queue.hpp>
#include <troupe/rpc/criticality.hpp>
#include <troupe/rpc/trace_context.hpp>
#include <troupe/task.hpp>

namespace troupe {

using rpc::trace_context;

class cancellation_scope;

class handler_host;

namespace server {
class incoming_request;
class result_stream;
}  // namespace server

namespace internal {
struct context_access;
}

/// Lives as long as the handler's task. Not to be kept beyond it.
class context {
 public:
  /// `port` and `host` must outlive it.
  context(std::unique_ptr<server::incoming_request, runtime::hand_back> request,
          const std::shared_ptr<router::channel>& port, handler_host& host);
  context(const context&) = delete;
  context& operator=(const context&) = delete;
  ~context();

  /// Time left until the caller gives up; negative when it has. Calls made with this context inherit it. Once
  /// a stream has begun there is no limit.
  duration remaining() const;
  time_point deadline() const;
  /// True once nobody waits for the answer any more. Worth a look in long handlers. Where the method only
  /// reads, and has no stream, its calls that only read end as CANCELLED then.
  bool cancelled() const;

  /// How much it matters. Calls made with this context are as critical, unless their method says otherwise.
  rpc::criticality criticality() const;
  /// 1 for the first attempt of the call.
  unsigned attempt() const;
  /// Names the call in the whole cluster, the same in each of its attempts; `troupe explain` takes it.
  std::string call_id() const;
  /// The caller's name, for logs: "shop-1" for a node; "client:web", "operator:ann" or "anonymous" for a
  /// client with a certificate or a gateway's caller. Base access decisions on `peer_identity`, which is
  /// authenticated.
  const std::string& caller() const;
  /// The principal that was authorized for this call. For a call through a gateway it is the gateway's
  /// caller, whose kind may be "anonymous". Null if the caller is a node or client without a certificate.
  const principal* peer_identity() const;
  /// The name of the gateway node that forwarded this call; empty for a direct call.
  const std::string& forwarded_by() const;
  /// The principal that began the chain of calls: "spiffe://shop/client/ann" or "anonymous"; empty if there
  /// is none. Any node in the chain could have changed it, so use it for logs and not for access decisions.
  std::string origin_identity() const;
  trace_context trace() const;
  /// The services whose handlers wait for this call, as rpc/call_chain.hpp has it: "shop.Front shop.Cart".
  std::string_view call_chain() const;
  /// Since the outermost call of them was made. Of the requests that wait for a service, the oldest goes
  /// first.
  duration chain_age() const;
  /// The metadata value for `key`; empty where there is none.
  std::string_view metadata(std::string_view key) const;

  /// The node's log, where each line says which call it is of: `ctx.log().info("{} reserved", count)`.
  /// `troupe logs --call` and `troupe trace` find it by that.
  spdlog::logger& log();

  /// Answers with an error: `co_return ctx.fail(charge.error());`. The last one counts.
  void fail(code code, std::string_view text);
  void fail(const error& problem) { fail(problem.code, problem.message); }
  /// Of a call that this handler made: advice not to retry goes up to its own caller. A template, so that
  /// `fail({code, text})` means the one above.
  template <std::same_as<call_error> Problem>
  void fail(const Problem& problem) {
    fail_with_advice(problem);
  }

  /// Answers with an error, and with the word that nothing was done: the caller's router may go to another
  /// replica, also with a method that is not safe.
  void reject(code code, std::string_view text);

  /// In an interceptor's `before_request`: these are the results, and the handler does not run.
  template <class Results>
  void respond(typename Results::Reader results) {
    results_builder().setAs<Results>(results);
    skip_handler();
  }

  /// `co_await ctx.sleep(20ms)`: other handlers go on meanwhile; of virtual actors, those of other keys.
  auto sleep(duration time) const {
    struct awaiter : internal::resumable<> {
      awaiter(router::channel& where, duration how_long) : port(where), time(how_long) {}
      bool await_ready() const noexcept { return false; }
      void await_suspend(std::coroutine_handle<> handler) {
        cell_->suspend(handler);
        port.after(time, runtime::run_queue::current(), [cell = cell_] { cell->resume(); });
      }
      void await_resume() const noexcept {}

      router::channel& port;
      duration time;
    };
    return awaiter(*port_, time);
  }

  /// Starts a task that nobody waits for: it goes on in the service's turns when the handler has ended, and
  /// ends with the service. It must not use this context. What it throws is in the log.
  /// Of a virtual actor it is a later turn, unless that is deactivated before.
  void spawn(task<> what) const;
  /// As virtual_actor::set_reminder. In any other service it throws application_error.
  void set_reminder(std::string_view name, const schedule& when) const;

 private:
  friend struct internal::context_access;

  void fail_with_advice(const call_error& problem);
  capnp::AnyPointer::Builder results_builder();
  void skip_handler();

  std::unique_ptr<server::incoming_request, runtime::hand_back> request_;
  const std::shared_ptr<router::channel>& port_;
  handler_host& host_;
  activation_context* actor_ = nullptr;  // in the turn of a virtual one
  std::shared_ptr<spdlog::logger> log_;  // null until something is written
  std::shared_ptr<server::result_stream> stream_;
  mutable cancellation_scope* reads_ = nullptr;  // the request's; null until the first
};

/// The framework's own access to a context. Not part of the public API.
struct internal::context_access {
  static server::incoming_request& request(const context& ctx) { return *ctx.request_; }
  static const std::shared_ptr<router::channel>& port(const context& ctx) { return ctx.port_; }
  /// Registers a read-only call, so that it is cancelled when the request is.
  static void track_read(const context& ctx, const router::call_ptr& call,
                         const std::shared_ptr<router::channel>& channel);
  static void set_activation(context& ctx, activation_context* activation) { ctx.actor_ = activation; }
  /// Creates the stream on first use. Call it only from the service's actor.
  static const std::shared_ptr<server::result_stream>& stream(context& ctx);
};

}  // namespace troupe
