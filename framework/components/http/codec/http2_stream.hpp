// One HTTP/2 stream. It assembles the request from the headers that nghttp2 has decoded, and turns the
// handler's response into frames for nghttp2 to send.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <nghttp2/nghttp2.h>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "http/codec/buffered_exchange.hpp"

namespace troupe::http {

/// Checks the result of an nghttp2 function that queues a frame. Such a function fails if memory has run out,
/// or if the frame has become unnecessary, which is harmless.
inline void check_queued(int status) { TROUPE_INVARIANT(status != NGHTTP2_ERR_NOMEM); }

class http2_stream : public buffered_exchange {
 public:
  http2_stream(nghttp2_session& protocol, std::int32_t stream_id, duration write_timeout);

  std::int32_t id() const { return id_; }

  void add_header(std::string_view name, std::string_view value);
  /// Completes the request's head, and accepts or rejects the request.
  void end_headers(bool has_body, session_handler& application);
  void end_request();
  /// Frees the headers of a request that no handler will see.
  void discard_headers();

  void widen_window(std::size_t size) final;
  void allow_stalls(bool is_allowed) final;

  /// Queues the frames that have become due: window updates and the next parts of the response.
  void queue_frames(time_point now);
  /// Must be called after nghttp2 has sent a HEADERS or DATA frame of this stream.
  void on_frame_sent(const nghttp2_frame_hd& frame, time_point now);
  /// Destroys the handler, and queues RST_STREAM.
  void reset(std::uint32_t error_code);

  /// Returns the time at which `expire` must be called, unless the stream has closed by then.
  time_point deadline() const {
    return std::min(handler_deadline(), allows_stalls_ && stage_ != stage::done ? never : deadline_);
  }
  /// Resets a stream whose client does not accept the response, or keeps sending after its end.
  void expire() { reset(stage_ == stage::done ? NGHTTP2_NO_ERROR : NGHTTP2_CANCEL); }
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
