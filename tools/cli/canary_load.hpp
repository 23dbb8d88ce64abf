// Calls that go on while something is done to a cluster, to tell what its callers notice of it.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "connection.hpp"
#include "load_generator/steady_load.hpp"
#include "traffic/params_template.hpp"

namespace troupe::command {

class canary_load {
 public:
  /// `to` outlives it.
  explicit canary_load(connection& to) : to_(to) {}

  /// `params`: JSON with ranges, or @FILE. Throws stopped where there is no such method, it has a stream, or
  /// they do not fit.
  void add(const std::string& method, const std::string& params);
  /// What harms nobody: each method that is declared readOnly, and answers a call without parameters now. Not
  /// those of virtual actors, where a call makes one.
  void add_harmless();

  /// Makes the calls in turn, `per_second` (1 to 1,000,000) in all; null where there are none. It ends before
  /// this object.
  std::unique_ptr<load::steady_load> start(double per_second);

 private:
  struct prepared {
    const reflection::method_view* method;
    traffic::params_template params;
  };
  static prepared prepare(const reflection::method_view& method, const std::string& params);
  result<troupe::call<capnp::AnyPointer>> make(prepared& one, std::uint64_t number);

  connection& to_;
  std::vector<reflection::interface_view> interfaces_;  // own the methods
  std::vector<prepared> calls_;
  std::mutex drawing_;  // each load has a thread
};

/// Ends a load, and sums all of it up. Calls that are still under way after a minute have failed.
load::summary sum_up(load::steady_load& calls);

}  // namespace troupe::command
