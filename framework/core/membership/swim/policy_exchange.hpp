// The policy exchange: the first phase of a sync (sync.hpp) between two nodes whose policy stores differ.
//
// The member lists are compared only afterwards, so a joining node has its seed's traffic policies before it
// receives any member. Revisions are divided into `policy_bucket_count` buckets by their hash, and only the
// hashes in buckets that differ are listed. Each side then sends the revisions that the other has not listed.
//
//   initiator                                             responder
//   open {digest of the store}                       ->
//                                                    <-   policies {checksums of the buckets}
//   policies {hashes in the buckets that differ}     ->
//                                                    <-   policies {hashes in those buckets, revisions}
//   policies {revisions}                             ->
//                                                         (more `policies` until all revisions are sent)
//                                                    <-   turn {the response to `open`}
//
// Each message is merged on arrival, so an interrupted exchange is not repeated from the start.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "membership/swim/policy_store.hpp"
#include "membership/swim/sync_message.hpp"

namespace troupe::membership {

/// One side of a policy exchange. Both sides follow the same rules.
class policy_exchange {
 public:
  /// Returns the responder's first message.
  static policy_message begin(const policy_store& store);
  /// Returns the reply to `received`, which is empty if this side has nothing left to send. REQUIRES:
  /// `received` has no checksums or one for each bucket, and its revisions have been merged into `store`.
  policy_message respond(const policy_message& received, const policy_store& store);
  /// Returns true if some revisions did not fit into the last reply.
  bool has_more() const { return !unsent_.empty(); }

 private:
  void queue_missing(const policy_message& received, const policy_store& store);

  bool has_listed_hashes_ = false;
  std::vector<std::shared_ptr<const policy_revision>> unsent_;  // consumed from the back
};

}  // namespace troupe::membership
