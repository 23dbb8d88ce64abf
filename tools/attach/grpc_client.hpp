// Lets coroutines make gRPC calls whose messages are plain bytes, with gRPC's generic client.
//
// Each operation shares ownership of its call, and reports its outcome through a `oneshot`. A coroutine can
// therefore be cancelled or destroyed while gRPC is still working for it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <troupe/metadata.hpp>
#include <troupe/offload.hpp>
#include <troupe/task.hpp>
#include <troupe/time.hpp>

#include "options.hpp"

namespace troupe::attach {

/// The thread on which gRPC does its I/O. It must outlive all channels, and the node whose coroutines use
/// them.
class grpc_thread {
 public:
  grpc_thread();
  ~grpc_thread();

  grpc::CompletionQueue* queue() { return &queue_; }

 private:
  grpc::CompletionQueue queue_;
  std::thread thread_;
};

/// The connections to the server, which gRPC reopens if they break. The functions below observe the first
/// one. Thread-safe.
class upstream_channel {
 public:
  /// If `relay` is not empty, the channel connects to that address instead of the server's. Throws
  /// `std::runtime_error` if a file for TLS is unreadable.
  upstream_channel(grpc_thread& thread, const options& config, const std::string& relay = {});

  bool is_connected() const { return channel_->GetState(false) == GRPC_CHANNEL_READY; }
  task<> wait_until_connected() const { return wait_until_connected(channel_); }
  task<> wait_until_disconnected() const;
  /// Returns when the server has completed the handshake of a further connection. That needs none of its
  /// worker threads. An HTTP/2 ping would do too, but gRPC servers disconnect a client that sends more than a
  /// few.
  task<> probe() const { return wait_until_connected(make_channel()); }
  /// Returns the number of messages that the server has sent.
  std::uint64_t message_count() const { return message_count_; }

 private:
  friend class upstream_call;

  struct connection {
    std::shared_ptr<grpc::Channel> channel;
  };

  std::shared_ptr<grpc::Channel> make_channel() const {
    return grpc::CreateCustomChannel(target_, credentials_, arguments_);
  }
  /// Returns the connection for a call with `metadata`. The call counts toward it until the result is
  /// released.
  std::shared_ptr<connection> connection_for(const metadata_list& metadata);
  task<> wait_until_connected(std::shared_ptr<grpc::Channel> channel) const;
  oneshot<bool> wait_for_change(grpc::Channel& channel, grpc_connectivity_state state) const;

  grpc_thread& thread_;
  std::string target_;
  std::shared_ptr<grpc::ChannelCredentials> credentials_;
  grpc::ChannelArguments arguments_;
  std::shared_ptr<grpc::Channel> channel_;
  std::mutex mutex_;
  std::vector<std::shared_ptr<connection>> connections_;  // guarded by `mutex_`; the first has `channel_`
  std::atomic<std::uint64_t> message_count_{0};
};

/// A call of any type, which one actor may use. Destroying it cancels the call. After `start`, one write and
/// one read may be in progress at a time. Each yields false if that direction has ended.
class upstream_call {
 public:
  /// `path` is "/SERVICE/METHOD". REQUIRES: the `metadata` passes `rpc::check_entry_syntax`.
  upstream_call(upstream_channel& channel, const std::string& path, time_point deadline,
                const metadata_list& metadata = {});
  upstream_call(const upstream_call&) = delete;
  upstream_call& operator=(const upstream_call&) = delete;
  ~upstream_call();

  /// Sends the headers. If `was_sent` is false afterwards, the call has finished.
  task<> start();
  oneshot<bool> write(std::string_view message, bool is_last = false);
  oneshot<bool> close_send();
  oneshot<bool> read_headers();
  task<bool> read();
  /// Waits for the status, after the last `read`.
  task<> finish();
  /// Runs a whole unary call. Yields true if the server has sent a message.
  task<bool> exchange(std::string request);

  /// Returns false if the call never left this process, so that the server cannot have executed it.
  bool was_sent() const { return was_sent_; }
  /// Returns the message of the last `read`, without copying it.
  const grpc::Slice& message() const { return message_; }
  std::string_view message_text() const { return text_of(message_); }
  static std::string_view text_of(const grpc::Slice& slice) {
    return {reinterpret_cast<const char*>(slice.begin()), slice.size()};
  }
  /// REQUIRES: `read_headers` or a `read` has completed.
  metadata_list headers() const;

  // These require that the call has finished.
  error status() const;
  metadata_list trailers() const;
  /// Returns true if the status comes from a lost connection instead of the server's handler.
  bool is_broken() const;

 private:
  struct state;

  /// Calls `begin` with the tag of an operation, and returns the operation's outcome.
  oneshot<bool> run(const std::function<void(void* tag)>& begin);
  oneshot<bool> begin_read();
  void take_message();

  upstream_channel& channel_;
  std::shared_ptr<state> state_;
  grpc::Slice message_;
  bool was_sent_ = false;
  bool has_finished_ = false;
};

}  // namespace troupe::attach
