// The caller's end of a client stream, with credit-based flow control. The application writes items on any
// thread. They are passed to the event loop, where `open_streams` sends them to the replica.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include <troupe/call_error.hpp>
#include <troupe/ids.hpp>

#include "router/channel.hpp"
#include "runtime/adaptive_mutex.hpp"
#include "runtime/output_gate.hpp"
#include "wire/stream.hpp"

namespace troupe::router {

class client_stream_writer final : public std::enable_shared_from_this<client_stream_writer> {
 public:
  explicit client_stream_writer(std::shared_ptr<channel> call_channel) : channel_(std::move(call_channel)) {}
  client_stream_writer(const client_stream_writer&) = delete;
  client_stream_writer& operator=(const client_stream_writer&) = delete;

  // --- Called by the application, one thread at a time -------------------------------------------------

  /// Returns true if the stream is open and flow control allows another item.
  bool has_credit() const;
  /// Returns true if no replica will read more items, because the call has completed or failed.
  bool is_closed() const;
  /// Returns the error of the call, or null if it has succeeded. REQUIRES: `is_closed()`.
  const call_error* failure() const { return failure_.get(); }
  /// Runs `on_ready` once the stream has credit or is closed: immediately if that is already the case, and
  /// otherwise on the event loop.
  void when_ready(std::function<void()> on_ready);
  /// The attempt to which items are currently addressed.
  attempt_id attempt() const;
  /// Sends one item. REQUIRES: `has_credit()`.
  void write(wire::item_envelope& item);
  /// The size of the previous item in 8-byte words, as an allocation hint for the next one.
  std::size_t last_item_words() const { return last_item_words_; }
  /// Sends the end-of-stream marker.
  void write_end();
  bool is_awaited = false;                     // true while a coroutine waits; see `detail::exclusive_wait`
  std::shared_ptr<runtime::output_gate> gate;  // if set, `when_ready` waits for it first

  const std::shared_ptr<channel>& router_channel() const { return channel_; }

  // --- Called by the router, on the event loop ---------------------------------------------------------

  /// Starts or resumes sending, with further items addressed to `new_attempt`. `credit` is the total number
  /// of bytes that may be sent, including those already written.
  void begin(attempt_id new_attempt, std::size_t credit);
  void add_credit(std::size_t bytes);
  /// Blocks further writes while the router reopens the stream after losing its replica. `begin` unblocks
  /// them.
  void pause();
  /// `call_failure` is null if the call has succeeded.
  void close(std::unique_ptr<call_error> call_failure);

 private:
  void when_writable(std::function<void()> on_ready);
  void send(std::vector<std::byte> frame);
  void notify_if_ready();

  std::shared_ptr<channel> channel_;
  std::size_t last_item_words_ = 0;  // accessed only by the application

  mutable runtime::adaptive_mutex mutex_;
  attempt_id attempt_;
  std::size_t sent_bytes_ = 0;      // total since the start of the stream
  std::size_t credited_bytes_ = 0;  // writing pauses when `sent_bytes_` reaches this value
  std::function<void()> on_ready_;
  bool is_closed_ = false;
  std::unique_ptr<call_error> failure_;
};

}  // namespace troupe::router
