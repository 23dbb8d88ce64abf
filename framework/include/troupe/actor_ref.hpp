// A stub for one virtual actor, like a grain reference in Orleans. Its methods are those of
// `client<Interface>`, without the key.
//
//   co_await ctx.actor<bank::Account>("bob").credit(5);      // propagates deadline, user and trace
//   send_message(ctx.actor<bank::Account>("bob").credit(5));
//   node.actor<bank::Account>("bob").credit(5).wait();
#pragma once

namespace troupe {

class context;

namespace detail {

struct without_context {
  static constexpr const context* ctx = nullptr;
};

struct within_context {
  within_context(const context& running) : ctx(&running) {}
  within_context(const within_context&) = delete;  // It would outlive the context. Keep the key instead.

  const context* ctx;
};

}  // namespace detail

/// The generator specializes this for each interface with `$Troupe.virtualActor`. The result of `node::actor`
/// is cheap to copy and thread-safe. It can also be constructed from a stub and a key. The result of
/// `context::actor` cannot be copied or moved.
///
/// A method whose key is a field of a struct is available only through `client<Interface>`.
template <class Interface, class Scope = detail::without_context>
class actor_ref;

}  // namespace troupe
