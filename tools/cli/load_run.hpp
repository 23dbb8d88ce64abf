// What bench and replay share: their options, making the calls, and telling what became of them.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "connection.hpp"
#include "traffic/load_driver.hpp"
#include "traffic/recording.hpp"
#include "traffic/thresholds.hpp"

namespace troupe::command {

struct load_options {
  std::uint32_t in_flight = 0;  // 0: not said
  std::string node;
  duration timeout{0};
  router::metadata metadata;
  std::vector<traffic::threshold> expected;
  std::string chart_file;
};

/// Gives --concurrency, which excludes what opens the loop.
CLI::Option* add_load_options(CLI::App* command, load_options& into);

/// With its flaws on stderr. Throws stopped.
traffic::recording open_recording(const std::string& path);

class load_run {
 public:
  /// Makes the calls, until they are done or somebody interrupts. `options` must outlive it. Throws stopped.
  load_run(const connection& to, const std::string& service, const load_options& options, traffic::plan what);

  void print() const;
  nlohmann::ordered_json as_json() const;
  /// Writes the picture. Throws stopped where an expectation is not met, or there are other `complaints`.
  void conclude(std::vector<std::string> complaints) const;
  const traffic::call_stats& all() const { return found_.all; }

 private:
  double per_second(const traffic::call_stats& of) const;

  std::string service_;
  const load_options& options_;
  traffic::load_result found_;
  std::map<std::string, traffic::call_stats> replicas_;
};

}  // namespace troupe::command
