// What people ask a replica about its virtual actors. No actor is activated by it. Keys are written as in
// JSON without its quotes: Data in base64, an enumerant by its name or its number.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

struct activation_stats {
  struct entry {
    std::string key;
    std::uint64_t calls = 0;  // since it was activated
    std::uint64_t bytes = 0;  // of its row
  };
  std::vector<entry> busiest, largest;  // of those that live here, the first first
};
/// So many of each. Calls go on meanwhile.
task<activation_stats> collect_activation_stats(const activation_manager& of,
                                                const interface_descriptor& interface, std::size_t most);

/// Of one key.
struct whereabouts {
  sharding::shard shard = 0;
  std::string owner, former;  // nodes' names; empty: none
  std::uint64_t since = 0;    // microseconds since 1970
  bool is_live = false;       // on this node
  duration busy{0};           // for how long its turn there has been under way
  std::size_t waiting = 0;
  std::uint64_t version = 0;
  std::shared_ptr<const actor_record> saved;
  std::optional<capnp::StructSchema> type;  // that its state should have
};
/// Errors: invalid_argument where `written` is no key of `interface`; the store's;
/// data_loss.
task<result<whereabouts>> locate(activation_manager& in, const interface_descriptor& interface,
                                 std::string written);

}  // namespace troupe::virtual_actors
