#include "net/connection.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "net/network_fault_injector.hpp"

namespace troupe::net {

namespace {

// The approximate limit on bytes read per event, so that one busy connection cannot starve the others.
constexpr std::size_t max_read_bytes_per_event = 64u << 10;
// After this many chunks without a small message, the connection is assumed to be carrying only bulk data. It
// then writes several chunks at a time, which wakes the peer less often.
constexpr std::size_t bulk_mode_chunks = 64;
// If small messages keep the output buffer from ever draining, a chunk joins them after this many bytes.
constexpr std::size_t max_bytes_between_chunks = 4 * wire::chunk_bytes;
// Up to this many bytes of incomplete frames are not reported through `owner::on_partial_input`, because
// any connection may have a buffer of this size.
constexpr std::size_t max_unreported_input_bytes = 64u << 10;
// Once this much output is buffered, it is written immediately instead of at the next `event_loop::flush`, so
// that the peer can start working on it.
//
// With 64-byte echo calls and one core each for client and server, writing early raises throughput from 425k
// to 584k calls/s with 64 calls in flight, and from 0.86M to 1.10M with 1024. (A threshold of 8 KiB gives
// 465k and 1.22M.) If both sides share one core, writing early lowers throughput from 845k to 700k.
constexpr std::size_t early_write_bytes = 4u << 10;
// From this size on, a system call of its own costs a frame less than a copy into the output buffer.
constexpr std::size_t min_in_place_bytes = 16u << 10;
// An output buffer up to this capacity is kept for reuse, and is left out of the memory usage that
// `owner::on_output_held` reports.
constexpr std::size_t max_retained_output_bytes = 128u << 10;
// Up to this many bytes of queued stream items are not reported through `owner::on_output_held`.
constexpr std::size_t max_unreported_item_bytes = 16u << 10;

}  // namespace

connection::connection(event_loop& loop, owned_fd fd, std::unique_ptr<transport_socket> transport,
                       const endpoint& peer, owner& event_owner, const connection_limits& limits,
                       wire::frame_splitter::sender sender_state)
    : watched_fd(loop, std::move(fd)),
      transport_(std::move(transport)),
      peer_(peer),
      owner_(event_owner),
      limits_(limits),
      splitter_(limits.frames, sender_state) {}

connection::~connection() { loop_.forget(*this); }

void connection::handle_event(readiness event) {
  if (phase_ == phase::closed) return;
  if (event == readiness::failed) {
    close("connection lost: " + describe_errno(take_socket_error(fd())));
  } else if (phase_ == phase::opening) {
    continue_establishing();
  } else if (event == readiness::readable) {
    read_some();
  } else {
    flush();
  }
  loop_.flush();
}

void connection::continue_establishing() {
  if (loop_.establish(*this)) return;
  watch(readiness::readable, false);
  watch(readiness::writable, false);
}

void connection::establish() {
  if (phase_ != phase::opening) return;
  const auto progress = transport_->establish();
  switch (progress.outcome) {
    case io_result::status::want_read:
    case io_result::status::want_write:
      watch(readiness::readable, progress.outcome == io_result::status::want_read);
      watch(readiness::writable, progress.outcome == io_result::status::want_write);
      return;
    case io_result::status::closed:
      return close("the peer closed the connection");
    case io_result::status::failed:
      failed_to_open_ = true;
      return close(transport_->failure_reason());
    case io_result::status::ok:
      break;
  }
  phase_ = phase::open;
  watch(readiness::writable, false);
  resume_reading();
  owner_.on_open(*this);
}

void connection::read_some() {
  const auto read_limit = received_bytes_ + max_read_bytes_per_event;
  while (reading_ && (received_bytes_ < read_limit || transport_->has_buffered_input())) {
    const auto space = splitter_.read_buffer();
    const auto read_result = transport_->read(space);
    switch (read_result.outcome) {
      case io_result::status::want_read:
      case io_result::status::want_write:
        return;
      case io_result::status::closed:
        if (loop_.has_faults() && loop_.faults().hold_eof(*this)) return;
        return close("the peer closed the connection");
      case io_result::status::failed:
        return close(transport_->failure_reason());
      case io_result::status::ok:
        break;
    }
    received_bytes_ += read_result.bytes;
    loop_.record_received(read_result.bytes);
    const auto committed = splitter_.commit(read_result.bytes, frames_);
    if (!loop_.has_faults() || !loop_.faults().hold(*this, frames_)) deliver(frames_, received_bytes_);
    frames_.clear();
    if (!committed) return close_on_framing_error(committed.error());
    report_partial_input();
    if (read_result.bytes < space.size() && !transport_->has_buffered_input()) return;
  }
}

void connection::close_on_framing_error(const error& failure) {
  failed_to_open_ = splitter_.is_handshake_pending();
  had_framing_error_ = true;
  for (const char character : splitter_.error_reply()) output_.push_back(static_cast<std::byte>(character));
  close(failure.message);
}

connection::send_result connection::send(const wire::outgoing_message& message, when_full policy) {
  if (phase_ != phase::open) return send_result::closed;
  if (!is_known_to_peer(message)) return send_result::unsupported;
  if (congested_ && policy == when_full::reject) return send_result::full;
  if (message.frame_bytes() < min_in_place_bytes || !write_in_place(message))
    wire::append_frame(output_, message);
  schedule_.chunks_since_small = 0;
  schedule_deferred_io();
  // A burst of `send` calls can exceed the high watermark even if the peer is fast. Flush first, so that only
  // bytes that the kernel does not accept count as congestion.
  const auto buffered = buffered_bytes();
  if (policy == when_full::reject && buffered > limits_.high_watermark && !is_write_blocked()) flush();
  if (!is_write_blocked() && buffered >= early_write_bytes && !has_chunks()) (void)write_some();
  update_congestion();
  return send_result::queued;
}

bool connection::needs_chunking(std::size_t words) {
  return wire::header_bytes + words * sizeof(capnp::word) > wire::max_unchunked_bytes;
}

connection::send_result connection::send_chunked(const wire::outgoing_message& message,
                                                 std::shared_ptr<const void> keepalive,
                                                 std::uint64_t message_id) {
  if (phase_ != phase::open) return send_result::closed;
  if (!is_known_to_peer(message)) return send_result::unsupported;
  large_messages_.add(message, std::move(keepalive), message_id);
  schedule_deferred_io();
  return send_result::queued;
}

bool connection::cancel_chunked(std::uint64_t message_id) {
  if (!large_messages_.cancel(message_id, output_)) return false;
  schedule_deferred_io();
  return true;
}

connection::send_result connection::send_stream_frames(std::uint64_t stream, std::vector<std::byte> frames) {
  if (phase_ != phase::open) return send_result::closed;
  streams_.add(stream, std::move(frames));
  report_output_held();
  schedule_deferred_io();
  return send_result::queued;
}

void connection::drop_stream(std::uint64_t stream) {
  streams_.drop(stream, output_);
  schedule_deferred_io();
}

void connection::flush() {
  is_io_scheduled_ = false;
  if (phase_ != phase::open) return;
  if (const auto write_result = write_some(); write_result.outcome == io_result::status::failed)
    return close(transport_->failure_reason());
  update_congestion();
}

void connection::schedule_deferred_io() {
  if (std::exchange(is_io_scheduled_, true)) return;
  loop_.flush_later(*this);
}

void connection::run_deferred_io() {
  if (transport_->has_buffered_input() && phase_ == phase::open) read_some();
  flush();
}

io_result connection::write_some() {
  auto write_result = write_buffer();
  // Decide how many chunks to write in a row. With TLS, each chunk needs its own write, so writing several in
  // a row benefits only streams. With TLS, therefore, write just one chunk while a large message is queued.
  const bool should_batch = transport_->can_discard_unwritten() || large_messages_.empty();
  auto chunk_budget =
      should_batch && schedule_.chunks_since_small >= bulk_mode_chunks ? wire::write_batch::max_chunks : 1;
  while (chunk_budget > 0 && has_chunks() && write_result.outcome == io_result::status::ok) {
    wire::write_batch batch(transport_->can_discard_unwritten() ? chunk_budget : 1);
    write_result = write_chunks(batch);
    chunk_budget -= batch.chunk_count();
    schedule_.chunks_since_small += batch.chunk_count();
    if (write_result.outcome == io_result::status::ok) write_result = write_buffer();
  }
  if (has_chunks() && sent_bytes_ - schedule_.last_chunk_at >= max_bytes_between_chunks) {
    wire::write_batch batch(1);
    (void)write_chunks(batch);
  }
  if (output_.empty()) {
    if (output_.capacity() > max_retained_output_bytes) output_.shrink_to_fit();
  } else if (written_ > limits_.low_watermark) {
    output_.erase(output_.begin(), output_.begin() + static_cast<std::ptrdiff_t>(written_));
    written_ = 0;
  }
  update_watched_events();
  return write_result;
}

io_result connection::write_buffer() {
  io_result write_result;
  while (written_ < output_.size() && write_result.outcome == io_result::status::ok) {
    const iovec piece{output_.data() + written_, output_.size() - written_};
    write_result = transport_->write({&piece, 1});
    written_ += write_result.bytes;
    sent_bytes_ += write_result.bytes;
    loop_.record_sent(write_result.bytes);
  }
  if (written_ == output_.size()) {
    output_.clear();
    written_ = 0;
  }
  return write_result;
}

bool connection::write_in_place(const wire::outgoing_message& message) {
  const auto segments = message.payload();
  if (is_write_blocked() || has_chunks() || segments.size() >= wire::write_batch::max_pieces) return false;
  if (write_buffer().outcome != io_result::status::ok) return false;
  std::vector<std::byte> head;
  message.append_head(head);
  wire::write_batch batch(1);
  batch.add_frames(head);
  for (const auto& segment : segments) batch.add(wire::bytes_of(segment));
  batch.trim_to_written(write(batch.pieces()).bytes, output_);
  return true;
}

io_result connection::write_chunks(wire::write_batch& batch) {
  const auto write_from = [&](auto& source) {
    source.fill(batch);
    const auto write_result = output_.empty() ? write(batch.pieces()) : io_result{};
    schedule_.last_chunk_at = sent_bytes_;
    batch.trim_to_written(write_result.bytes, output_);
    source.consume(batch);
    return write_result;
  };
  // Alternate between streams and large messages, so that neither starves the other.
  schedule_.streams_are_next = large_messages_.empty() || (!streams_.empty() && !schedule_.streams_are_next);
  return schedule_.streams_are_next ? write_from(streams_) : write_from(large_messages_);
}

io_result connection::write(std::span<const wire::write_batch::piece> parts) {
  std::array<iovec, wire::write_batch::max_pieces> pieces{};
  std::transform(parts.begin(), parts.end(), pieces.begin(), [](wire::write_batch::piece part) {
    return iovec{const_cast<std::byte*>(part.data()), part.size()};
  });
  const auto write_result = transport_->write({pieces.data(), parts.size()});
  sent_bytes_ += write_result.bytes;
  loop_.record_sent(write_result.bytes);
  return write_result;
}

void connection::update_congestion() {
  if (phase_ != phase::open) return;
  report_output_held();
  const auto buffered = buffered_bytes();
  const auto chunked_bytes = large_messages_.bytes() + streams_.bytes();
  if (!congested_ && (buffered > limits_.high_watermark || chunked_bytes > limits_.chunked_high_watermark)) {
    congested_ = true;
    owner_.on_congestion(*this, owner::congestion::started);
  } else if (congested_ && buffered <= limits_.low_watermark &&
             chunked_bytes <= limits_.chunked_high_watermark / 2) {
    congested_ = false;
    owner_.on_congestion(*this, owner::congestion::cleared);
  }
}

void connection::report_partial_input() {
  const auto partial_bytes = splitter_.partial_bytes();
  const auto report = partial_bytes > max_unreported_input_bytes ? partial_bytes : 0;
  if (phase_ == phase::open && report != std::exchange(reported_.partial_input, report))
    owner_.on_partial_input(*this, report);
}

void connection::report_output_held() {
  const auto item_bytes = streams_.held_bytes();
  const auto held_bytes = (output_.capacity() > max_retained_output_bytes ? output_.capacity() : 0) +
                          (item_bytes > max_unreported_item_bytes ? item_bytes : 0);
  if (held_bytes != std::exchange(reported_.output_held, held_bytes))
    owner_.on_output_held(*this, held_bytes);
}

void connection::update_watched_events() {
  if (phase_ != phase::open) return;
  watch(readiness::readable, reading_);
  watch(readiness::writable, queued_bytes() > 0);
}

void connection::pause_reading() {
  reading_ = false;
  update_watched_events();
}

void connection::resume_reading() {
  if (reading_ || phase_ != phase::open) return;
  reading_ = true;
  update_watched_events();
  if (transport_->has_buffered_input()) schedule_deferred_io();
}

const char* connection::auth_expiry_reason() const {
  if (credentials() != credential_state::revoked)
    return "the connection's certificate expired; renew certificates before they expire";
  return authentication() == peer_auth::certificate
             ? "the CA of the connection's certificate is no longer trusted; reconnect with a current "
               "certificate"
             : "the connection's cluster key was retired; reconnect with the current key";
}

void connection::close(const std::string& reason) {
  if (phase_ == phase::closed) return;
  // Make one best-effort attempt to send the remaining output, such as a handshake rejection.
  if (phase_ == phase::open) {
    if (written_ < output_.size()) {
      const iovec piece{output_.data() + written_, output_.size() - written_};
      (void)transport_->write({&piece, 1});
    }
    transport_->notify_close();
  }
  phase_ = phase::closed;
  reading_ = false;
  watch(readiness::writable, false);
  watch(readiness::readable, false);
  if (loop_.has_faults()) loop_.faults().forget(*this);
  owner_.on_closed(*this, reason);
}

}  // namespace troupe::net
