// How one replica is chosen among several: one small class per policy, all over the same statistics.
//
// What may be picked at all (reachable, not ejected, not tried before) is settled by `replica_set::pick` for
// every policy alike; a policy only prefers. To write your own, derive from `policy`, read what you need from
// the candidates, and return one of them. To add one to those that are chosen by name: a pair of files named
// after it, and a line in policies.def.
//
// Those that compare statistics agree on what statistics cannot tell: who wants a trial (a first call, or the
// one that ends an ejection) gets it as soon as it is looked at, since no comparison would ever send it
// there; and a suspected replica comes last. All but dynamic_score also put a replica last while its very
// first call is in flight. The others (turns, weights, chance, keys) give a new replica its share at once.
#pragma once

#include <memory>
#include <string_view>

#include <troupe/balancing/candidates.hpp>
#include <troupe/balancing/pick_args.hpp>
#include <troupe/balancing/policy_kind.hpp>
#include <troupe/base/random.hpp>

namespace troupe::balancing {

class policy {
 public:
  virtual ~policy() = default;
  virtual std::string_view name() const = 0;

  /// One of `among`, which is never empty. Must not allocate once the number of replicas is steady.
  virtual pick_result pick(const candidates& among, const pick_args& what, random_source& random) = 0;
  /// Of one that goes by turns: a copy, with which `explain` tells whose is next, and takes nobody's.
  virtual std::unique_ptr<policy> clone_for_explain() const { return nullptr; }
};

/// A built-in one. It serves one set of replicas.
std::unique_ptr<policy> make_policy(policy_kind kind);

#define TROUPE_POLICY(name) std::unique_ptr<policy> make_##name();
#include <troupe/balancing/policies.def>

}  // namespace troupe::balancing
