// One HTTP/2 stream. It assembles the request from the headers that nghttp2 has decoded, and turns the
// handler's response into frames for nghttp2 to send.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <nghttp2/nghttp2.h>

#include <troupe/time.hpp>

#include "http/codec/buffered_exchange.hpp"
#include "http/codec/nghttp2_helpers.hpp"

namespace troupe::http {

class http2_stream : public buffered_exchange {
 public:
  http2_stream(session_handler& application, nghttp2_session& protocol, std::int32_t stream_id,
               duration write_timeout);

  std::int32_t id() const { return id_; }

  void add_header(std::string_view name, std::string_view value);
  /// Completes the request's head, and accepts or rejects the request.
  void end_headers(bool has_body);
  void end_request();
  /// Frees the headers of a request that no handler will see.
  void discard_headers();

  std::size_t max_response_header_bytes() const final {
    return nghttp2_session_get_remote_settings(&protocol_, NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE);
  }
  void widen_window(std::size_t size) final;
  void allow_stalls(bool is_allowed) final;
  void evict() final;

  /// Queues the frames that have become due: window updates and the next parts of the response.
  void queue_frames(time_point now);
  /// Must be called after nghttp2 has sent a HEADERS or DATA frame of this stream.
  void on_frame_sent(const nghttp2_frame_hd& frame, time_point now);
  /// Destroys the handler, and queues RST_STREAM.
  void reset(std::uint32_t error_code, end_reason reason);
  /// Like `end`, but also frees the buffers. A stream whose response has been sent counts as completed.
  void cancel(end_reason reason) {
    end(is_response_sent_ ? end_reason::completed : reason);
    discard_buffers();
  }

  /// Returns the time at which `expire` must be called, unless the stream has closed by then.
  time_point deadline() const { return allows_stalls_ && stage_ != stage::done ? never : deadline_; }
  /// Resets a stream whose client does not accept the response, or keeps sending after its end.
  void expire() { reset(stage_ == stage::done ? NGHTTP2_NO_ERROR : NGHTTP2_CANCEL, end_reason::slow_client); }
  /// Returns true if the whole response has been sent.
  bool is_response_sent() const { return is_response_sent_; }
  /// Returns true if a part of the response has not been sent, and is not merely waiting in nghttp2's queue.
  bool has_unsent_response() const;

 protected:
  ~http2_stream() = default;

 private:
  /// `sending` means that nghttp2 is pulling the body through `describe_data_frame`. `done` means that the
  /// last frame has been queued.
  enum class stage : std::uint8_t { head, body, sending, done };

  void queue_head();
  void queue_body(time_point now);
  void queue_headers(const std::vector<nghttp2_nv>& fields, bool ends_stream);
  bool ends_without_trailers() const { return ending() == response_end::finished && trailers().empty(); }
  static ssize_t describe_data_frame(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t max_bytes,
                                     std::uint32_t* flags, nghttp2_data_source* source, void*);

  nghttp2_session& protocol_;
  std::int32_t id_;
  duration write_timeout_;
  stage stage_ = stage::head;
  bool is_response_sent_ = false;
  bool allows_stalls_ = false;
  time_point deadline_ = never;
  std::string cookies_;  // the joined Cookie headers, until `end_headers`
};

}  // namespace troupe::http
