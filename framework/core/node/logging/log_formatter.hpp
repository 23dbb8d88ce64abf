// The text and JSON log formats, selected by the option `log_format`.
//
// Messages can contain untrusted strings. Both formats prevent log injection: a message cannot forge a log
// line or send control sequences to a terminal.
#pragma once

#include <cstddef>
#include <memory>

#include <spdlog/formatter.h>

#include <troupe/options/node_options.hpp>

namespace troupe {

/// The maximum size of a log line. It equals `PIPE_BUF`, so writing one line to a writable pipe never blocks.
inline constexpr std::size_t max_log_line_bytes = 4096;

std::unique_ptr<spdlog::formatter> make_log_formatter(log_format format);

}  // namespace troupe
