#include "grpc_protocol.hpp"

#include <algorithm>

#include "base/escape.hpp"
#include "base/rpc/metadata.hpp"
#include "base/strings.hpp"
#include "gateway/http/base64.hpp"

namespace troupe::attach {

namespace {

code code_of_http_status(unsigned status) {
  if (status == 400) return code::internal;
  if (status == 401) return code::unauthenticated;
  if (status == 403) return code::permission_denied;
  if (status == 404) return code::unimplemented;
  return status == 429 || (status >= 502 && status <= 504) ? code::unavailable : code::unknown;
}

code code_of_reset(std::uint32_t reset_code) {
  if (reset_code == NGHTTP2_REFUSED_STREAM) return code::unavailable;
  if (reset_code == NGHTTP2_CANCEL) return code::cancelled;
  if (reset_code == NGHTTP2_ENHANCE_YOUR_CALM) return code::resource_exhausted;
  return reset_code == NGHTTP2_INADEQUATE_SECURITY ? code::permission_denied : code::internal;
}

/// Leaves a malformed message as it is, as the specification demands.
std::string decode_status_message(std::string_view text) {
  return percent_decode(text).value_or(std::string(text));
}

}  // namespace

std::string format_timeout(duration timeout) {
  constexpr duration::rep max_value = 99'999'999;
  if (timeout / 1us <= max_value) return std::to_string(std::max<duration::rep>(timeout / 1us, 1)) + 'u';
  if (timeout / 1ms <= max_value) return std::to_string(timeout / 1ms) + 'm';
  return std::to_string(std::min<duration::rep>(timeout / 1s, max_value)) + 'S';
}

bool is_grpc_response(const http::client_stream& stream) {
  return stream.status == 200 && stream.headers.get("content-type").starts_with("application/grpc");
}

const http::header_list& trailers_of(const http::client_stream& stream) {
  return stream.trailers.empty() && stream.headers.count("grpc-status") > 0 ? stream.headers
                                                                            : stream.trailers;
}

metadata_list metadata_of(const http::header_list& fields) {
  metadata_list entries;
  for (const auto& [name, value] : fields) {
    const std::string_view key = name;
    const bool is_protocol = key.starts_with("grpc-")
                                 ? key != status_details_trailer && key != "grpc-retry-pushback-ms"
                                 : key == "content-type" || key == "content-length" || key == "trailer";
    // A server may echo the "troupe-*" entries that it has received.
    if (is_protocol || key.starts_with(':') || key.starts_with("troupe-")) continue;
    if (!rpc::is_binary_key(key)) {
      entries.emplace_back(name, value);
      continue;
    }
    // Commas may join several values, and each makes another copy of the key.
    std::string_view rest = value;
    do {
      const std::string text(strings::trim(strings::take_until(rest, ',')));
      entries.emplace_back(name, gateway::decode_base64(text).value_or(text));
    } while (!rest.empty() && entries.size() * key.size() <= rpc::max_response_metadata_bytes);
  }
  return entries;
}

call_result result_of(const http::client_stream& stream) {
  using state = http::client_stream::state;
  using outcome = rpc::attempt_outcome;
  const auto& trailers = trailers_of(stream);
  const auto text = trailers.get("grpc-status");
  const auto ending = stream.current_state();
  if (ending == state::unprocessed)
    return {{code::unavailable, "the gRPC server has not accepted the call: " + stream.reason},
            outcome::rejected};
  if (ending == state::oversized)
    return {{code::resource_exhausted, stream.reason + "; make the gRPC server send less metadata"}};
  if (text.empty() && stream.status != 0 && !is_grpc_response(stream))
    return {{code_of_http_status(stream.status),
             "the server's response is not gRPC: it has the HTTP status " + std::to_string(stream.status) +
                 " and the content type '" + std::string(stream.headers.get("content-type")) + "'"}};
  if (ending != state::complete)
    return {{ending == state::reset && !stream.followed_goaway ? code_of_reset(stream.reset_code)
                                                               : code::unavailable,
             "the call to the gRPC server was interrupted: " + stream.reason},
            outcome::lost};
  const auto number = strings::parse_number<std::uint16_t>(text);
  if (!number) return {{code::unknown, "the gRPC server has ended the call without a valid grpc-status"}};
  const auto status = code_from_wire(*number);
  if (status == code::ok) return {.is_from_server = true};
  // gRPC's C core cancels the calls that no handler has taken yet when it shuts down.
  if (status == code::cancelled && stream.followed_goaway && &trailers == &stream.headers)
    return {{code::unavailable, "the gRPC server has cancelled the call while closing the connection"},
            outcome::lost};
  // gRPC libraries report an unhandled exception as UNKNOWN, with its text, and much middleware does so as
  // INTERNAL or DATA_LOSS. Neither adds details.
  const bool may_be_exception =
      (status == code::unknown || status == code::internal || status == code::data_loss) &&
      trailers.count(status_details_trailer) == 0;
  return {.status = {status, decode_status_message(trailers.get("grpc-message"))},
          .is_from_server = true,
          .is_message_public = !may_be_exception};
}

}  // namespace troupe::attach
