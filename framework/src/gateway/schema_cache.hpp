// What services offer, kept while it is used: the first call of a service asks a node that serves it, and
// those that follow find it here. It is asked for anew when members have changed, as a newer release may
// offer more; and it outlives its last replica, so that the router judges and counts the calls of an outage.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <kj/async.h>
#include <kj/timer.h>

#include "gateway/node_interface.hpp"

namespace troupe::gateway {

class schema_cache final : private kj::TaskSet::ErrorHandler {
 public:
  /// Both outlive it.
  schema_cache(const node_interface& node, kj::Timer& timer)
      : node_(node), timer_(timer), begun_(timer.now()), asking_(*this) {}

  /// Null where `find` would have to ask.
  interface_ptr current(const std::string& service) const;
  kj::Promise<found_interface> find(const std::string& service);
  /// Of what is served now.
  kj::Promise<std::vector<std::string>> names();
  /// Those that can be had.
  kj::Promise<std::vector<interface_ptr>> all();

 private:
  struct entry {
    interface_ptr known;
    kj::TimePoint asked;
    std::uint64_t changes = 0;  // of members, by then
  };

  kj::Promise<found_interface> ask(const std::string& service);
  void taskFailed(kj::Exception&&) override {}  // what was known is used on

  const node_interface& node_;
  kj::Timer& timer_;
  const kj::TimePoint begun_;
  std::map<std::string, entry> known_;  // only of services that have been there
  kj::TaskSet asking_;
};

}  // namespace troupe::gateway
