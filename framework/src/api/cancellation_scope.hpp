// The calls that a handler has made for a request, where both only read: when its caller withdraws the
// request, they are withdrawn, too, and so on down the tree. Whatever changes something runs to its end.
#pragma once

#include <list>
#include <memory>

#include <troupe/detail/runtime/adaptive_mutex.hpp>
#include <troupe/detail/router/channel.hpp>
#include "server/incoming_request.hpp"
#include <troupe/detail/wire/pool_allocator.hpp>

namespace troupe {

class cancellation_scope final : public server::cancellation_listener, public wire::recycled {
 public:
  /// In its handler's turn. It may be yet to be made, at `port`.
  void add(const router::call_ptr& call, const std::shared_ptr<router::channel>& port);
  /// The handler has ended.
  void forget();

  void on_cancelled(const server::incoming_request& request) override;

 private:
  struct read {
    std::weak_ptr<router::outgoing_call> call;
    std::shared_ptr<router::channel> port;
  };

  runtime::adaptive_mutex mutex_;
  std::list<read, wire::recycling_allocator<read>> all_;
};

}  // namespace troupe
