// From a node's threads to KJ's: what a callback is told, as a promise.
#pragma once

#include <memory>
#include <utility>

#include <kj/async.h>

namespace troupe::gateway {

/// `begin` gets a function that takes a T, once and on any thread. If it is never called, as the node has
/// stopped, the promise breaks.
template <class T, class Begin>
kj::Promise<std::shared_ptr<T>> promised(Begin&& begin) {
  using told = std::shared_ptr<T>;
  auto pair = kj::newPromiseAndCrossThreadFulfiller<told>();
  // Functions that are kept for later have to be copied.
  const auto tell = std::make_shared<kj::Own<kj::CrossThreadPromiseFulfiller<told>>>(kj::mv(pair.fulfiller));
  std::forward<Begin>(begin)([tell](T what) { (*tell)->fulfill(std::make_shared<T>(std::move(what))); });
  return kj::mv(pair.promise);
}

}  // namespace troupe::gateway
