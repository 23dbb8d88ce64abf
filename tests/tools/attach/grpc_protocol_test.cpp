// Tests what the frames of a server mean for a call, through the HTTP/2 client session.
#include "attach/core/grpc_protocol.hpp"

#include <array>
#include <memory>
#include <vector>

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
  /// Ends `stream` with `fields`, as nghttp2 encodes them. Sends the frames in pieces of `piece_bytes`.
  void respond_in_frames(std::size_t stream, const metadata_list& fields, std::size_t piece_bytes) {
    std::vector<nghttp2_nv> list;
    for (const auto& [name, value] : fields) list.push_back(http::to_field(name, value));
    std::string block(nghttp2_hd_deflate_bound(deflater.get(), list.data(), list.size()), '\0');
    block.resize(static_cast<std::size_t>(nghttp2_hd_deflate_hd(deflater.get(),
                                                                reinterpret_cast<std::uint8_t*>(block.data()),
                                                                block.size(), list.data(), list.size())));
    std::string frames;
    for (std::size_t start = 0; start < block.size(); start += 16384) {
      const auto payload = block.substr(start, 16384);
      const auto flags = (start == 0 ? NGHTTP2_FLAG_END_STREAM : 0) +
                         (start + payload.size() == block.size() ? NGHTTP2_FLAG_END_HEADERS : 0);
      frames += number(payload.size()).substr(1) +
                static_cast<char>(start == 0 ? NGHTTP2_HEADERS : NGHTTP2_CONTINUATION) +
                static_cast<char>(flags) + number(stream) + payload;
    }
    for (std::size_t start = 0; start < frames.size(); start += piece_bytes)
      session.receive(std::string_view(frames).substr(start, piece_bytes));
  }
  /// Checks that the second call gets its response, which uses HPACK's dynamic table.
  void check_second_call_succeeds() {
    respond_in_frames(3, {{":status", "200"}, {"x-id", "7"}, {"grpc-status", "0"}}, 5);
    (void)output();
    CHECK(result_of(second).status.code == code::ok);
    CHECK(second.headers.get("x-id") == "7");
    CHECK(session.is_usable());
  }
  void begin_response() { respond({{":status", "200"}, {"content-type", "application/grpc"}}, false); }

  std::shared_ptr<nghttp2_hd_deflater> deflater = [] {
    nghttp2_hd_deflater* created = nullptr;
    REQUIRE(nghttp2_hd_deflate_new(&created, 4096) == 0);
    return std::shared_ptr<nghttp2_hd_deflater>(created, nghttp2_hd_deflate_del);
  }();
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
  CHECK(result_for("200", "9").is_message_public);
  for (const auto* const status : {"2", "13", "15", "99"})
    CHECK_FALSE(result_for("200", status).is_message_public);
}

TEST_CASE("a status message of any size is cut, and does not harm other calls") {
  // nghttp2 uses Huffman coding only if that is shorter, which it is not for '~'.
  for (const char filler : {'a', '~'})
    for (const std::size_t size : {20'000u, 62'000u, 70'000u, 100'000u, 3'000'000u})
      for (const std::size_t piece_bytes : {7u, 1u << 20}) {
        scripted_server server;
        server.respond_in_frames(1,
                                 {{":status", "200"},
                                  {"x-id", "7"},
                                  {"grpc-message", "bad%20input" + std::string(size, filler)},
                                  {"grpc-status", "3"}},
                                 piece_bytes);
        const auto status = result_of(server.first).status;
        CHECK(status.code == code::invalid_argument);
        CHECK(status.message == "bad input" + std::string(4096 - 11, filler));
        server.check_second_call_succeeds();
      }
}

TEST_CASE_FIXTURE(scripted_server, "oversized metadata fails only its own call, which is not retried") {
  metadata_list fields{{":status", "200"}, {"grpc-status", "0"}};
  SUBCASE("a value") { fields.emplace_back("x-trace", std::string(200'000, 'a')); }
  SUBCASE("a name") { fields.emplace_back(std::string(200'000, 'a'), "1"); }
  SUBCASE("many fields") { fields.insert(fields.end(), 100, {"x-trace", std::string(10'000, 'a')}); }
  fields.emplace_back("x-id", "7");
  respond_in_frames(1, fields, 1000);
  CHECK(result_of(first).status.code == code::resource_exhausted);
  CHECK(result_of(first).outcome == outcome::responded);
  check_second_call_succeeds();
}

TEST_CASE("a timeout has at most eight digits, and is never rounded up") {
  CHECK(format_timeout(1999ns) == "1u");
  CHECK(format_timeout(100s + 999us) == "100000m");
  CHECK(format_timeout(48h) == "172800S");
}

}  // namespace troupe::attach::test::protocol
