// The members of `context` for custom metrics and spans.
#include <memory>
#include <string_view>

#include <troupe/context.hpp>

#include "api/handler_host.hpp"
#include "api/node_telemetry.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

const metrics::registry& context::metrics() const { return host_.telemetry().registry; }

trace_span context::start_span(std::string_view name) const {
  return host_.telemetry().spans->start_span(name, trace());
}

void context::set_span_attribute(std::string_view key, const rpc::attribute_value& value) {
  // Once a stream has started, the server span has ended, and the event loop may be reading its attributes.
  if (!request_ || request_->has_stream() || !host_.telemetry().spans->is_recording(trace())) return;
  auto& attributes = request_->span_attributes;
  if (!attributes) attributes = std::make_unique<rpc::span_attributes>();
  attributes->set(key, value);
}

}  // namespace troupe
