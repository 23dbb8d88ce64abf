#include "http/codec/http2_stream.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace troupe::http {

namespace {

// If a response ends before its request, RST_STREAM asks the client to stop sending (RFC 9113, section 8.1).
// The reset follows after this delay, because curl 7.88 drops a response that arrives together with it.
constexpr duration early_response_reset_delay = 1s;

}  // namespace

http2_stream::http2_stream(session_handler& application, nghttp2_session& protocol, std::int32_t stream_id,
                           duration write_timeout)
    : buffered_exchange(application), protocol_(protocol), id_(stream_id), write_timeout_(write_timeout) {
  mutable_request().version = version::http_2;
  // Send the responses round-robin, whatever priority the client asks for, so that none can starve.
  const nghttp2_extpri round_robin{.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
  check_queued(nghttp2_session_change_extpri_stream_priority(&protocol_, id_, &round_robin, 1));
}

void http2_stream::add_header(std::string_view name, std::string_view value) {
  // nghttp2 has already validated the names, the values and the set of pseudo-headers.
  auto& head = mutable_request();
  if (name == ":method") {
    head.method = value;
  } else if (name == ":path") {
    head.target = value;
  } else if (name == ":authority") {
    head.authority = value;
  } else if (name == "cookie") {
    cookies_.append(cookies_.empty() ? "" : "; ").append(value);
  } else if (!name.starts_with(':')) {
    head.headers.add(std::string(name), std::string(value));
    if (name == "content-length")
      std::from_chars(value.data(), value.data() + value.size(), head.content_length.emplace());
  }
}

void http2_stream::end_headers(bool has_body) {
  auto& head = mutable_request();
  if (!cookies_.empty()) head.headers.add("cookie", std::move(cookies_));
  if (head.authority.empty()) head.authority = head.headers.get("host");
  if (!has_body) head.content_length = 0;
  if (const auto cause = check_request(head)) return reject_request(*cause);
  accept_request();
}

void http2_stream::end_request() {
  end_body();
  // curl 7.88 notices that its own last frame has closed the stream only when it receives something more.
  if (is_response_sent_) check_queued(nghttp2_submit_window_update(&protocol_, NGHTTP2_FLAG_NONE, 0, 1));
}

void http2_stream::discard_headers() {
  std::string().swap(cookies_);
  clear_request();
}

void http2_stream::widen_window(std::size_t size) {
  if (is_body_complete() || size <= NGHTTP2_INITIAL_WINDOW_SIZE) return;
  const auto window = static_cast<std::int32_t>(std::min<std::size_t>(size, NGHTTP2_MAX_WINDOW_SIZE));
  check_queued(nghttp2_session_set_local_window_size(&protocol_, NGHTTP2_FLAG_NONE, id_, window));
  on_changed();
}

void http2_stream::allow_stalls(bool is_allowed) {
  allows_stalls_ = is_allowed;
  on_changed();
}

void http2_stream::evict() {
  reset(NGHTTP2_ENHANCE_YOUR_CALM, end_reason::evicted);
  on_changed();
}

void http2_stream::queue_frames(time_point now) {
  if (const auto consumed = take_consumed_bytes(); consumed > 0 && !is_body_complete())
    check_queued(nghttp2_session_consume_stream(&protocol_, id_, consumed));
  if (stage_ == stage::head && is_continue_due()) {
    queue_headers({to_field(":status", "100")}, false);
    record_continue_sent();
  }
  if (stage_ == stage::head && response()) queue_head();
  if (stage_ == stage::head || stage_ == stage::body) queue_body(now);
}

void http2_stream::queue_head() {
  const auto& head = *response();
  const auto status = std::to_string(head.status);
  // If a success precedes the end of the request, curl 7.88 stops reading after Content-Length bytes. It then
  // misses the window updates for its upload, and hangs.
  const bool sends_length = head.content_length && (is_body_complete() || head.status >= 300);
  const auto length = sends_length ? std::to_string(*head.content_length) : std::string();
  std::vector<nghttp2_nv> fields;
  fields.reserve(head.headers.size() + 2);
  fields.push_back(to_field(":status", status));
  for (const auto& [name, value] : head.headers) fields.push_back(to_field(name, value));
  if (sends_length) fields.push_back(to_field("content-length", length));
  stage_ = stage::body;
  queue_headers(fields, sendable_bytes() == 0 && ends_without_trailers());
}

void http2_stream::queue_body(time_point now) {
  if (sendable_bytes() > 0 || ends_without_trailers()) {
    const nghttp2_data_provider provider{.source = {.ptr = this}, .read_callback = describe_data_frame};
    check_queued(nghttp2_submit_data(&protocol_, NGHTTP2_FLAG_END_STREAM, id_, &provider));
    stage_ = stage::sending;
    deadline_ = now + write_timeout_;
  } else if (ending() == response_end::finished) {
    std::vector<nghttp2_nv> fields;
    fields.reserve(trailers().size());
    for (const auto& [name, value] : trailers()) fields.push_back(to_field(name, value));
    queue_headers(fields, true);
  } else if (ending() == response_end::aborted) {
    check_queued(nghttp2_submit_rst_stream(&protocol_, NGHTTP2_FLAG_NONE, id_, NGHTTP2_INTERNAL_ERROR));
    stage_ = stage::done;
  }
}

void http2_stream::queue_headers(const std::vector<nghttp2_nv>& fields, bool ends_stream) {
  check_queued(nghttp2_submit_headers(&protocol_, ends_stream ? NGHTTP2_FLAG_END_STREAM : NGHTTP2_FLAG_NONE,
                                      id_, nullptr, fields.data(), fields.size(), nullptr));
  if (ends_stream) stage_ = stage::done;
}

// The source ends whenever the queued data does, and `queue_body` starts a new one for later data. Trailers
// and resets are therefore never held up by flow control.
ssize_t http2_stream::describe_data_frame(nghttp2_session*, std::int32_t, std::uint8_t*,
                                          std::size_t max_bytes, std::uint32_t* flags,
                                          nghttp2_data_source* source, void*) {
  const auto& stream = *static_cast<const http2_stream*>(source->ptr);
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (stream.sendable_bytes() <= max_bytes) *flags |= NGHTTP2_DATA_FLAG_EOF;
  if (!stream.ends_without_trailers()) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
  return static_cast<ssize_t>(std::min(stream.sendable_bytes(), max_bytes));
}

void http2_stream::on_frame_sent(const nghttp2_frame_hd& frame, time_point now) {
  if ((frame.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    stage_ = stage::done;
    is_response_sent_ = true;
    deadline_ = is_body_complete() ? never : now + early_response_reset_delay;
    on_changed();
  } else if (frame.type == NGHTTP2_DATA && sendable_bytes() > 0) {
    deadline_ = now + write_timeout_;
  } else if (frame.type == NGHTTP2_DATA) {
    stage_ = stage::body;
    deadline_ = never;
    queue_body(now);
    if (stage_ == stage::body) on_changed();  // The handler may write more.
  }
}

void http2_stream::reset(std::uint32_t error_code, end_reason reason) {
  cancel(reason);
  check_queued(nghttp2_submit_rst_stream(&protocol_, NGHTTP2_FLAG_NONE, id_, error_code));
  stage_ = stage::done;
  deadline_ = never;
}

bool http2_stream::has_unsent_response() const {
  if (stage_ == stage::done) return false;
  return sendable_bytes() > 0 || ending() != response_end::none || (stage_ == stage::head && response());
}

}  // namespace troupe::http
