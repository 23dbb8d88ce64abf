// The codec for the load report in the header of replies and load responses.
#pragma once

#include "base/rpc/load_report.hpp"
#include "wire/message.hpp"

namespace troupe::wire {

/// Durations are written in microseconds and saturate at 2^32 - 1. The age of the report itself is not
/// transmitted. The load metrics are the text of the message.
void write_load(reply_header& header, const rpc::load_report& report);
rpc::load_report read_load(const reply_header& header, std::string_view metrics);

}  // namespace troupe::wire
