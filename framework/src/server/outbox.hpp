// Where answers go: straight to the server where its own thread brings them, so that a service on the event
// loop costs no lock and no further turn; through its inbox from other threads. What streams say goes the
// same way, and arrives before their ends.
#pragma once

#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include <troupe/detail/runtime/inbox.hpp>
#include <troupe/detail/server/result_stream.hpp>

#include "server/incoming_request.hpp"

namespace troupe::server {

class outbox {
 public:
  using item = std::unique_ptr<incoming_request>;

  /// On the server's thread, before the first request. `taken` and `heard` may be called in any actor's turn
  /// there.
  void open(std::function<void()> wake, std::function<void(item)> taken,
            std::function<void(stream_part)> heard = {});
  /// Dropped when closed: the node is gone, its links are closed, and its callers know by that.
  void put(item answered);
  void say(stream_part part);
  /// Both at once: no answer is there without what its stream has said.
  void take(std::vector<stream_part>& said, std::vector<item>& answered);
  /// On the server's thread.
  void close();

 private:
  std::thread::id home_;
  std::function<void(item)> taken_;
  std::function<void(stream_part)> heard_;
  runtime::inbox<item> others_;
  runtime::inbox<stream_part> parts_;
};

}  // namespace troupe::server
