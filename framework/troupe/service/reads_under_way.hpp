// The calls that a handler has made for a request, where both only read: when its caller withdraws the
// request, they are withdrawn, too, and so on down the tree. Whatever changes something runs to its end.
#pragma once

#include <list>
#include <memory>

#include <troupe/actor/brief_mutex.hpp>
#include <troupe/calling/call_port.hpp>
#include <troupe/serving/incoming_request.hpp>
#include <troupe/wire/recycled.hpp>

namespace troupe {

class reads_under_way final : public serving::cancellation_listener, public wire::recycled {
 public:
  /// In its handler's turn. It may be yet to be made, at `port`.
  void add(const calling::call_ptr& call, const std::shared_ptr<calling::call_port>& port);
  /// The handler has ended.
  void forget();

  void on_cancelled(const serving::incoming_request& request) override;

 private:
  struct read {
    std::weak_ptr<calling::outgoing_call> call;
    std::shared_ptr<calling::call_port> port;
  };

  actor::brief_mutex mutex_;
  std::list<read, wire::recycling_allocator<read>> all_;
};

}  // namespace troupe
