// A part of a trace, as it leaves the cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/rpc/trace_context.hpp>

namespace troupe::telemetry {

struct span {
  /// OpenTelemetry's numbers. `internal`: of a call that took several attempts, each of which has its own.
  enum class kind : std::uint8_t { internal = 1, server = 2, client = 3 };
  using value = std::variant<std::string, std::int64_t, double>;

  rpc::trace_context trace;  // its span is the parent; 0: there is none
  std::uint64_t id = 0;
  std::string name;
  kind what = kind::client;
  std::uint64_t begin = 0;  // in us since 1970, as is the end
  std::uint64_t end = 0;
  std::vector<std::pair<std::string, value>> attributes;
  bool failed = false;
  std::string problem{};  // where it failed
};

/// How far somebody has read what a node remembers.
struct span_position {
  std::uint64_t calls = 0;
  std::uint64_t requests = 0;

  friend bool operator==(const span_position&, const span_position&) = default;
};
struct span_batch {
  std::vector<span> spans;
  span_position end;  // to go on from
  bool more = false;  // than fitted: there is no need to wait
};
/// Makes them: on the gateway's thread, as it may take its time.
using span_writer = std::function<span_batch()>;
/// Tells, on whatever thread, what has ended since.
using span_source = std::function<void(span_position since, std::function<void(span_writer)> told)>;

}  // namespace troupe::telemetry
