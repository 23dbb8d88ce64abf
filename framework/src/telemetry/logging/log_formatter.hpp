// How a line of the log looks, by the option log_format. Lines may have texts in them that came from
// elsewhere: none passes for a line of its own, or reaches a terminal as an order.
#pragma once

#include <cstddef>
#include <memory>

#include <spdlog/formatter.h>

#include <troupe/config/options.hpp>

namespace troupe {

/// Bytes of a line, at most: so much a pipe takes without waiting, once it can be written to (PIPE_BUF).
inline constexpr std::size_t log_line_bytes_max = 4096;

std::unique_ptr<spdlog::formatter> formatter_of(log_format how);

}  // namespace troupe
