// Adapts a callback API to a KJ promise, which carries a result from the node's threads to the KJ thread
// (kj_worker.hpp).
#pragma once

#include <memory>
#include <utility>

#include <kj/async.h>
#include <kj/time.h>

#include <troupe/time.hpp>

namespace troupe::gateway {

inline kj::Duration to_kj(duration interval) { return to_micros(interval) * kj::MICROSECONDS; }

/// Calls `start` with a callback that takes a `T`, and returns a promise for that value. The callback may be
/// called once, on any thread. If it is destroyed without being called, for example because the node has
/// stopped, the promise is rejected.
template <class T, class Start>
kj::Promise<std::shared_ptr<T>> from_callback(Start&& start) {
  using value_ptr = std::shared_ptr<T>;
  auto pair = kj::newPromiseAndCrossThreadFulfiller<value_ptr>();
  // The fulfiller is shared because the callback must be copyable to be stored in a `std::function`.
  const auto fulfiller =
      std::make_shared<kj::Own<kj::CrossThreadPromiseFulfiller<value_ptr>>>(kj::mv(pair.fulfiller));
  std::forward<Start>(start)(
      [fulfiller](T value) { (*fulfiller)->fulfill(std::make_shared<T>(std::move(value))); });
  return kj::mv(pair.promise);
}

}  // namespace troupe::gateway
