// The connection between the nodes of a simulation and their store. Each operation gets the faults of the
// node that starts it, so all nodes can share one object. The test's own operations never fail.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include <troupe/testing/simulation.hpp>

#include "testing/sim_scheduler.hpp"

namespace troupe::testing {

class store_connection {
 public:
  /// `scheduler` must outlive all operations.
  explicit store_connection(sim_scheduler& scheduler) : scheduler_(scheduler) {}

  void run(store_operation operation);
  /// Sets a fault for the node `target`, or for all nodes if that is empty. Overlapping faults use
  /// different `layer` numbers, so that each can be removed separately. The worst value of each field
  /// applies.
  void set_fault(const std::string& target, std::size_t layer, const store_fault& injected) {
    faults_[{target, layer}] = injected;
  }
  /// Returns true if any node has used the store.
  bool is_used() const { return is_used_; }

 private:
  store_fault fault_of(const process& caller) const;

  sim_scheduler& scheduler_;
  std::map<std::pair<std::string, std::size_t>, store_fault> faults_;
  bool is_used_ = false;
};

}  // namespace troupe::testing
