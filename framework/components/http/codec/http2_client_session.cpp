#include "http/codec/http2_client_session.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <utility>

namespace troupe::http {

namespace {

constexpr std::size_t max_replay_bytes = 64u << 10;
/// The limit on a block of headers in either direction. It is a little below that of nghttp2.
constexpr std::uint32_t max_client_header_bytes = 60u << 10;
static_assert(header_limiter::replacement_bytes > max_client_header_bytes);
constexpr std::size_t max_status_message_bytes = 4096;

/// Turns off nghttp2's limit on the frames of a header block, which would end the connection. This is a
/// template because not every version of nghttp2 has the limit.
template <class Options>
void allow_long_header_blocks(Options* options) {
  constexpr auto unlimited = std::numeric_limits<std::size_t>::max();
  if constexpr (requires { nghttp2_option_set_max_continuations(options, unlimited); })
    nghttp2_option_set_max_continuations(options, unlimited);
}

/// Does not cut inside an escape such as "%20".
std::string_view shorten_status_message(std::string_view message) {
  if (message.size() <= max_status_message_bytes) return message;
  return message.substr(0,
                        std::min(max_status_message_bytes, message.find('%', max_status_message_bytes - 2)));
}

}  // namespace

// --- Streams -------------------------------------------------------------------------------------------

void client_stream::write(std::string data, bool is_last) {
  if (status != 0 || sent_bytes_ > max_replay_bytes) drop_sent_output();
  output_.empty() ? output_ = std::move(data) : output_ += data;
  has_output_ended_ = is_last;
  if (!is_open()) return;
  check_queued(nghttp2_session_resume_data(session_->protocol_.get(), id_));
  session_->wake_();
}

void client_stream::drop_sent_output() {
  if (sent_bytes_ == 0) return;
  output_.substr(std::exchange(sent_bytes_, 0)).swap(output_);
  has_whole_output_ = false;
}

void client_stream::allow_input(std::size_t needed, std::size_t read_ahead) {
  if (!is_open()) return;
  auto* const protocol = session_->protocol_.get();
  const auto window = nghttp2_session_get_stream_local_window_size(protocol, id_);
  const auto allowed = input.size() + static_cast<std::size_t>(window);
  const auto wanted = std::min<std::size_t>(needed + read_ahead, NGHTTP2_MAX_WINDOW_SIZE);
  if (window < 0 || allowed + read_ahead / 2 >= wanted) return;
  check_queued(nghttp2_submit_window_update(protocol, NGHTTP2_FLAG_NONE, id_,
                                            static_cast<std::int32_t>(wanted - allowed)));
  session_->wake_();
}

void client_stream::cancel(std::string_view cause) {
  if (!is_open()) return;
  session_->send_reset(id_);
  session_->end(*this, state::lost, cause);
}

// --- The session ---------------------------------------------------------------------------------------

void http2_client_session::configure(nghttp2_session_callbacks* callbacks, nghttp2_option* options) {
  using self = http2_client_session;
  allow_long_header_blocks(options);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, callback<&self::on_header>);
  // The reader validates the headers that it uses. gRPC's status message may end with a space, for example.
  nghttp2_session_callbacks_set_on_invalid_header_callback(callbacks, callback<&self::on_header>);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, callback<&self::on_data>);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, callback<&self::on_frame_received>);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, callback<&self::on_frame_sent>);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, callback<&self::on_stream_closed>);
}

http2_client_session::http2_client_session(std::function<void()> wake)
    : wake_(std::move(wake)), protocol_(make_protocol(nghttp2_session_client_new2, this, configure)) {
  const std::array<nghttp2_settings_entry, 3> settings{{
      {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, client_stream::initial_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, max_client_header_bytes},
  }};
  check_queued(nghttp2_submit_settings(protocol_.get(), NGHTTP2_FLAG_NONE, settings.data(), settings.size()));
  check_queued(nghttp2_session_set_local_window_size(protocol_.get(), NGHTTP2_FLAG_NONE, 0, 1 << 30));
}

bool http2_client_session::is_usable() const {
  return is_established_ && close_reason_.empty() &&
         nghttp2_session_check_request_allowed(protocol_.get()) != 0;
}

bool http2_client_session::has_room() const {
  const auto limit =
      nghttp2_session_get_remote_settings(protocol_.get(), NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
  return is_usable() && streams_.size() < limit;
}

result<void> http2_client_session::start(client_stream& stream, std::span<const nghttp2_nv> fields) {
  std::size_t bytes = 0;
  for (const auto& field : fields) bytes += field.namelen + field.valuelen + header_overhead_bytes;
  const auto limit =
      std::min(max_client_header_bytes,
               nghttp2_session_get_remote_settings(protocol_.get(), NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE));
  if (bytes > limit)
    return {code::resource_exhausted, "the request's headers have " + std::to_string(bytes) +
                                          " bytes, but the server accepts only " + std::to_string(limit)};
  const nghttp2_data_provider body{.source = {}, .read_callback = read_output};
  stream.id_ = nghttp2_submit_request(protocol_.get(), nullptr, fields.data(), fields.size(), &body, nullptr);
  TROUPE_INVARIANT(stream.id_ > 0);
  stream.session_ = this;
  stream.state_ = client_stream::state::open;
  stream.sent_bytes_ = 0;
  stream.was_sent_ = false;
  streams_.emplace(stream.id_, &stream);
  wake_();
  return {};
}

client_stream* http2_client_session::find(std::int32_t stream_id) const {
  const auto found = streams_.find(stream_id);
  return found == streams_.end() ? nullptr : found->second;
}

// --- Output --------------------------------------------------------------------------------------------

void http2_client_session::produce(std::string& output, std::size_t max_bytes) {
  while (close_reason_.empty() && output.size() < max_bytes) {
    const std::uint8_t* data = nullptr;
    const auto size = nghttp2_session_mem_send(protocol_.get(), &data);
    if (size < 0) close(nghttp2_strerror(static_cast<int>(size)));
    if (size <= 0) break;
    output.append(to_text(data, static_cast<std::size_t>(size)));
  }
  if (is_established_ && is_idle() && !is_usable()) close("the server has ended the connection");
}

ssize_t http2_client_session::read_output(nghttp2_session*, std::int32_t stream_id, std::uint8_t* buffer,
                                          std::size_t max_bytes, std::uint32_t* flags, nghttp2_data_source*,
                                          void* self) {
  auto* const stream = static_cast<http2_client_session*>(self)->find(stream_id);
  if (stream == nullptr || (stream->unsent_bytes() == 0 && !stream->has_output_ended_))
    return NGHTTP2_ERR_DEFERRED;
  const auto size = stream->output_.copy(reinterpret_cast<char*>(buffer), max_bytes, stream->sent_bytes_);
  stream->sent_bytes_ += size;
  if (stream->unsent_bytes() > 0) return static_cast<ssize_t>(size);
  if (stream->status != 0) stream->drop_sent_output();
  if (stream->has_output_ended_)
    *flags |= NGHTTP2_DATA_FLAG_EOF;
  else
    stream->on_changed_();
  return static_cast<ssize_t>(size);
}

int http2_client_session::on_frame_sent(const nghttp2_frame* frame) {
  // nghttp2 sends GOAWAY by itself, in response to a protocol error.
  if (frame->hd.type == NGHTTP2_GOAWAY)
    close(is_established_ ? std::string("the server has violated HTTP/2: ") +
                                nghttp2_http2_strerror(frame->goaway.error_code)
                          : "the server does not speak HTTP/2; check the port, and whether it expects TLS");
  if (frame->hd.type == NGHTTP2_HEADERS)
    if (auto* const stream = find(frame->hd.stream_id)) stream->was_sent_ = true;
  return 0;
}

// --- Input ---------------------------------------------------------------------------------------------

void http2_client_session::receive(std::string_view input) { limiter_.receive(input); }

void http2_client_session::read_frames(std::string_view input) {
  if (!close_reason_.empty()) return;
  const auto status = nghttp2_session_mem_recv(
      protocol_.get(), reinterpret_cast<const std::uint8_t*>(input.data()), input.size());
  if (status < 0) close(nghttp2_strerror(static_cast<int>(status)));
}

int http2_client_session::on_header(const nghttp2_frame* frame, const std::uint8_t* name,
                                    std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                                    std::uint8_t) {
  auto* const stream = find(frame->hd.stream_id);
  if (stream == nullptr || frame->hd.type != NGHTTP2_HEADERS) return 0;
  auto& fields = stream->status == 0 ? stream->headers : stream->trailers;
  const auto key = to_text(name, name_size);
  auto text = to_text(value, value_size);
  if (key == "grpc-message") text = shorten_status_message(text);
  stream->header_bytes_ += key.size() + text.size() + header_overhead_bytes;
  if (stream->header_bytes_ <= max_client_header_bytes) {
    fields.add(std::string(key), std::string(text));
    return 0;
  }
  // The server has executed the request, and another server would respond in the same way.
  send_reset(stream->id_);
  end(*stream, client_stream::state::oversized,
      "the response's headers or trailers exceed " + std::to_string(max_client_header_bytes) + " bytes");
  return 0;
}

int http2_client_session::on_data(std::uint8_t, std::int32_t stream_id, const std::uint8_t* data,
                                  std::size_t size) {
  check_queued(nghttp2_session_consume_connection(protocol_.get(), size));
  if (auto* const stream = find(stream_id)) stream->input.append(to_text(data, size));
  return 0;
}

int http2_client_session::on_frame_received(const nghttp2_frame* frame) {
  const auto type = frame->hd.type;
  is_established_ |= type == NGHTTP2_SETTINGS;
  has_received_goaway_ |= type == NGHTTP2_GOAWAY;
  auto* const stream = type == NGHTTP2_HEADERS || type == NGHTTP2_DATA ? find(frame->hd.stream_id) : nullptr;
  if (stream == nullptr) return 0;
  if (type == NGHTTP2_HEADERS && stream->status == 0) {
    if (const auto text = stream->headers.get(":status"); text.starts_with('1'))
      stream->headers = {};  // The final response follows.
    else
      std::from_chars(text.data(), text.data() + text.size(), stream->status);
    stream->header_bytes_ = 0;
    stream->drop_sent_output();
  }
  stream->on_changed_();
  if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
  if (nghttp2_session_get_stream_local_close(protocol_.get(), stream->id_) == 0) send_reset(stream->id_);
  end(*stream, client_stream::state::complete, "");
  return 0;
}

// --- The end of a stream -------------------------------------------------------------------------------

// nghttp2 also reports REFUSED_STREAM for the streams that a GOAWAY excludes.
int http2_client_session::on_stream_closed(std::int32_t stream_id, std::uint32_t error_code) {
  auto* const stream = find(stream_id);
  if (stream == nullptr) return 0;
  const bool is_refused = error_code == NGHTTP2_REFUSED_STREAM && stream->headers.empty();
  stream->reset_code = error_code;
  end(*stream, is_refused ? client_stream::state::unprocessed : client_stream::state::reset,
      std::string("the stream was reset with ") + nghttp2_http2_strerror(error_code));
  return 0;
}

void http2_client_session::cancel_idempotent(std::string_view reason) {
  for (auto next = streams_.begin(); next != streams_.end();)
    if (auto* const stream = (next++)->second; stream->is_idempotent) stream->cancel(reason);
}

void http2_client_session::close(std::string_view reason) {
  if (close_reason_.empty()) close_reason_ = reason;
  while (!streams_.empty()) end(*streams_.begin()->second, client_stream::state::lost, close_reason_);
}

void http2_client_session::send_reset(std::int32_t stream_id) {
  check_queued(nghttp2_submit_rst_stream(protocol_.get(), NGHTTP2_FLAG_NONE, stream_id, NGHTTP2_CANCEL));
  wake_();
}

void http2_client_session::end(client_stream& stream, client_stream::state outcome, std::string_view reason) {
  streams_.erase(stream.id_);
  stream.session_ = nullptr;
  stream.state_ = stream.was_sent_ ? outcome : client_stream::state::unprocessed;
  stream.reason = reason;
  stream.followed_goaway = has_received_goaway_;
  stream.on_changed_();
}

}  // namespace troupe::http
