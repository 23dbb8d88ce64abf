// The stored form of the trace that a reminder or a durable message continues.
#pragma once

#include <troupe/trace_context.hpp>

#include "virtual_actors/records/stored_row.hpp"

namespace troupe::virtual_actors {

inline rpc::trace_position read_trace(stored::TracePosition::Reader source) {
  return {{source.getTraceHigh(), source.getTraceLow(), source.getAttemptSpan(), source.getFlags()},
          source.getParentSpan()};
}

inline void write_trace(stored::TracePosition::Builder target, const rpc::trace_position& position) {
  target.setTraceHigh(position.trace.high);
  target.setTraceLow(position.trace.low);
  target.setFlags(position.trace.flags);
  target.setAttemptSpan(position.trace.span);
  target.setParentSpan(position.parent_span);
}

}  // namespace troupe::virtual_actors
