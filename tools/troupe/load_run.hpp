// The load test of `troupe bench`: its options, its execution and its report.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "caller_options.hpp"
#include "connection.hpp"
#include "load/generator.hpp"
#include "load/thresholds.hpp"

namespace troupe::command {

using any_call = call<capnp::AnyPointer>;

/// Creates the calls of a load test, which are numbered from 0, on one thread at a time. It must not block or
/// throw. An error stops the test.
using call_source = std::function<result<any_call>(std::uint64_t number)>;

struct load_options {
  std::uint32_t concurrency = 0;  // calls to keep in flight; 0 if --concurrency was not given
  std::string node;
  duration timeout{0};
  caller_options caller;
  std::vector<traffic::threshold> thresholds;
  std::string chart_file;
};

/// Adds the flags for `options` to `command`. Returns the --concurrency option, so that the caller can make
/// it mutually exclusive with --rate.
CLI::Option* add_load_options(CLI::App* command, load_options& options);

class load_run {
 public:
  /// Runs `plan` until it finishes or the user interrupts it. `options` must outlive this object. Throws
  /// `command_error` on failure. `loop` may be null; see `load::generator`.
  load_run(const connection& cluster, const std::string& service, const load_options& options,
           load::plan plan, const call_source& source, net::event_loop* loop);

  void print() const;
  nlohmann::ordered_json as_json() const;
  /// Writes the --chart file, if requested, and checks the --expect thresholds. Throws `command_error` if the
  /// write fails or a threshold is violated.
  void finish() const;
  const load::call_stats& total() const { return result_.all; }

 private:
  double per_second(const load::call_stats& stats) const;
  bool is_client_bound() const;

  std::string service_;
  const load_options& options_;
  load::report result_;
  std::map<std::string, load::call_stats> replicas_;
};

}  // namespace troupe::command
