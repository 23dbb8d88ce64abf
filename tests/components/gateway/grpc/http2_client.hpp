// A blocking HTTP/2 client for tests, over cleartext with prior knowledge.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <nghttp2/nghttp2.h>

#include "support/raw_http.hpp"

namespace raw_http {

/// Encodes a length-delimited protobuf field.
inline std::string field(int number, const std::string& value) {
  std::string bytes(1, static_cast<char>(number << 3 | 2));
  auto size = value.size();
  for (; size >= 128; size >>= 7) bytes += static_cast<char>(size | 128);
  return bytes + static_cast<char>(size) + value;
}

/// Adds the length prefix of gRPC.
inline std::string frame(const std::string& message, char flags = 0) {
  std::string bytes(1, flags);
  for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(message.size() >> shift);
  return bytes + message;
}

class http2_client {
 public:
  using header_map = std::map<std::string, std::string>;
  struct stream {
    std::int32_t id = 0;
    std::string unsent;
    bool is_request_complete = false;
    header_map headers;  // includes the trailers
    std::string body;
    bool is_closed = false;
  };

  /// With a `window` of 0, the server cannot send any response body. For `source`, see `connection`.
  explicit http2_client(const troupe::endpoint& server, std::uint32_t window = 1 << 24,
                        const std::string& source = "")
      : socket_(server, source) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, [](nghttp2_session*,
                                                                   const nghttp2_frame* frame,
                                                                   const std::uint8_t* name,
                                                                   std::size_t name_size,
                                                                   const std::uint8_t* value,
                                                                   std::size_t value_size, std::uint8_t,
                                                                   void* self) {
      stream_of(self, frame->hd.stream_id).headers[{name, name + name_size}] = {value, value + value_size};
      return 0;
    });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* data,
                      std::size_t size, void* self) {
          stream_of(self, id).body.append(data, data + size);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t, void* self) {
          stream_of(self, id).is_closed = true;
          return 0;
        });
    nghttp2_session_client_new(&session_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry setting{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &setting, 1);
  }
  http2_client(const http2_client&) = delete;
  ~http2_client() { nghttp2_session_del(session_); }

  /// Starts a POST. It is a gRPC call unless `headers` has a content type or a method.
  stream& start(const std::string& path, header_map headers = {}) {
    if (headers.contains(":method")) headers.insert({"content-type", "application/json"});
    headers.insert({{":method", "POST"},
                    {":scheme", "http"},
                    {":authority", "localhost"},
                    {":path", path},
                    {"content-type", "application/grpc"},
                    {"te", "trailers"}});
    std::vector<nghttp2_nv> fields;
    const auto bytes_of = [](const std::string& text) {
      return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
    };
    for (const auto& [name, value] : headers)
      fields.push_back({bytes_of(name), bytes_of(value), name.size(), value.size(), 0});
    const nghttp2_data_provider provider{{}, &provide_body};
    const auto id =
        nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &provider, nullptr);
    streams_[id].id = id;
    flush();
    return streams_[id];
  }
  void send(stream& target, const std::string& bytes, bool is_last = false) {
    target.unsent += bytes;
    target.is_request_complete = is_last;
    nghttp2_session_resume_data(session_, target.id);
    flush();
  }
  void cancel(const stream& target) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, target.id, NGHTTP2_CANCEL);
    flush();
  }
  /// Returns false if the connection closes or a read times out first.
  template <class Condition>
  bool run_until(Condition condition) {
    while (flush(), !condition()) {
      const auto input = socket_.take_some();
      if (input.empty() ||
          nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(input.data()),
                                   input.size()) < 0)
        return false;
    }
    return true;
  }
  /// Returns how many bytes the server's flow control lets the client send.
  std::int32_t send_window(const stream& target) const {
    return nghttp2_session_get_stream_remote_window_size(session_, target.id);
  }
  stream& wait(stream& target) {
    run_until([&] { return target.is_closed; });
    return target;
  }
  stream& call(const std::string& path, const std::string& body, const header_map& headers = {}) {
    auto& started = start(path, headers);
    send(started, body, true);
    return wait(started);
  }

 private:
  static stream& stream_of(void* self, std::int32_t id) {
    return static_cast<http2_client*>(self)->streams_[id];
  }
  static ssize_t provide_body(nghttp2_session*, std::int32_t id, std::uint8_t* buffer, std::size_t capacity,
                              std::uint32_t* flags, nghttp2_data_source*, void* self) {
    auto& source = stream_of(self, id);
    if (source.unsent.empty() && !source.is_request_complete) return NGHTTP2_ERR_DEFERRED;
    const auto size = source.unsent.copy(reinterpret_cast<char*>(buffer), capacity);
    if (source.unsent.erase(0, size).empty() && source.is_request_complete) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }
  void flush() {
    const std::uint8_t* output = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &output)) > 0;)
      socket_.send({reinterpret_cast<const char*>(output), static_cast<std::size_t>(size)});
  }

  connection socket_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, stream> streams_;
};

}  // namespace raw_http
