// The per-request context that is passed to every handler, like gRPC's `ServerContext`. It provides the
// request's deadline, caller and metadata, and lets the handler add headers and trailers or fail the request.
// Pass it to outgoing calls to propagate the deadline, criticality and trace.
//
//   troupe::task<std::string> checkout(troupe::context& ctx, std::string user) override {
//     ctx.log().info("checking out for {}", ctx.caller());
//     co_return co_await payment_.charge(ctx, user);
//   }
#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/any.h>

#include <troupe/actor_ref.hpp>
#include <troupe/application_error.hpp>
#include <troupe/detail/api/await_state.hpp>
#include <troupe/detail/api/handles.hpp>
#include <troupe/detail/logger.hpp>
#include <troupe/metadata.hpp>
#include <troupe/method_traits.hpp>
#include <troupe/metrics.hpp>
#include <troupe/principal.hpp>
#include <troupe/schedule.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>
#include <troupe/timer.hpp>
#include <troupe/trace_context.hpp>
#include <troupe/trace_span.hpp>
#include <troupe/values.hpp>

namespace troupe {

using rpc::trace_context;

class activation_interface;
struct background_state;
class cancellation_scope;
class handler_host;
template <class Interface>
class client;

namespace detail {
struct context_access;
}

/// A context works only in its own handler, and in the tasks that the handler awaits. Anywhere else, such as
/// in a spawned task, a callback or a job on another thread, using it throws `std::logic_error`.
///
/// A task that belongs to no request, such as a background task, has a context too. It has no caller,
/// end user, metadata or trace, so those accessors return empty values. `fail` and `reject` throw
/// `application_error`, or `call_failed` if the argument is a `call_error`.
class context {
 public:
  /// For internal use. Takes ownership of `request`. `channel` and `host` must outlive the context.
  context(detail::request_record* request, const detail::channel_ptr& channel, handler_host& host);
  /// For internal use. Creates a context without a request. The arguments must outlive the context.
  context(background_state& background, const detail::channel_ptr& channel, handler_host& host);
  context(const context&) = delete;
  context& operator=(const context&) = delete;
  ~context();

  /// Returns the time left until the deadline, which is negative once the deadline has passed.
  duration remaining() const;
  /// Returns the request's deadline, which calls made with this context inherit. For a streaming method,
  /// returns `never` once the stream has started.
  time_point deadline() const;
  /// Returns the deadline that a gateway's gRPC or Connect client has set, which covers the whole call
  /// including its streams. The gateway cancels the request at that time. Returns `never` if the client has
  /// set none, or if the call did not come from such a client.
  time_point client_deadline() const;
  /// Returns true if the caller is no longer waiting for the response. A long handler should check this where
  /// it can stop safely; see framework/docs/guides/coroutines.md.
  ///
  /// If the caller cancels a request to a non-streaming `readOnly` method, the `readOnly` calls that the
  /// handler has made are cancelled too and fail with CANCELLED. If the caller timed out instead, those calls
  /// are not cancelled but left to expire at their deadline.
  bool cancelled() const;
  /// Returns a token for a job of `on_thread` or `on_pool`. A stop is requested when the request is
  /// cancelled, its deadline passes or its handler ends. The token is thread-safe, and may outlive the
  /// context.
  std::stop_token stop_token() const;

  /// Returns the request's criticality. Calls made with this context inherit it, unless their method declares
  /// its own.
  rpc::criticality criticality() const;
  /// Returns the attempt number, which is 1 for the first attempt of a call.
  unsigned attempt() const;
  /// Returns the call's cluster-wide unique id, which is the same for all attempts. `troupe explain` accepts
  /// it.
  std::string call_id() const;
  /// Returns an idempotency key, of 32 hexadecimal digits, for one `step` of this handler, such as "charge".
  /// It is the same in each attempt of a call, a durable message or a reminder's firing, and when a client
  /// repeats the call with its own key, parameters and credentials. Throws `std::logic_error` in any other
  /// hook, timer or background task.
  std::string idempotency_key(std::string_view step) const;
  /// Returns the caller's name, for logging. A node appears as its name, such as "shop-1". A client with a
  /// certificate, or a caller behind a gateway, appears as "client:web", "user:ann" or "anonymous". For
  /// access decisions, use `user` or `peer_identity`, which are authenticated.
  const std::string& caller() const;
  /// Returns the authenticated identity of the caller, or null if the caller is a node or client without a
  /// certificate. For a call through a gateway, returns the identity of the gateway's client, which may be
  /// "anonymous".
  const principal* peer_identity() const;
  /// Returns the end user of the whole call chain, or null if it has no user. Calls made with this
  /// context inherit the user. Only gateways and trusted nodes can set it, so use it for access decisions.
  const end_user* user() const;
  /// Returns the name of the gateway node that forwarded this call, or an empty string for a direct call.
  const std::string& forwarded_by() const;
  /// Returns the principal that started the call chain, such as "spiffe://shop/client/ann" or "anonymous", or
  /// an empty string if it is unknown. Any node in the chain could have changed it, so use it for logging and
  /// not for access decisions.
  std::string origin_identity() const;
  /// Returns the request's W3C trace context, which calls made with this context inherit.
  trace_context trace() const;
  /// Returns the upstream services whose handlers are waiting for this request, outermost first and separated
  /// by spaces: "shop.Front shop.Cart".
  std::string_view call_chain() const;
  /// Returns the time since the first call in `call_chain` started. A service that is not congested uses this
  /// age to order its queue, oldest first.
  duration chain_age() const;
  /// Returns the first metadata value for `key`, or an empty string if it is missing. Calls made with this
  /// context inherit the keys that the option `inherited_metadata` lists.
  std::string_view metadata(std::string_view key) const;
  /// Returns all metadata values for `key`, in the order in which the caller sent them.
  std::vector<std::string_view> metadata_values(std::string_view key) const;
  /// Returns a copy of all of the request's metadata.
  metadata_list all_metadata() const;

  /// Adds a header to the response, also if the request fails. `key` consists of `a-z 0-9 - _ .`, and may be
  /// added several times. `value` is printable ASCII, unless `key` ends in "-bin". The headers may have 16
  /// KiB in all, counting 32 bytes extra for each. See framework/docs/guides/metadata.md for the reserved
  /// keys.
  ///
  /// Throws `std::invalid_argument` if the entry breaks these rules. Throws `std::logic_error` if the headers
  /// have been sent, or if there is no request.
  void add_header(std::string_view key, std::string_view value);
  /// Like `add_header`, but for a trailer. Trailers are sent last, and have their own limit of 16 KiB.
  void add_trailer(std::string_view key, std::string_view value);
  /// Sends the headers of a streaming method now, and opens its stream. Otherwise they are sent by
  /// `sink::open`, with the first item, or at the end. Does nothing in a unary method, in an interceptor
  /// before `proceed`, and the second time.
  void send_headers();
  /// Opens the stream of a streaming method, so that `deadline` no longer applies, but does not send the
  /// headers. The first `source::next` does the same. Does nothing where `send_headers` does nothing.
  void open_stream();

  /// Returns the name of the node on which this handler runs.
  const std::string& node_name() const;

  /// Returns a stub for the service that `Interface` declares, like `node::client`.
  template <class Interface>
  troupe::client<Interface> client() const {
    require_running();
    return troupe::client<Interface>(channel_);
  }
  /// Returns a stub for the virtual actor `key`, whose calls use this context.
  template <class Interface>
  actor_ref<Interface, detail::within_context> actor(typename actor_ref<Interface>::Key key) const {
    return {client<Interface>(), std::move(key), *this};
  }

  /// Returns a logger that tags each line with this call's id. To find the lines, use `troupe logs --call` or
  /// `troupe trace`.
  spdlog::logger& log();
  /// Returns the node's registry of custom metrics, as `node::metrics` does.
  const metrics::registry& metrics() const;
  /// Returns the handle of one of this replica's load metrics, which is created on first use. `name` has 1 to
  /// 32 characters from `a-z 0-9 _`. Throws `application_error` if it is invalid, if the service already has
  /// 8 others, or outside a service.
  metrics::load_metric load_metric(std::string_view name) const;
  /// Starts a child of the request's server span. In `on_reminder`, it is a child of the reminder's span.
  /// In any other context without a request, it starts a new trace.
  trace_span start_span(std::string_view name) const;
  /// Sets an attribute on the request's server span; see trace_span.hpp for the limits. Does nothing if there
  /// is no request, or if the handler has started its stream, which ends the server span.
  void set_span_attribute(std::string_view key, const rpc::attribute_value& value);

  /// Makes the request fail, as throwing `application_error` does, but without the cost of an exception. It
  /// does not stop the handler. In a handler without a result, write `co_return ctx.fail(...)`; in any other,
  /// follow it with `co_return {}`. If called more than once, the last error is sent.
  ///
  /// `message` is public: a gateway shows it to external clients. `details` are sent only if they have the
  /// type that the method declares with `Troupe.Error`.
  void fail(code code, std::string_view message, const error_details& details = {});
  /// Like the overload above, but the message is not public, because an `error` may come from anywhere.
  void fail(const error& failure);
  /// Fails the request with the error of a downstream call, including whether that error advises against a
  /// retry. Its message is not public, because it was written for another caller. Its typed details are
  /// passed on only if this method declares the same error type, and its headers and trailers never are. This
  /// is a template so that `fail({code, message})` unambiguously selects the `error` overload.
  template <std::same_as<call_error> CallError>
  void fail(const CallError& failure) {
    fail_with_advice(failure);
  }

  /// Fails the request and reports that it was not executed. The caller's router may then retry on another
  /// replica, even if the method is non-idempotent, so call this only before any side effects.
  void reject(code code, std::string_view message);

  /// Responds with `results`, such as a `shop::Cart::GetResults`, which replace any earlier results or error.
  /// For use in a `server_interceptor`. Throws `std::logic_error` if the request's stream has already
  /// started.
  template <detail::generated_struct Results>
  void respond(const Results& results) {
    detail::write_pointer(results_builder(), results);
    skip_handler();
  }
  /// An overload for a Cap'n Proto struct.
  template <detail::zero_copy_type Results>
  void respond(typename Results::Reader results) {
    results_builder().setAs<Results>(results);
    skip_handler();
  }

  /// The same as `troupe::sleep`: `co_await ctx.sleep(20ms)`.
  auto sleep(saturated_duration delay) const { return troupe::sleep(delay); }

  /// Starts a background task on the service's actor. The task may outlive the handler, so it cannot use
  /// this context. A graceful shutdown cancels it after the drain. An exception that it throws is logged, and
  /// restarts the service if `on_start` has spawned the task.
  /// In a virtual actor, the task starts after the current handler has finished, or never if the actor is
  /// deactivated first, and `hosting.actors.turn_timeout` limits it. Throws `application_error` in a
  /// streaming or interleaved handler of a virtual actor.
  void spawn(task<> work) const;
  /// An overload for a `task_function`, which receives a context of its own.
  template <std::invocable<context&> Function>
  void spawn(Function work) const {
    spawn_function(std::move(work));
  }
  /// Runs `work` on the service's actor once per `period`, until the timer is cancelled or the service stops.
  /// Runs never overlap: those that become due during a run are skipped. If a run throws or exceeds its
  /// timeout, it is logged and abandoned (see combinators.hpp), and the timer continues.
  ///
  /// Throws `std::invalid_argument` if the period or the timeout is below 1 ms. Throws `application_error` in
  /// a virtual actor, which uses `set_timer` instead.
  timer_handle every(saturated_duration period, task_function work, timer_options options = {}) const;
  /// Like `every`, but runs `work` once, after `delay`. The default timeout is 10 s, and `first_delay` is
  /// ignored.
  timer_handle after(saturated_duration delay, task_function work, timer_options options = {}) const;
  /// Sets whether this instance of the service accepts requests. A replica without a ready instance leaves
  /// load balancing, rejects requests without executing them, and fails the node's `/ready` with `reason`.
  /// Requests in flight, timers and background tasks continue. Throws `application_error` in a virtual actor.
  /// Rejection starts immediately, but the log, `/ready` and gossip can lag by up to 2 s.
  void set_ready(bool is_ready, std::string_view reason = {}) const;
  /// Sets a reminder; see `virtual_actor::set_reminder`. Throws `application_error` if the service is not a
  /// virtual actor, or if the method is `readOnly`.
  void set_reminder(std::string_view name, const schedule& timing, std::string_view payload = {}) const;

 private:
  friend struct detail::context_access;

  /// Compares only addresses, because this object may have been destroyed.
  void require_running() const {
    if (detail::handler_scope::current != this) throw_foreign_use();
  }
  [[noreturn]] static void throw_foreign_use();
  cancellation_scope& cancellation() const;
  void fail_with_advice(const call_error& failure);
  void add_response_metadata(bool is_header, std::string_view key, std::string_view value);
  capnp::AnyPointer::Builder results_builder();
  void skip_handler();
  activation_interface& activation_in_turn(const char* function) const;
  void spawn_function(task_function work) const;
  timer_handle start_timer(std::optional<duration> period, task_function work, timer_options options) const;

  struct request_returner {
    void operator()(detail::request_record* request) const noexcept;
  };

  std::unique_ptr<detail::request_record, request_returner> request_;
  background_state* background_ = nullptr;  // set if `request_` is null
  const detail::channel_ptr& channel_;
  handler_host& host_;
  activation_interface* activation_ = nullptr;   // null unless a virtual actor handles the request
  bool is_interleaved_ = false;                  // the handler runs outside the turns of `activation_`
  mutable std::shared_ptr<spdlog::logger> log_;  // created on first use
  std::shared_ptr<detail::handler_stream> stream_;
  /// The waits and calls that a cancellation ends. Owned by the request or by `background_`, and null until
  /// it is needed.
  mutable cancellation_scope* cancellation_scope_ = nullptr;
  mutable std::unique_ptr<std::string> dropped_work_;  // describes the first work that never started
};

/// Gives framework code access to the private members of a `context`. Not part of the public API.
struct detail::context_access {
  static bool has_request(const context& ctx) { return ctx.request_ != nullptr; }
  static void require_running(const context& ctx) { ctx.require_running(); }
  // Unlike the members of `context`, these three also work outside its handler.
  static bool is_cancelled(const context& ctx);
  static time_point deadline(const context& ctx);
  static spdlog::logger& log(const context& ctx);
  static cancellation_scope& cancellation(const context& ctx) { return ctx.cancellation(); }
  /// REQUIRES: `has_request(ctx)`.
  static request_record& request(const context& ctx) { return *ctx.request_; }
  static const detail::channel_ptr& channel(const context& ctx) { return ctx.channel_; }
  static handler_host& host(const context& ctx) { return ctx.host_; }
  /// Discards the request's results or error, and returns the place for new results.
  static capnp::AnyPointer::Builder reset_results(context& ctx) { return ctx.results_builder(); }
  /// REQUIRES: `!has_request(ctx)`.
  static background_state& background(const context& ctx) { return *ctx.background_; }
  /// Registers an outgoing read-only call, so that it is cancelled if the request of `ctx` is cancelled.
  static void track_read(const context& ctx, const call_ptr& call, const detail::channel_ptr& channel);
  /// Returns the virtual actor whose turn `ctx` belongs to, or null outside a turn.
  static activation_interface* activation_of(const context& ctx) {
    return ctx.is_interleaved_ ? nullptr : ctx.activation_;
  }
  /// Like `activation_of`, but also for a streaming or interleaved handler.
  static activation_interface* any_activation_of(const context& ctx) { return ctx.activation_; }
  static void set_activation(context& ctx, activation_interface* activation, bool is_interleaved = false) {
    ctx.activation_ = activation;
    ctx.is_interleaved_ = is_interleaved;
  }
  /// Returns the request's result stream, creating it on first use. Call it only from the service's actor.
  static const std::shared_ptr<detail::handler_stream>& stream(context& ctx);

  static rpc::trace_position trace_position(const context& ctx);

  static void record_dropped_work(const context& ctx, std::string_view work);
  /// Returns a `std::logic_error` if work was dropped and the request has not failed anyway, or else null.
  static std::exception_ptr find_dropped_work(const context& ctx) {
    return ctx.dropped_work_ != nullptr ? dropped_work_error(ctx) : nullptr;
  }
  static void throw_if_work_was_dropped(const context& ctx) {
    if (const auto failure = find_dropped_work(ctx)) std::rethrow_exception(failure);
  }

 private:
  static std::exception_ptr dropped_work_error(const context& ctx);
};

}  // namespace troupe
