// Starts a node's custom spans, and keeps the finished ones in a ring buffer until the exporter reads them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/metrics.hpp>
#include <troupe/time.hpp>
#include <troupe/trace_context.hpp>
#include <troupe/trace_span.hpp>

#include "base/ring_buffer.hpp"
#include "base/rpc/span_attributes.hpp"
#include "runtime/batch_signal.hpp"

namespace troupe {

struct custom_span {
  rpc::trace_context trace;  // `trace.span` is the parent span, or 0 for a root span
  rpc::trace_context link;   // a span of another trace that has caused this one, or unset
  std::uint64_t id = 0;
  std::string name;
  time_point started{};
  time_point ended{};
  rpc::span_attributes attributes;
  std::optional<std::string> error_message;  // set if the span failed
  std::uint64_t sequence = 0;                // numbered from 1, in the order in which spans end
};

/// Thread-safe. It must be owned by a `std::shared_ptr`, which the recording spans share.
class tracer : public std::enable_shared_from_this<tracer> {
 public:
  static constexpr std::size_t capacity = 4096;

  /// `seed` must be unique to this run of the node, because ids are derived from it. `sample_ratio` applies
  /// to the traces that this tracer starts. If `export_signal` is null, no span records.
  tracer(std::uint64_t seed, double sample_ratio, std::shared_ptr<runtime::batch_signal> export_signal)
      : seed_(seed), sample_ratio_(sample_ratio), export_signal_(std::move(export_signal)) {}

  /// Returns the signal that wakes the exporter, or null if the node does not export spans.
  const std::shared_ptr<runtime::batch_signal>& export_signal() const { return export_signal_; }
  bool is_recording(const rpc::trace_context& trace) const { return export_signal_ && trace.is_sampled(); }
  /// Starts a span at `parent`. If that is unset, starts the root span of a new trace. The span refers to the
  /// span `link.span`, if `link` is set.
  trace_span start_span(std::string_view name, const rpc::trace_position& parent,
                        const rpc::trace_context& link = {});
  static rpc::trace_position position_below(const trace_span& span) { return {span.origin_, span.id_}; }
  /// Returns a new id, which is never 0.
  std::uint64_t next_id();

  /// Adds a finished span. If the buffer is full, the oldest span is overwritten.
  /// REQUIRES: `export_signal()` is not null.
  void add(custom_span finished);
  /// Returns up to `limit` spans whose sequence number is greater than `sequence`, oldest first.
  std::vector<custom_span> since(std::uint64_t sequence, std::size_t limit) const;

 private:
  const std::uint64_t seed_;
  const double sample_ratio_;
  const std::shared_ptr<runtime::batch_signal> export_signal_;
  std::atomic<std::uint64_t> id_counter_{0};

  mutable std::mutex mutex_;  // guards the next two members
  ring_buffer<custom_span> finished_{capacity};
  std::uint64_t last_sequence_ = 0;
};

/// The destinations of the custom metrics and spans of a node. Copies refer to the same destinations.
struct node_telemetry {
  metrics::registry registry;
  std::shared_ptr<tracer> spans;
};

}  // namespace troupe
