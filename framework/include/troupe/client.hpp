// The base of every generated client stub, the call that a stub's method returns, and its response.
//
//   auto reply = cart.get("ann").timeout(250ms).wait();        // anywhere but in an actor
//   auto reply = co_await cart.get(ctx, "ann");               // in a handler: deadline and trace go along
//   cart.get("ann").then([](auto reply) { ... });             // in the actor's turn, or on the event loop
#pragma once

#include <concepts>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <capnp/any.h>

#include <troupe/application_error.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/interface.hpp>
#include <troupe/task.hpp>

namespace troupe {

namespace internal {
/// Throws bad_result_access because the results of `failed` were read. Null means a moved-from response.
[[noreturn]] void throw_no_results(const router::call_ptr& failed);
/// The error of `call`. Throws bad_result_access if the call succeeded or is null.
const call_error& error_of(const router::call_ptr& call);
/// Throws std::logic_error because `object` ("an upload") was used after it was moved from.
[[noreturn]] void throw_moved_from(const char* object);
}  // namespace internal

/// The results of a call, or why there are none. Keeps the message alive that the results are read from.
/// A response that was moved from has neither: it converts to false, and reading it throws bad_result_access.
template <class Results>
class [[nodiscard]] response {
 public:
  using reader = typename Results::Reader;

  explicit response(router::call_ptr call) : call_(std::move(call)) {
    if (call_->problem()) return;
    const auto read = wire::catching_kj("the results cannot be read", [this] {
      if constexpr (std::is_same_v<Results, capnp::AnyPointer>)
        results_ = call_->results();
      else
        results_ = call_->results().template getAs<Results>();
    });
    if (!read) {
      call_error problem;
      problem.code = code::data_loss;
      problem.message = read.error().message;
      call_->fail(std::move(problem));
    }
  }

  explicit operator bool() const { return call_ && !call_->problem(); }
  /// The node that answered, or else the one that was asked last; nobody where none was.
  node_id replica() const { return call_ ? call_->replica : node_id(); }
  /// The size in bytes of the message that holds the results. 0 if there is none.
  std::size_t message_bytes() const { return call_ ? call_->response_bytes() : 0; }

  // Results are read where they lie, in the response, and only as long as it lives. So it needs a name:
  // `const auto reply = cart.get("ann").wait();`

  /// The results. Throws bad_result_access if the call failed.
  const reader* operator->() const& { return &**this; }
  const reader& operator*() const& {
    if (!*this) internal::throw_no_results(call_);
    return results_;
  }
  /// The results, or call_failed thrown.
  const reader& value() const& {
    if (call_ && call_->problem()) throw call_failed(*call_->problem());
    return **this;
  }
  const reader* operator->() const&& = delete;
  const reader& operator*() const&& = delete;
  const reader& value() const&& = delete;
  /// Why the call failed. Throws bad_result_access if it succeeded.
  const call_error& error() const& { return internal::error_of(call_); }
  call_error error() const&& { return internal::error_of(call_); }

 private:
  router::call_ptr call_;
  reader results_{};
};

/// A call that was made, and that nobody needs an answer to once this is gone: then it is withdrawn.
class pending_call {
 public:
  pending_call(router::call_ptr what, std::shared_ptr<router::channel> port)
      : call_(std::move(what)), port_(std::move(port)) {}
  pending_call(pending_call&&) = default;
  pending_call& operator=(pending_call&&) = delete;
  ~pending_call() {
    if (call_) port_->withdraw(std::move(call_));
  }
  /// It has ended, or may go on without this.
  void detach() { call_ = nullptr; }

 private:
  router::call_ptr call_;
  std::shared_ptr<router::channel> port_;
};

/// A call that has not been made yet: `wait`, `then` or `co_await` makes it, once. After that, every member
/// of it and of its copies throws std::logic_error.
template <class Results, class Response = response<Results>>
class [[nodiscard("a call is made by wait(), then() or co_await")]] call {
 public:
  call(router::call_ptr what, std::shared_ptr<router::channel> port)
      : call_(std::move(what)), port_(std::move(port)) {}

  /// How long it may take in all, attempts included: up to 24 h. A handler's deadline still holds.
  call&& timeout(duration limit)&& {
    unsent().traits.timeout = limit;
    return std::move(*this);
  }
  /// Only this node may answer.
  call&& to_node(node_id node)&& {
    unsent().only = node;
    return std::move(*this);
  }
  /// How much it matters, whatever the IDL says.
  call&& criticality(rpc::criticality value)&& {
    unsent().traits.criticality = value;
    return std::move(*this);
  }
  /// Travels to the handler as metadata; in place of what the client says of the same key.
  call&& metadata(std::string key, std::string value)&& {
    router::metadata& entries = unsent().metadata;
    router::set_metadata(entries, std::move(key), std::move(value));
    return std::move(*this);
  }

  /// Goes on with a trace that came from outside: see rpc::trace_context::parse.
  call&& parent_trace(const trace_context& parent)&& {
    unsent().trace = parent;
    return std::move(*this);
  }

  /// For proxies, which must bound the memory of many calls together: see router::partial_admission.
  call&& limit_memory(router::partial_admission admit)&& {
    unsent().admission = std::make_unique<const router::partial_admission>(std::move(admit));
    return std::move(*this);
  }

  /// Blocks until the answer or the deadline. In an actor's turn and on the event loop, where blocking
  /// would stop others, it is refused as FAILED_PRECONDITION at once.
  Response wait()&& {
    require_unsent();
    const auto refuse = [this](const char* why, const char* hint) {
      auto problem = call_->failure(code::failed_precondition, why);
      problem.hint = hint;
      call_->fail(std::move(problem));
    };
    if (runtime::run_queue::current() || port_->on_event_loop()) {
      refuse("wait() would block an actor's thread",
             "co_await the call, or give it a continuation with then()");
    } else if (!port_->is_in_this_process()) {
      refuse("this process was forked from that of the node", "make a node after the fork");
    } else {
      port_->submit(call_);
      call_->wait();
    }
    return Response(std::move(call_));
  }

  /// Makes the call; `next` gets the response, in a turn of the calling actor, or on the event loop's thread
  /// (where it must not block) when called from outside of actors. Of a call that is made there after the
  /// node has stopped, `next` is never run.
  template <std::invocable<Response> Next>
  void then(Next next)&& {
    unsent().home = runtime::run_queue::current();
    call_->done = [next = std::move(next)](router::call_ptr ended) mutable {
      next(Response(std::move(ended)));
    };
    port_->submit(std::move(call_));
  }

  /// As `then`. Where the call is withdrawn, `next` gets CANCELLED, later.
  template <std::invocable<Response> Next>
  [[nodiscard("the call is withdrawn when this is gone")]] pending_call start(Next next)&& {
    require_unsent();
    pending_call made(call_, port_);
    std::move(*this).then(std::move(next));
    return made;
  }

  auto operator co_await()&& {
    struct awaiter {
      awaiter(router::call_ptr what, std::shared_ptr<router::channel> where)
          : awaited(std::move(what)), port(std::move(where)) {}
      awaiter(awaiter&&) = delete;
      bool await_ready() const noexcept { return false; }
      void await_suspend(std::coroutine_handle<> handler) {
        awaited->home = runtime::run_queue::current();
        awaited->done = [handler](const router::call_ptr&) { handler.resume(); };
        suspended = true;
        const auto keep = port;  // the frame, and with it this awaiter, may be gone before submit returns
        keep->submit(awaited);
      }
      Response await_resume() {
        suspended = false;
        return Response(std::move(awaited));
      }
      // A handler that is destroyed while it waits: its actor's own turn, so nobody else reads `done` now.
      ~awaiter() {
        if (suspended) awaited->done = nullptr;
      }

      router::call_ptr awaited;
      std::shared_ptr<router::channel> port;
      bool suspended = false;
    };
    require_unsent();
    return awaiter(std::move(call_), std::move(port_));
  }

 private:
  void require_unsent() const {
    // Copies share `call_`, and submitting it sets `started`.
    if (!call_ || call_->started != time_point{})
      throw std::logic_error("a call was made twice, or was moved from; get a new one from the client");
  }
  router::outgoing_call& unsent() { return require_unsent(), *call_; }

  router::call_ptr call_;
  std::shared_ptr<router::channel> port_;
};

/// Of a method whose results have a stream (stream_response.hpp).
template <class Results, class Item>
class stream_response;
template <class Results, class Item>
using stream_call = call<Results, stream_response<Results, Item>>;
/// Of one that takes a stream, or takes one and gives one (upload.hpp).
template <class Results, class Sent>
class upload;
template <class Results, class Sent>
using upload_call = call<Results, upload<Results, Sent>>;
template <class Results, class Item, class Sent>
class bidi_stream;
template <class Results, class Item, class Sent>
using bidi_call = call<Results, bidi_stream<Results, Item, Sent>>;

namespace internal {
/// Throws call_failed if waiting would block an actor or the event loop, or never end in a forked child.
void refuse_to_block(const router::channel& port, const char* instead);
}  // namespace internal

/// What fills a parameter struct in place: `cart.add([&](auto params) { params.setUser("ann"); })`.
template <class Build, class Params>
concept params_builder = std::invocable<Build, typename Params::Builder>;

class client_base {
 public:
  /// `service` is the name to call; empty is the IDL's.
  explicit client_base(std::shared_ptr<router::channel> port, std::string service = {})
      : port_(std::move(port)),
        service_(service.empty() ? nullptr : std::make_shared<const std::string>(std::move(service))) {}

  /// Of every call from here on. See with_metadata.
  void add_metadata(std::string key, std::string value) {
    router::set_metadata(metadata_, std::move(key), std::move(value));
  }

 protected:
  template <class Params, class Results, class Build>
  call<Results> start(const interface_descriptor& interface, const method_descriptor& method,
                      const context* ctx, Build&& build) const {
    return call<Results>(made<Params>(interface, method, ctx, std::forward<Build>(build)), port_);
  }
  /// Of a method whose results have a stream.
  template <class Params, class Results, class Item, class Build>
  stream_call<Results, Item> start_stream(const interface_descriptor& interface,
                                          const method_descriptor& method, const context* ctx,
                                          Build&& build) const {
    auto what = made<Params>(interface, method, ctx, std::forward<Build>(build));
    what->items = std::make_shared<router::incoming_stream>(port_, method.resume);
    return stream_call<Results, Item>(std::move(what), port_);
  }
  /// Of a method that takes a stream: Response is an `upload` or a `bidi_stream`.
  template <class Params, class Results, class Response, class Build>
  call<Results, Response> start_sending(const interface_descriptor& interface,
                                        const method_descriptor& method, const context* ctx,
                                        Build&& build) const {
    auto what = made<Params>(interface, method, ctx, std::forward<Build>(build));
    what->items = std::make_shared<router::incoming_stream>(
        port_, method.resume, std::make_shared<router::client_stream_writer>(port_));
    return call<Results, Response>(std::move(what), port_);
  }

 private:
  template <class Params, class Build>
  router::call_ptr made(const interface_descriptor& interface, const method_descriptor& method,
                        const context* ctx, Build&& build) const {
    auto what = router::outgoing_call::make();
    prepare(what, interface, method, ctx);
    auto params = what->params();
    build(params.initAs<Params>());
    if (method.affinity != nullptr) what->affinity = method.affinity(params.asReader());
    return what;
  }
  void prepare(const router::call_ptr& what, const interface_descriptor& interface,
               const method_descriptor& method, const context* ctx) const;

  std::shared_ptr<router::channel> port_;
  std::shared_ptr<const std::string> service_;  // shared with the calls, which may outlive the stub
  router::metadata metadata_;
};

/// The same client, whose every call carries this: `auto cart = with_metadata(node.client<shop::Cart>(),
/// "tenant", "a")`.
template <std::derived_from<client_base> Client>
Client with_metadata(Client of, std::string key, std::string value) {
  of.add_metadata(std::move(key), std::move(value));
  return of;
}

/// The generated stub of an interface: `troupe::client<shop::Cart>`.
template <class Interface>
class client;

// For generated code.

inline void assign(capnp::Text::Builder to, std::string_view from) {
  if (!from.empty()) std::memcpy(to.begin(), from.data(), from.size());
}
inline void assign(capnp::Data::Builder to, std::span<const std::byte> from) {
  if (!from.empty()) std::memcpy(to.begin(), from.data(), from.size());
}
/// Throws std::length_error from 512 MiB on, which is Cap'n Proto's limit on a text or a list of bytes.
inline capnp::uint checked_size(std::size_t size) {
  if (size >= (1u << 29))
    throw std::length_error("a parameter has " + std::to_string(size) +
                            " bytes, and must have less than 512 MiB; send it as a stream");
  return static_cast<capnp::uint>(size);
}

}  // namespace troupe
