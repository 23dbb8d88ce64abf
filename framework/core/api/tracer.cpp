#include "api/tracer.hpp"

#include <algorithm>
#include <utility>

#include <troupe/ids.hpp>

namespace troupe {

trace_span tracer::start_span(std::string_view name, const rpc::trace_context& request) {
  const auto trace = request ? request : rpc::trace_context::start(next_id(), next_id(), sample_ratio_);
  const auto parent = request ? rpc::server_span_of(request.span) : 0;
  // A root span needs an id even if it does not record, because 0 is invalid in a `traceparent` header.
  trace_span span(trace, request ? parent : next_id());
  if (is_recording(trace)) span.start_recording(shared_from_this(), name, parent);
  return span;
}

std::uint64_t tracer::next_id() {
  return std::max<std::uint64_t>(mix(seed_ + id_counter_.fetch_add(1, std::memory_order_relaxed)), 1);
}

void tracer::add(custom_span finished) {
  const std::lock_guard lock(mutex_);
  finished.sequence = ++last_sequence_;
  finished_.add() = std::move(finished);
  export_signal_->count_entry();
}

std::vector<custom_span> tracer::since(std::uint64_t sequence, std::size_t limit) const {
  std::vector<custom_span> found;
  const std::lock_guard lock(mutex_);
  finished_.for_each([&](const custom_span& span) {
    if (span.sequence > sequence && found.size() < limit) found.push_back(span);
  });
  return found;
}

}  // namespace troupe
