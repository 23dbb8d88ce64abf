#include "net/connection.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "net/network_fault_injector.hpp"

namespace troupe::net {

namespace {

using caf::io::network::operation;

// One busy link must not keep the others waiting: about so much is read before they get their turn.
constexpr std::size_t bytes_per_event = 64u << 10;
// And as much of long messages and streams in one turn. Where they have the link for themselves, as nothing
// short was sent for so many chunks, several leave in one write: the peer is woken less often.
constexpr std::size_t quiet_after = 64;
// Whoever reads has as much in any case.
constexpr std::size_t unfinished_few = 64u << 10;
// So much does not wait for the end of the turn: the peer begins with it while the rest is being made.
// Measured with 64-byte echoes, client and server on a core each: 584 k calls/s instead of 425 k with 64 in
// flight, 1.10 M instead of 0.86 M with 1024 (at 8 KiB 465 k and 1.22 M). Where both share one core, there is
// nobody to begin early, and it costs: 700 k instead of 845 k.
constexpr std::size_t early_bytes = 4u << 10;
// An output buffer up to this capacity is kept for reuse, and is not reported to the owner.
constexpr std::size_t output_kept_bytes = 128u << 10;
// A queue of stream items up to this size is not reported to the owner.
constexpr std::size_t items_unreported_bytes = 16u << 10;

}  // namespace

connection::connection(event_loop& loop, owned_fd fd, std::unique_ptr<transport_socket> bytes,
                       const endpoint& peer, owner& told, const connection_limits& limits,
                       wire::frame_splitter::sender who)
    : watched_fd(loop, std::move(fd)),
      loop_(loop),
      connection_(std::move(bytes)),
      peer_(peer),
      owner_(told),
      limits_(limits),
      splitter_(limits.frames, who) {}

connection::~connection() { loop_.forget(*this); }

void connection::start() { go_on_establishing(); }

void connection::handle_event(operation what) {
  if (phase_ == phase::closed) return;
  if (what == operation::propagate_error) {
    close("connection lost: " + describe_errno(connect_outcome(fd())));
  } else if (phase_ == phase::opening) {
    go_on_establishing();
  } else if (what == operation::read) {
    if (std::exchange(write_wants_read_, false)) flush();
    read_some();
  } else {
    if (std::exchange(read_wants_write_, false)) read_some();
    flush();
  }
  loop_.flush();
}

void connection::go_on_establishing() {
  if (loop_.establish(*this)) return;
  watch(readiness::readable, false);
  watch(readiness::writable, false);
}

void connection::establish() {
  if (phase_ != phase::opening) return;
  const auto now = connection_->establish();
  switch (now.outcome) {
    case io_result::status::want_read:
    case io_result::status::want_write:
      watch(readiness::readable, now.outcome == io_result::status::want_read);
      watch(readiness::writable, now.outcome == io_result::status::want_write);
      return;
    case io_result::status::closed:
      return close("the peer closed the connection");
    case io_result::status::failed:
      failed_to_open_ = true;
      return close(connection_->problem());
    case io_result::status::ok:
      break;
  }
  phase_ = phase::open;
  watch(readiness::writable, false);
  resume_reading();
  owner_.on_open(*this);
}

void connection::read_some() {
  const auto until = received_bytes_ + bytes_per_event;
  while (reading_ && (received_bytes_ < until || connection_->holds_bytes())) {
    const auto space = splitter_.read_buffer();
    const auto got = connection_->read(space);
    switch (got.outcome) {
      case io_result::status::want_read:
        return;
      case io_result::status::want_write:
        read_wants_write_ = true;
        return watch_as_wanted();
      case io_result::status::closed:
        if (loop_.has_faults() && loop_.faults().hold_end(*this)) return;
        return close("the peer closed the connection");
      case io_result::status::failed:
        return close(connection_->problem());
      case io_result::status::ok:
        break;
    }
    received_bytes_ += got.bytes;
    loop_.note_received(got.bytes);
    const auto split = splitter_.commit(got.bytes, frames_);
    if (!frames_.empty() && !(loop_.has_faults() && loop_.faults().hold(*this, frames_))) deliver(frames_);
    frames_.clear();
    if (!split) return refuse_bytes(split.error());
    note_unfinished();
    if (got.bytes < space.size() && !connection_->holds_bytes()) return;
  }
}

void connection::refuse_bytes(const error& why) {
  failed_to_open_ = splitter_.is_handshake_pending();
  for (const char each : splitter_.error_reply()) out_.push_back(static_cast<std::byte>(each));
  close(why.message);
}

connection::sent connection::send(capnp::MessageBuilder& message, when_full policy) {
  if (phase_ != phase::open) return sent::closed;
  if (congested_ && policy == when_full::refuse) return sent::full;
  wire::append_frame(out_, message);
  turns_.since_short = 0;
  catch_up_later();
  // What one turn sends may be more than the high-water mark: only what the kernel leaves here counts.
  const auto waiting = short_bytes();
  if (policy == when_full::refuse && waiting > limits_.high_watermark && !waits_to_write()) flush();
  if (!waits_to_write() && waiting >= early_bytes && !has_parts()) (void)write_some();
  note_queue();
  return sent::yes;
}

bool connection::needs_chunking(std::size_t words) const {
  return takes_chunks_ && wire::header_bytes + words * sizeof(capnp::word) > wire::whole_bytes_max;
}

connection::sent connection::send_long(capnp::MessageBuilder& message, std::shared_ptr<const void> hold,
                                       std::uint64_t which) {
  if (phase_ != phase::open) return sent::closed;
  long_.add(message, std::move(hold), which);
  catch_up_later();
  return sent::yes;
}

bool connection::withdraw(std::uint64_t which) {
  if (!long_.withdraw(which, out_)) return false;
  catch_up_later();
  return true;
}

connection::sent connection::send_in_turn(std::uint64_t stream, std::vector<std::byte> frames) {
  if (phase_ != phase::open) return sent::closed;
  streams_.add(stream, std::move(frames));
  report_output_held();
  catch_up_later();
  return sent::yes;
}

void connection::drop_stream(std::uint64_t stream) {
  streams_.drop(stream, out_);
  catch_up_later();
}

void connection::introduced(wire::feature_set agreed) {
  splitter_.complete_handshake(agreed);
  takes_chunks_ = agreed.has(wire::feature::chunks);
}

void connection::flush() {
  dirty_ = false;
  if (phase_ != phase::open) return;
  if (const auto put = write_some(); put.outcome == io_result::status::failed)
    return close(connection_->problem());
  note_queue();
}

void connection::catch_up_later() {
  if (std::exchange(dirty_, true)) return;
  loop_.flush_later(*this);
}

void connection::catch_up() {
  if (connection_->holds_bytes() && phase_ == phase::open) read_some();
  flush();
}

io_result connection::write_some() {
  auto put = write_out();
  // Where each chunk takes a write of its own, only streams gain by several in a turn.
  const bool gains = connection_->forgets_untaken() || long_.empty();
  auto left = gains && turns_.since_short >= quiet_after ? wire::write_batch::chunks_max : 1;
  while (left > 0 && has_parts() && put.outcome == io_result::status::ok) {
    wire::write_batch offer(connection_->forgets_untaken() ? left : 1);
    put = write_chunks(offer);
    left -= offer.chunks();
    turns_.since_short += offer.chunks();
    if (put.outcome == io_result::status::ok) put = write_out();
  }
  if (out_.empty()) {
    if (out_.capacity() > output_kept_bytes) out_.shrink_to_fit();
  } else if (written_ > limits_.low_watermark) {
    out_.erase(out_.begin(), out_.begin() + static_cast<std::ptrdiff_t>(written_));
    written_ = 0;
  }
  write_wants_read_ = put.outcome == io_result::status::want_read;
  watch_as_wanted();
  return put;
}

io_result connection::write_out() {
  io_result put;
  while (written_ < out_.size() && put.outcome == io_result::status::ok) {
    const iovec piece{out_.data() + written_, out_.size() - written_};
    put = connection_->write({&piece, 1});
    written_ += put.bytes;
    sent_bytes_ += put.bytes;
    loop_.note_sent(put.bytes);
  }
  if (written_ == out_.size()) {
    out_.clear();
    written_ = 0;
  }
  return put;
}

io_result connection::write_chunks(wire::write_batch& offer) {
  const auto write_from = [&](auto& source) {
    source.fill(offer);
    const auto put = write(offer.pieces());
    offer.keep_begun(put.bytes, out_);
    source.pass(offer);
    return put;
  };
  // In turns, so that neither kind waits for the other to end.
  turns_.streams_are_next = long_.empty() || (!streams_.empty() && !turns_.streams_are_next);
  return turns_.streams_are_next ? write_from(streams_) : write_from(long_);
}

io_result connection::write(std::span<const wire::write_batch::piece> parts) {
  std::array<iovec, wire::write_batch::pieces_max> pieces{};
  std::transform(parts.begin(), parts.end(), pieces.begin(), [](wire::write_batch::piece part) {
    return iovec{const_cast<std::byte*>(part.data()), part.size()};
  });
  const auto put = connection_->write({pieces.data(), parts.size()});
  sent_bytes_ += put.bytes;
  loop_.note_sent(put.bytes);
  return put;
}

void connection::note_queue() {
  if (phase_ != phase::open) return;
  report_output_held();
  const auto waiting = short_bytes();
  const auto parts = long_.bytes() + streams_.bytes();
  if (!congested_ && (waiting > limits_.high_watermark || parts > limits_.chunked_high_watermark)) {
    congested_ = true;
    owner_.on_congestion(*this, owner::congestion::begins);
  } else if (congested_ && waiting <= limits_.low_watermark && parts <= limits_.chunked_high_watermark / 2) {
    congested_ = false;
    owner_.on_congestion(*this, owner::congestion::over);
  }
}

void connection::note_unfinished() {
  const auto now = splitter_.partial_bytes();
  const auto told = now > unfinished_few ? now : 0;
  if (phase_ == phase::open && told != std::exchange(reported_.unfinished, told))
    owner_.on_unfinished(*this, told);
}

void connection::report_output_held() {
  const auto items = streams_.held_bytes();
  const auto held = (out_.capacity() > output_kept_bytes ? out_.capacity() : 0) +
                    (items > items_unreported_bytes ? items : 0);
  if (held != std::exchange(reported_.output_held, held)) owner_.on_output_held(*this, held);
}

void connection::watch_as_wanted() {
  if (phase_ != phase::open) return;
  watch(readiness::readable, (reading_ && !read_wants_write_) || write_wants_read_);
  watch(readiness::writable, (queued_bytes() > 0 && !write_wants_read_) || read_wants_write_);
}

void connection::pause_reading() {
  reading_ = false;
  watch_as_wanted();
}

void connection::resume_reading() {
  if (reading_ || phase_ != phase::open) return;
  reading_ = true;
  watch_as_wanted();
  if (connection_->holds_bytes()) catch_up_later();
}

void connection::close(const std::string& why) {
  if (phase_ == phase::closed) return;
  // Last words (a refusal, say) get one try.
  if (phase_ == phase::open) {
    if (written_ < out_.size()) {
      const iovec piece{out_.data() + written_, out_.size() - written_};
      (void)connection_->write({&piece, 1});
    }
    connection_->say_goodbye();
  }
  phase_ = phase::closed;
  reading_ = false;
  watch(readiness::writable, false);
  watch(readiness::readable, false);
  state_.reading = false;
  if (loop_.has_faults()) loop_.faults().forget(*this);
  owner_.on_closed(*this, why);
}

}  // namespace troupe::net
