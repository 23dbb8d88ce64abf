#include "base/rpc/log_context.hpp"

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
  const auto next_word = [&name] {
    const auto word = name.substr(0, name.find(' '));
    name.remove_prefix(word.size() == name.size() ? name.size() : word.size() + 1);
    return word;
  };
  log_context parsed{next_word()};
  parsed.call = next_word();
  if (const auto trace = trace_context::parse(name)) parsed.trace = *trace;
  return parsed;
}

}  // namespace troupe::rpc
