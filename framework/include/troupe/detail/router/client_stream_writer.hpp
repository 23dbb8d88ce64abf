// A stream of parameters at its caller: whoever sends it, on whatever thread, and how far its reader keeps
// up. What is sent goes to the event loop, where open_streams takes it on.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include <troupe/base/ids.hpp>
#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/runtime/adaptive_mutex.hpp>
#include <troupe/detail/wire/stream.hpp>

namespace troupe::router {

class client_stream_writer final : public std::enable_shared_from_this<client_stream_writer> {
 public:
  explicit client_stream_writer(std::shared_ptr<channel> port) : channel_(std::move(port)) {}
  client_stream_writer(const client_stream_writer&) = delete;
  client_stream_writer& operator=(const client_stream_writer&) = delete;

  // --- The writer's, one thread at a time --------------------------------------------------------------

  /// An item may be added.
  bool has_room() const;
  /// Nobody reads any more: the call has its answer, or will have none.
  bool is_over() const;
  /// Runs `ready` once there is room, or never will be: at once, or on the event loop's thread.
  void when_ready(std::function<void()> ready);
  /// Whose items they are as yet.
  attempt_id reader() const;
  /// REQUIRES: has_room.
  void add(wire::item_envelope& item);
  /// How many words the last one took.
  std::size_t usual_words() const { return usual_words_; }
  /// There are no more.
  void end();
  bool is_awaited = false;  // by a coroutine: see internal::exclusive_wait

  const std::shared_ptr<channel>& port() const { return channel_; }

  // --- The router's, on the event loop's thread --------------------------------------------------------

  /// That attempt reads, from the first item on.
  void begin(attempt_id by, std::size_t credit);
  void credited(std::size_t bytes);
  /// Its reader is lost, and another one is asked.
  void pause();
  void close();

 private:
  void send(std::vector<std::byte> frame);
  void wake();

  std::shared_ptr<channel> channel_;
  std::size_t usual_words_ = 0;  // the writer's

  mutable runtime::adaptive_mutex mutex_;
  attempt_id reader_;
  std::size_t sent_ = 0;     // bytes, in all
  std::size_t allowed_ = 0;  // the same
  std::function<void()> ready_;
  bool is_over_ = false;
};

}  // namespace troupe::router
