// The client's side of a subscription to the member list (member_feed.hpp). It chooses the member to
// subscribe to, called the source, and keeps a copy of that member's list.
//
// To find a source, it dials the live members that it knows and then the seeds. It starts with one address,
// and dials twice as many after each `dial_interval`, so that dead addresses delay it only briefly (like
// Happy Eyeballs, RFC 8305). The first member that responds becomes the source, and the other connections are
// closed.
//
// Another member replaces a working source only if it lists more live members. The subscriber looks for one
// while its source has not joined or is isolated. It also looks once if the source reports that most members
// have died, because the source may be on the smaller side of a partition.
//
// This class does no I/O and is not thread-safe. After each call, its owner opens and closes connections so
// that it has one subscription to each of `addresses()`.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "membership/swim/observer_view.hpp"

namespace troupe::membership {

class subscriber {
 public:
  static constexpr duration dial_interval = std::chrono::milliseconds(100);
  /// The shortest time between two searches for a source. A search among many addresses is repeated only
  /// after one `dial_interval` for each, which limits a client that is rejected everywhere to ten dials per
  /// second.
  static constexpr duration min_search_interval = std::chrono::milliseconds(250);

  /// `max_members` limits the size of the list, and `seed` seeds the random number generator.
  subscriber(std::size_t max_members, std::uint64_t seed) : view_(max_members), random_(seed) {}

  /// Replaces the addresses of the seed nodes. If a source is needed, starts a search at once.
  void set_seeds(std::vector<endpoint> addresses, time_point now);
  /// Handles a `list` or `changes` message from `sender`, and appends the members that changed to `changed`.
  void receive(const endpoint& sender, const sync_message& message, time_point now,
               std::vector<member>& changed);
  /// Reports that the subscription to `address` has failed or ended.
  void on_ended(const endpoint& address);
  /// Runs the timers that are due. Call it at `next_deadline()`.
  void tick(time_point now, std::vector<member>& changed);
  time_point next_deadline() const;

  /// Returns the source, and the addresses that are being dialed.
  const std::set<endpoint>& addresses() const { return addresses_; }
  bool has_source() const { return has_source_; }
  const observer_view& view() const { return view_; }
  observer_view& view() { return view_; }

 private:
  bool needs_source() const { return !has_source_ || source_member_count_ == 0; }
  std::vector<endpoint> find_candidates();
  void start_search(const std::vector<endpoint>& candidates, time_point now);
  void end_search(time_point now);
  void dial_batch(time_point now);
  void dial(std::size_t count);
  void check_for_partition(time_point now);

  observer_view view_;
  random_source random_;
  std::vector<endpoint> seeds_;
  std::set<endpoint> addresses_;
  endpoint source_;  // the previous source while `has_source_` is false
  bool has_source_ = false;
  std::uint32_t source_member_count_ = 0;
  std::deque<endpoint> candidates_;  // the addresses that the current search has not dialed yet
  std::size_t batch_size_ = 1;
  time_point next_batch_ = never;
  time_point next_search_ = never;  // applies only while a source is needed
};

}  // namespace troupe::membership
