// The calls of one port that have no answer yet.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <kj/async.h>

#include <troupe/base/result.hpp>

namespace troupe::gateway {

class unanswered_calls {
 public:
  explicit unanswered_calls(std::size_t most) : most_(most) {}

  /// Where there is no room for another.
  std::optional<error> refusal() const {
    if (now_ < most_) return std::nullopt;
    return error{code::resource_exhausted,
                 std::to_string(now_) +
                     " calls are under way at this gateway (gateway.calls_max); this one was not executed"};
  }
  /// One more, for as long as the result lives.
  auto count() {
    ++now_;
    return kj::defer([this] {
      if (--now_ > 0) return;
      KJ_IF_MAYBE (waiting, waiting_) (*waiting)->fulfill();
    });
  }
  /// When there are none any more, and the last one's answer has left.
  kj::Promise<void> wait_for_none() {
    if (now_ == 0) return kj::READY_NOW;
    auto pair = kj::newPromiseAndFulfiller<void>();
    waiting_ = kj::mv(pair.fulfiller);
    return pair.promise.then([] { return kj::evalLast([] {}); });
  }

 private:
  const std::size_t most_;
  std::size_t now_ = 0;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> waiting_;
};

}  // namespace troupe::gateway
