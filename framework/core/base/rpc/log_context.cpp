#include "base/rpc/log_context.hpp"

#include "base/strings.hpp"

namespace troupe::rpc {

std::string log_context::display_name() const {
  std::string name(node);
  if (!call.empty()) name.append(" ").append(call);
  return name;
}

std::string log_context::logger_name() const {
  return trace ? display_name() + " " + trace.traceparent() : display_name();
}

log_context log_context::parse(std::string_view name) {
  log_context parsed{strings::take_until(name, ' ')};
  parsed.call = strings::take_until(name, ' ');
  if (const auto trace = trace_context::parse(name)) parsed.trace = *trace;
  return parsed;
}

}  // namespace troupe::rpc
