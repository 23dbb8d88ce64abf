// Escapes control characters in untrusted strings, such as error messages from other nodes, before they are
// written to a log or a terminal.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// Replaces each control character with an escape sequence such as `\x1b`. Newlines, tabs and all other UTF-8
/// are left unchanged.
std::string escape_control_characters(std::string_view text);

/// Like `escape_control_characters`, but for text that is already JSON, whose strings may contain unescaped
/// DEL and C1 control characters. Writes escapes such as `\u009b`, so that the result is still valid JSON.
std::string escape_json_control_characters(std::string_view text);

/// Like `escape_control_characters`, but also indents every line after the first, so that the string cannot
/// forge a separate log entry.
std::string escape_log_entry(std::string_view text);

/// Returns an error message in the form in which call records and spans keep it: on one line, with control
/// characters escaped, and cut off with "..." after 512 bytes of `text`.
std::string summarize_message(std::string_view text);

/// Encodes `text` for a header, as gRPC does for a status message: "%" and all bytes other than printable
/// ASCII become "%XX".
std::string percent_encode(std::string_view text);
/// Returns nullopt if a "%" is not followed by two hexadecimal digits.
std::optional<std::string> percent_decode(std::string_view text);

}  // namespace troupe
