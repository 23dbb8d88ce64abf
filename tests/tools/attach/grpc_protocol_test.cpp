// Tests what the frames of a server mean for a call, through the HTTP/2 client session.
#include "attach/core/grpc_protocol.hpp"

#include <array>

#include <doctest/doctest.h>

namespace troupe::attach::test::protocol {

using namespace std::string_literals;
using outcome = rpc::attempt_outcome;

std::string number(std::size_t value) {
  return {0, static_cast<char>(value >> 16), static_cast<char>(value >> 8), static_cast<char>(value)};
}

/// A server that allows two streams, which are both open.
struct scripted_server {
  scripted_server() {
    (void)output();
    send(NGHTTP2_SETTINGS, 0, 0, "\0\3"s + number(2));
    send(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, "");
    for (auto* const stream : {&first, &second}) {
      stream->write("request", true);
      start(*stream);
    }
    (void)output();
  }
  void start(http::client_stream& stream) {
    REQUIRE(session.has_room());
    REQUIRE(session.start(stream, std::array{http::to_field(":method", "POST")}));
  }
  std::string output() {
    std::string bytes;
    session.produce(bytes, 1u << 20);
    return bytes;
  }
  void send(char type, char flags, std::size_t stream, const std::string& payload) {
    session.receive(number(payload.size()).substr(1) + type + flags + number(stream) + payload);
  }
  void respond(const metadata_list& fields, bool is_last = true) {
    std::string block;
    for (const auto& [name, value] : fields)
      block += "\0"s + static_cast<char>(name.size()) + name + static_cast<char>(value.size()) + value;
    send(NGHTTP2_HEADERS, static_cast<char>(NGHTTP2_FLAG_END_HEADERS + (is_last ? 1 : 0)), 1, block);
  }
  void begin_response() { respond({{":status", "200"}, {"content-type", "application/grpc"}}, false); }

  http::http2_client_session session{[] {}};
  http::client_stream first{[] {}}, second{[] {}};
};

TEST_CASE_FIXTURE(scripted_server, "only the protocol's signals show that a call was not executed") {
  CHECK_FALSE(session.has_room());
  SUBCASE("GOAWAY") { send(NGHTTP2_GOAWAY, 0, 0, number(1) + number(0)); }
  SUBCASE("REFUSED_STREAM, and then never sent") {
    send(NGHTTP2_RST_STREAM, 0, 3, number(NGHTTP2_REFUSED_STREAM));
    start(second);
    CHECK(output().ends_with("request"));
    send(NGHTTP2_RST_STREAM, 0, 5, number(NGHTTP2_REFUSED_STREAM));
    start(second);
  }
  CHECK(first.is_open());
  session.close("closed");
  CHECK(result_of(first).outcome == outcome::lost);
  CHECK_FALSE(first.can_start());
  CHECK(result_of(second).outcome == outcome::rejected);
  CHECK(second.can_start());
}

TEST_CASE_FIXTURE(scripted_server, "a call with a response was executed, whatever the server says later") {
  begin_response();
  send(NGHTTP2_RST_STREAM, 0, 1, number(NGHTTP2_REFUSED_STREAM));
  CHECK(result_of(first).outcome == outcome::lost);
  send(NGHTTP2_RST_STREAM, 0, 3, number(NGHTTP2_ENHANCE_YOUR_CALM));
  CHECK(result_of(second).status.code == code::resource_exhausted);
}

TEST_CASE_FIXTURE(scripted_server, "the server may send only what the reader has allowed") {
  const std::string window(http::client_stream::initial_window_bytes, 'x');
  begin_response();
  send(NGHTTP2_DATA, 0, 1, window);
  CHECK(output() == "");
  first.allow_input(2 * window.size(), 0);
  CHECK(output().ends_with(number(window.size())));
  for (int i = 0; i < 2; ++i) send(NGHTTP2_DATA, 0, 1, window);
  (void)output();
  CHECK_FALSE(first.is_open());
}

TEST_CASE("statuses are mapped as gRPC specifies, and the text of an exception is private") {
  const auto result_for = [](const char* http_status, const char* grpc_status) {
    scripted_server server;
    server.respond(
        {{":status", http_status}, {"grpc-status", grpc_status}, {"grpc-message", "connection 100%25 "}});
    return result_of(server.first);
  };
  CHECK(result_for("503", "").status.code == code::unavailable);
  CHECK(result_for("200", "").status.code == code::unknown);
  CHECK(result_for("200", "0x").status.code == code::unknown);
  CHECK(result_for("200", "14").status.message == "connection 100% ");
  CHECK(result_for("200", "13").is_message_public);
  for (const auto* const status : {"2", "99"}) CHECK_FALSE(result_for("200", status).is_message_public);
}

TEST_CASE("a timeout has at most eight digits, and is never rounded up") {
  CHECK(format_timeout(1999ns) == "1u");
  CHECK(format_timeout(100s + 999us) == "100000m");
  CHECK(format_timeout(48h) == "172800S");
}

}  // namespace troupe::attach::test::protocol
