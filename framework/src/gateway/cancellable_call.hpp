// A call as a KJ promise. Dropping the promise cancels the call, so a client that disconnects does not leave
// calls behind that no limit counts.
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

/// Holds a call only until it has finished, because the call keeps its response in memory. Thread-safe.
class call_canceller {
 public:
  void watch(pending_call pending) {
    const std::lock_guard lock(mutex_);
    if (has_finished_)
      pending.detach();
    else
      pending_.emplace(std::move(pending));
  }
  void finish() {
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

/// Sends the call. `convert` gets the response on the node's event loop, and its result resolves the promise.
template <class Results, class Response, class Convert>
auto cancellable_call(call<Results, Response>&& unsent, Convert convert) {
  const auto canceller = std::make_shared<call_canceller>();
  return promised<std::invoke_result_t<Convert, Response>>([&](auto fulfill) {
           canceller->watch(std::move(unsent).start([canceller, convert, fulfill](Response response) {
             canceller->finish();
             fulfill(convert(std::move(response)));
           }));
         })
      .attach(kj::defer([canceller] { canceller->cancel(); }));
}

template <class Results, class Response>
auto cancellable_call(call<Results, Response>&& unsent) {
  return cancellable_call(std::move(unsent), [](Response response) { return response; });
}

}  // namespace troupe::gateway
