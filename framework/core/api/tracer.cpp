#include "api/tracer.hpp"

#include <algorithm>
#include <exception>
#include <memory>
#include <utility>

#include <troupe/ids.hpp>
#include <troupe/trace_span.hpp>

#include "runtime/clock.hpp"

namespace troupe {

struct trace_span::recording {
  std::shared_ptr<tracer> destination;
  custom_span span;
  int exceptions_at_start = std::uncaught_exceptions();
};

trace_span tracer::start_span(std::string_view name, const rpc::trace_position& parent,
                              const rpc::trace_context& link) {
  const auto trace =
      parent.trace ? parent.trace : rpc::trace_context::start(next_id(), next_id(), sample_ratio_);
  // A root span needs an id even if it does not record, because 0 is invalid in a `traceparent` header.
  trace_span span(trace, parent.trace ? parent.parent_span : next_id());
  if (!is_recording(trace)) return span;
  span.start_recording(shared_from_this(), name, parent.parent_span);
  span.recording_->span.link = link;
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
  const std::lock_guard lock(mutex_);
  return finished_.since(sequence, limit);
}

trace_span::trace_span(const rpc::trace_context& origin, std::uint64_t id) : origin_(origin), id_(id) {}

trace_span::trace_span(trace_span&& other) noexcept = default;

trace_span& trace_span::operator=(trace_span&& other) noexcept {
  end();
  origin_ = other.origin_;
  id_ = other.id_;
  recording_ = std::move(other.recording_);
  return *this;
}

trace_span::~trace_span() {
  if (!recording_) return;
  if (std::uncaught_exceptions() > recording_->exceptions_at_start && !recording_->span.error_message)
    set_error("ended by an exception");
  end();
}

void trace_span::start_recording(std::shared_ptr<tracer> destination, std::string_view name,
                                 std::uint64_t parent) {
  id_ = destination->next_id();
  recording_ = std::make_unique<recording>();
  recording_->destination = std::move(destination);
  auto& span = recording_->span;
  span.trace = origin_;
  span.trace.span = parent;
  span.id = id_;
  span.name = name.substr(0, rpc::max_span_name_bytes);
  span.started = runtime::now();
}

trace_span trace_span::start_span(std::string_view name) const {
  trace_span child(origin_, id_);
  if (recording_) child.start_recording(recording_->destination, name, id_);
  return child;
}

void trace_span::set_attribute(std::string_view key, const rpc::attribute_value& value) {
  if (recording_) recording_->span.attributes.set(key, value);
}

void trace_span::set_error(std::string_view message) {
  if (recording_) recording_->span.error_message.emplace(message.substr(0, rpc::max_span_text_bytes));
}

void trace_span::end() {
  const auto finished = std::move(recording_);
  if (!finished) return;
  finished->span.ended = runtime::now();
  finished->destination->add(std::move(finished->span));
}

rpc::trace_context trace_span::trace() const {
  auto as_parent = origin_;
  as_parent.span = id_;
  return as_parent;
}

}  // namespace troupe
