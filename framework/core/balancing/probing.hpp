// Load probing: decides when the router asks a replica for its load without sending it a call, and which
// replica it asks.
//
// Probes are limited by a token bucket that each call refills, so the probe rate follows the call rate. A
// busy replica may return a request unexecuted, together with a load report. This is called a redirect, and
// it costs a token like a probe. Redirects are disabled while the token balance is far below zero. With the
// default options, at least one probe is due per ten load-balancing picks, regardless of redirects.
// `replica_set` skips a probe that is due if its target has a fresh load report.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "balancing/options.hpp"
#include "balancing/replica.hpp"

namespace troupe::balancing {

class probing {
 public:
  /// `settings` must outlive this object.
  explicit probing(const options& settings) : settings_(&settings) {}

  /// Forgets any load probe in flight to `replica`. Also allocates the state for `replica` if it is new.
  void reset(replica_index replica);

  // --- Token bucket ---

  /// Adds `options::probes_per_call` tokens to the probe budget. Call it for each pick that depends on load.
  void on_pick();
  /// Charges the budget for load probes when a busy replica returns a request unexecuted, with a load report.
  /// The charge is one token, plus `probes_per_call` to cancel out the tokens that `on_pick` adds when the
  /// same call picks another replica.
  void on_redirect();
  bool can_redirect() const;

  // --- Probes ---

  /// If a load probe is due, takes a token from the probe budget and returns the replica to probe, chosen
  /// uniformly at random from `candidates`. Otherwise returns `nullopt`.
  std::optional<replica_index> pick_target(std::span<const replica_index> candidates, random_source& random);
  /// Marks a probe to `replica` as in flight. Returns false if an earlier probe is still in flight and has
  /// not timed out.
  bool try_start_probe(replica_index replica, time_point now);
  /// Marks the probe to `replica` as completed. Returns false if no probe was in flight.
  bool finish_probe(replica_index replica);

 private:
  const options* settings_;
  double tokens_ = 0;                // one token pays for one probe; negative if overdrawn
  double tokens_since_probe_ = 0;    // tokens added since the last probe
  std::vector<time_point> sent_at_;  // indexed by replica; `never` if no probe is in flight
};

}  // namespace troupe::balancing
