// What one service instance knows about the services to which its actors send messages: whether they use the
// same store, and which nodes own their actors.
//
// A commit puts a message into the store. A wakeup then saves the receiver's owner the wait for its next
// scan. A wakeup that is lost or goes to a former owner therefore only delays the message by a few seconds.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "virtual_actors/instance/runtime_context.hpp"

namespace troupe::virtual_actors {

class receiver_directory {
 public:
  /// `runtime` must outlive this object.
  explicit receiver_directory(const runtime_context& runtime) : runtime_(runtime) {}

  /// Returns whether a replica of `service` has ever used this instance's store, because no other could find
  /// a message. Fails with the store's error.
  task<result<bool>> shares_store(std::string service);
  /// Wakes the receivers of `messages`, which have just been committed.
  void wake(const std::vector<storage::entry>& messages);

 private:
  struct receiver_service {
    bool shares_store = false;
    std::vector<node_id> owners;  // by shard; empty if the service has no shard directory
    std::uint64_t version = 0;    // of that directory
    time_point next_refresh{};
    std::set<wakeup> unsent;
    task<> sending;
  };

  task<> send_wakeups(const std::string& name, receiver_service& service);

  const runtime_context& runtime_;
  std::map<std::string, receiver_service> services_;
};

}  // namespace troupe::virtual_actors
