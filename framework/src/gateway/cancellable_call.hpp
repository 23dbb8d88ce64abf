// Adapts a Troupe call to a KJ promise. Destroying the promise cancels the call, so a client that disconnects
// cannot leave calls running that no longer count against the gateway's limits.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

#include <kj/async.h>

#include <troupe/client.hpp>

#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

/// Lets the gateway's thread cancel a call in flight. It gives up the call's `pending_call` handle as soon as
/// the call finishes, because the handle would keep the response in memory. Thread-safe.
class call_canceller {
 public:
  void attach_call(pending_call pending) {
    const std::lock_guard lock(mutex_);
    if (has_finished_)
      pending.detach();
    else
      pending_.emplace(std::move(pending));
  }
  void on_finished() {
    const std::lock_guard lock(mutex_);
    has_finished_ = true;
    if (pending_) pending_->detach();
  }
  void cancel() {
    const std::lock_guard lock(mutex_);
    pending_.reset();
  }

 private:
  std::mutex mutex_;
  std::optional<pending_call> pending_;
  bool has_finished_ = false;
};

/// Sends the call, and returns a promise for a shared pointer to `convert(response)`. `convert` runs on the
/// node's event loop. Destroying the promise cancels the call.
template <class Results, class Response, class Convert>
auto cancellable_call(call<Results, Response>&& unsent_call, Convert convert) {
  const auto canceller = std::make_shared<call_canceller>();
  return from_callback<std::invoke_result_t<Convert, Response>>([&](auto fulfill) {
           canceller->attach_call(
               std::move(unsent_call).start([canceller, convert, fulfill](Response response) {
                 canceller->on_finished();
                 fulfill(convert(std::move(response)));
               }));
         })
      .attach(kj::defer([canceller] { canceller->cancel(); }));
}

template <class Results, class Response>
auto cancellable_call(call<Results, Response>&& unsent_call) {
  return cancellable_call(std::move(unsent_call), [](Response response) { return response; });
}

}  // namespace troupe::gateway
