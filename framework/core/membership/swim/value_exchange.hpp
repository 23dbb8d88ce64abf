// The value exchange: the first phase of a sync (sync.hpp) between two nodes whose replicated values differ.
//
// The member lists are compared only afterwards, so a joining node has its seed's value before it
// receives any member. Entries are divided into `value_bucket_count` buckets by their hash, and only the
// hashes in buckets that differ are listed. Each side then sends the entries that the other has not listed.
//
//   initiator                                             responder
//   open {digest of the value}                       ->
//                                                    <-   value {checksums of the buckets}
//   value {hashes in the buckets that differ}        ->
//                                                    <-   value {hashes in those buckets, entries}
//   value {entries}                                  ->
//                                                         (more `value` until all entries are sent)
//                                                    <-   turn {the response to `open`}
//
// Each message is merged on arrival, so an interrupted exchange is not repeated from the start.
#pragma once

#include <memory>
#include <vector>

#include "membership/swim/replicated_value.hpp"
#include "membership/swim/sync_message.hpp"

namespace troupe::membership {

/// One side of a value exchange. Both sides follow the same rules.
class value_exchange {
 public:
  /// Returns the responder's first message.
  static value_message begin(const replicated_value& value);
  /// Returns the reply to `received`, which is empty if this side has nothing left to send. REQUIRES:
  /// `received` has no checksums or one for each bucket, and its entries have been merged into `value`.
  value_message respond(const value_message& received, const replicated_value& value);
  /// Returns true if some entries did not fit into the last reply.
  bool has_more() const { return !unsent_.empty(); }

 private:
  void queue_missing(const value_message& received, const replicated_value& value);

  bool has_listed_hashes_ = false;
  std::vector<std::shared_ptr<const std::string>> unsent_;  // consumed from the back
};

}  // namespace troupe::membership
