#include "rpc/log_context.hpp"

namespace troupe::rpc {

std::string log_context::shown() const {
  std::string name(node);
  if (!call.empty()) name.append(" ").append(call);
  return name;
}

std::string log_context::text() const { return trace ? shown() + " " + trace.traceparent() : shown(); }

log_context log_context::parse(std::string_view name) {
  const auto next = [&name] {
    const auto word = name.substr(0, name.find(' '));
    name.remove_prefix(word.size() == name.size() ? name.size() : word.size() + 1);
    return word;
  };
  log_context said{next()};
  said.call = next();
  if (const auto trace = trace_context::parse(name)) said.trace = *trace;
  return said;
}

}  // namespace troupe::rpc
