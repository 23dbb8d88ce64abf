// The TLS contexts of a node. Each event loop has its own, so that handshakes share no state.
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "net/tls.hpp"
#include "runtime/actor_runtime.hpp"

namespace troupe {

/// The member functions must be called on an event loop of `engine`. The object must outlive those loops.
class tls_contexts {
 public:
  tls_contexts(runtime::actor_runtime& engine, const security::keyring& keys,
               const std::optional<security::credentials>& credentials, tls_mode mode)
      : engine_(engine) {
    while (contexts_.size() < engine.loop_count()) contexts_.emplace_back(keys, credentials, mode);
  }

  /// Returns the context of the current loop.
  net::tls& current() { return contexts_[net::event_loop::current()->index()]; }
  /// Applies `change` to the current loop's context immediately, and posts it to the other loops.
  void update(const std::function<void(net::tls&)>& change) {
    change(current());
    for (std::size_t i = 0; i < contexts_.size(); ++i)
      if (auto& loop = engine_.loop(i); !loop.is_current()) loop.post([this, change] { change(current()); });
  }

 private:
  runtime::actor_runtime& engine_;
  std::deque<net::tls> contexts_;
};

}  // namespace troupe
