// The actor store of a simulation: an in-memory store behind a connection that can fail. Each operation gets
// the faults of the node that starts it, so all nodes can share one object. The test's own operations never
// fail.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/store.hpp>
#include <troupe/testing/simulation.hpp>

#include "testing/sim_scheduler.hpp"

namespace troupe::testing {

class simulated_store final : public storage::store {
 public:
  /// `scheduler` must outlive all operations.
  simulated_store(sim_scheduler& scheduler, std::shared_ptr<storage::store> rows)
      : scheduler_(scheduler), rows_(std::move(rows)) {}

  /// Sets a fault for the node `target`, or for all nodes if that is empty. Overlapping faults use
  /// different `layer` numbers, so that each can be removed separately. The worst value of each field
  /// applies.
  void set_fault(const std::string& target, std::size_t layer, const store_fault& injected) {
    faults_[{target, layer}] = injected;
  }
  /// Returns true if any node has used the store.
  bool is_used() const { return is_used_; }

  void load(storage::row query, storage::callback<storage::row> on_done) override;
  void save(storage::row_update update, storage::callback<storage::save_result> on_done) override;
  void read(storage::entry_query query, storage::callback<storage::entry_page> on_done) override;
  void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) override;
  void scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) override;

 private:
  store_fault fault_of(const process& caller) const;
  template <class Request, class Response>
  void run(void (storage::store::*operation)(Request, storage::callback<Response>), Request request,
           storage::callback<Response> on_done);

  sim_scheduler& scheduler_;
  std::shared_ptr<storage::store> rows_;
  std::map<std::pair<std::string, std::size_t>, store_fault> faults_;
  bool is_used_ = false;
};

}  // namespace troupe::testing
