// The load test shared by `troupe bench` and `troupe replay`: its options, its execution and its report.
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
#include "load/recording.hpp"
#include "load/thresholds.hpp"

namespace troupe::command {

using any_call = call<capnp::AnyPointer>;
using any_response = response<capnp::AnyPointer>;

/// The calls of a load test, which are numbered from 0. The callbacks must not block or throw.
struct call_source {
  /// Creates a call, on one thread at a time. An error stops the test.
  std::function<result<any_call>(std::uint64_t number)> make_call;
  /// Optional. Runs on the event loop when a call completes.
  std::function<void(std::uint64_t number, const any_response&)> on_complete;
};

struct load_options {
  std::uint32_t concurrency = 0;  // calls to keep in flight; 0 if --concurrency was not given
  std::string node;
  duration timeout{0};
  caller_options caller;
  std::vector<traffic::threshold> thresholds;
  std::string chart_file;
};

/// Adds the options that `troupe bench` and `troupe replay` share to `command`. Returns the --concurrency
/// option, so that the caller can make it mutually exclusive with --rate or --speed.
CLI::Option* add_load_options(CLI::App* command, load_options& options);

/// Reads a recording and prints warnings about it to stderr. Throws `command_error` if it cannot be read.
traffic::recording open_recording(const std::string& path);

class load_run {
 public:
  /// Runs `plan` until it finishes or the user interrupts it. `options` must outlive this object. Throws
  /// `command_error` on failure.
  load_run(const connection& cluster, const std::string& service, const load_options& options,
           load::plan plan, const call_source& source);

  void print() const;
  nlohmann::ordered_json as_json() const;
  /// Writes the --chart file, if requested, and checks the --expect thresholds. Throws `command_error` if the
  /// write fails, a threshold is violated, or `failures` (error messages from the caller's own checks) is not
  /// empty.
  void finish(std::vector<std::string> failures) const;
  const load::call_stats& total() const { return result_.all; }

 private:
  double per_second(const load::call_stats& stats) const;

  std::string service_;
  const load_options& options_;
  load::report result_;
  std::map<std::string, load::call_stats> replicas_;
};

}  // namespace troupe::command
