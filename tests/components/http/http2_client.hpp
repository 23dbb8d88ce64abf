// A minimal HTTP/2 client that works with raw frames, so that tests can also misbehave.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>
#include <nghttp2/nghttp2.h>

#include "components/http/session_driver.hpp"

namespace troupe::http::frames {

using fields = std::vector<header>;

inline std::string number(std::size_t value, int bytes = 4) {
  std::string encoded;
  while (bytes-- > 0) encoded += static_cast<char>(value >> (8 * bytes));
  return encoded;
}

inline std::uint32_t read_number(std::string_view encoded) {
  std::uint32_t value = 0;
  for (const char byte : encoded) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

inline std::string raw(unsigned type, unsigned flags, unsigned stream, const std::string& payload = "") {
  return number(payload.size(), 3) + number(type, 1) + number(flags, 1) + number(stream) + payload;
}

/// Encodes a string for HPACK, without Huffman coding (RFC 7541, section 5.2).
inline std::string literal(const std::string& text) {
  if (text.size() < 127) return number(text.size(), 1) + text;
  std::string encoded = "\x7f";
  auto rest = text.size() - 127;
  for (; rest >= 128; rest /= 128) encoded += number(rest % 128 + 128, 1);
  return encoded + number(rest, 1) + text;
}

inline std::string header_block(const fields& entries) {
  std::string block;
  for (const auto& [name, value] : entries) block += '\0' + literal(name) + literal(value);
  return block;
}

inline std::string request_block(const std::string& target, const std::string& method = "POST") {
  return header_block({{":method", method}, {":scheme", "http"}, {":authority", "shop"}, {":path", target}});
}

inline std::string headers(unsigned stream, const std::string& block, bool ends_stream) {
  return raw(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | (ends_stream ? NGHTTP2_FLAG_END_STREAM : 0), stream,
             block);
}
inline std::string get(unsigned stream, const std::string& target, const fields& extra = {}) {
  return headers(stream, request_block(target, "GET") + header_block(extra), true);
}
/// Starts a request whose body follows.
inline std::string post(unsigned stream, const std::string& target, const fields& extra = {}) {
  return headers(stream, request_block(target) + header_block(extra), false);
}
inline std::string data(unsigned stream, const std::string& payload, bool ends_stream = false) {
  return raw(NGHTTP2_DATA, ends_stream ? NGHTTP2_FLAG_END_STREAM : 0, stream, payload);
}
inline std::string cancel(unsigned stream) {
  return raw(NGHTTP2_RST_STREAM, 0, stream, number(NGHTTP2_CANCEL));
}
inline std::string window_update(unsigned stream, std::size_t bytes) {
  return raw(NGHTTP2_WINDOW_UPDATE, 0, stream, number(bytes));
}
inline std::string ping(unsigned flags = 0) { return raw(NGHTTP2_PING, flags, 0, std::string(8, '\0')); }
/// The client's preface, and a connection window that does not run out.
inline std::string preface() {
  return NGHTTP2_CLIENT_MAGIC + raw(NGHTTP2_SETTINGS, 0, 0) + window_update(0, 1u << 30);
}

/// Decodes the frames of a server.
class reader {
 public:
  struct stream_record {
    std::string events;                                   // such as "HEADERS DATA END "
    std::map<std::string, std::string> received_headers;  // including trailers
    std::string body;
    std::optional<std::uint32_t> reset_code;
    std::size_t granted_bytes = 0;  // the sum of the window updates
  };
  struct goaway {
    std::uint32_t last_stream, error_code;
  };

  reader() {
    nghttp2_hd_inflater* created = nullptr;
    REQUIRE(nghttp2_hd_inflate_new(&created) == 0);
    inflater_.reset(created);
  }

  void parse(std::string_view bytes) {
    pending_ += bytes;
    std::string_view rest = pending_;
    while (rest.size() >= 9 && rest.size() >= 9 + read_number(rest.substr(0, 3))) {
      const auto payload = rest.substr(9, read_number(rest.substr(0, 3)));
      record(rest[3], rest[4], streams[read_number(rest.substr(5, 4))], payload);
      rest.remove_prefix(9 + payload.size());
    }
    pending_ = std::string(rest);
  }

  std::map<std::uint32_t, stream_record> streams;  // 0 is the connection
  std::vector<goaway> goaways;

 private:
  void record(char type, char flags, stream_record& stream, std::string_view payload) {
    if (type == NGHTTP2_HEADERS) stream.events += "HEADERS ", inflate(payload, stream);
    if (type == NGHTTP2_DATA) stream.events += "DATA ", stream.body += payload;
    if (type <= NGHTTP2_HEADERS && (flags & NGHTTP2_FLAG_END_STREAM) != 0) stream.events += "END ";
    if (type == NGHTTP2_RST_STREAM) stream.reset_code = read_number(payload);
    if (type == NGHTTP2_WINDOW_UPDATE) stream.granted_bytes += read_number(payload);
    if (type == NGHTTP2_PING && flags == 0) stream.events += "PING ";
    if (type != NGHTTP2_GOAWAY) return;
    stream.events += "GOAWAY ";
    goaways.push_back({read_number(payload.substr(0, 4)), read_number(payload.substr(4, 4))});
  }

  void inflate(std::string_view block, stream_record& stream) {
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field{};
      const auto* const input = reinterpret_cast<const std::uint8_t*>(block.data());
      const auto used = nghttp2_hd_inflate_hd2(inflater_.get(), &field, &flags, input, block.size(), 1);
      if (used < 0) FAIL("the server sent an invalid header block");
      block.remove_prefix(used);
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0)
        stream.received_headers[{field.name, field.name + field.namelen}] = {field.value,
                                                                             field.value + field.valuelen};
    }
    nghttp2_hd_inflate_end_headers(inflater_.get());
  }

  std::string pending_;
  std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater_{nullptr,
                                                                                 nghttp2_hd_inflate_del};
};

}  // namespace troupe::http::frames

namespace troupe::http {

/// An HTTP/2 session that has received the client's preface.
struct http2_driver : session_driver {
  explicit http2_driver(const limits& session_limits = {}, bool is_draining = false)
      : session_driver(make_http2_session, session_limits, is_draining) {
    send(frames::preface());
  }
  /// Returns what the client has received on a stream so far.
  frames::reader::stream_record& stream(std::uint32_t id) {
    client.parse(read());
    return client.streams[id];
  }
  /// Returns the error code of the GOAWAY with which the session has ended, if it has.
  std::optional<std::uint32_t> close_code() {
    client.parse(read());
    if (!served->is_finished() || client.goaways.empty()) return std::nullopt;
    return client.goaways.back().error_code;
  }

  frames::reader client;
};

}  // namespace troupe::http
