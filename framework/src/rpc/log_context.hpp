// Whom a line of a log is from. It is said in the name of the line's logger, which every sink gets: the node,
// and behind it, where a handler writes, the call that it answers and that call's place in its trace.
#pragma once

#include <string>
#include <string_view>

#include <troupe/rpc/trace_context.hpp>

namespace troupe::rpc {

struct log_context {
  std::string_view node;
  std::string_view call{};  // as `call_name` has it; empty: of no call
  trace_context trace{};    // with the span of the attempt that the handler answers

  /// "cart-1 0f3c91d2a7b4e865-1000001 00-4bf9...-01".
  std::string text() const;
  /// What `text` said; it refers to `name`.
  static log_context parse(std::string_view name);
  /// Without the trace: what people read.
  std::string shown() const;
};

}  // namespace troupe::rpc
