// Fuzzes the HTTP/1.1 and HTTP/2 sessions, paths, queries and gzip.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "components/http/session_driver.hpp"
#include "expect.hpp"
#include "http/codec/gzip.hpp"
#include "http/codec/uri.hpp"

namespace {

using namespace troupe;
using fuzz::expect;

void check_requests(const http::test_application& application) {
  constexpr std::string_view line_breaks("\r\n\0", 3);
  for (const auto& request : application.requests) {
    expect(request.target.starts_with('/') || request.target == "*", "the target is a path");
    expect(!request.authority.empty() || request.version == http::version::http_1_0,
           "the request has a host");
    expect(request.headers.count("content-length") + request.headers.count("transfer-encoding") <= 1,
           "at most one header frames the body");
    for (const auto& [name, value] : request.headers)
      expect((name + value).find_first_of(line_breaks) == std::string::npos, "a header has no line break");
  }
}

/// The bits of `options` select the events that accompany the input.
void run_session(http::session_driver::factory make_session, std::string_view input, std::size_t piece_size,
                 std::uint8_t options) {
  http::session_driver driver(make_session, {.max_header_bytes = 1024, .max_concurrent_streams = 4});
  driver.max_unread_bytes = (options & 1) != 0 ? 50 : 20'000;
  for (std::size_t at = 0; at < input.size(); at += piece_size) {
    // Copy the piece, so that AddressSanitizer notices a read past its end.
    driver.send(std::string(input.substr(at, piece_size)));
    if ((options & 2) != 0) driver.read();
    if ((options & 4) != 0) driver.advance(4s);
    if ((options & 8) != 0 && at >= input.size() / 2) driver.served->drain();
  }
  if ((options & 16) != 0) driver.advance(1h);
  driver.served->end_input();
  while (!driver.read().empty() || driver.served->has_output()) continue;
  expect(driver.served->is_finished(), "a session finishes after the end of its input");
  expect(driver.application.active.empty(), "no handler remains after the end of the input");
  check_requests(driver.application);
}

void check_target(std::string_view target) {
  (void)http::parse_query(target);
  const auto path = http::normalize_path(target);
  if (!path) return;
  const auto again = http::normalize_path(*path);
  expect(again && *again == *path, "a normalized path is its own normal form");
  expect((*path + "/").find("/../") == std::string::npos, "a normalized path has no dot segment");
}

void check_gzip(std::string_view input) {
  constexpr std::size_t max_bytes = 100'000;
  (void)http::accepts_gzip(input);
  const auto decompressed = http::gunzip(input, max_bytes);
  expect(!decompressed || decompressed->size() <= max_bytes, "gunzip keeps to its limit");
  const auto restored = http::gunzip(http::gzip(input), input.size());
  expect(restored && *restored == input, "gunzip restores what gzip compressed");
}

}  // namespace

// The first input byte selects the code under test. For a session, the second selects how many bytes each
// read returns, and the third selects further events.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 3) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data) + 3, size - 3);
  const std::size_t piece_size = data[1] == 0 ? size : data[1];
  switch (data[0] % 4) {
    case 0:
      run_session(http::make_http1_session, input, piece_size, data[2]);
      break;
    case 1:
      run_session(http::make_http2_session, input, piece_size, data[2]);
      break;
    case 2:
      check_target(input);
      break;
    default:
      check_gzip(input);
  }
  return 0;
}
