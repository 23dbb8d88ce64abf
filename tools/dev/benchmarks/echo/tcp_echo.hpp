// The protocol of the raw TCP client and server that the echo benchmark uses for comparison. Requests and
// responses are fixed-size blocks of bytes without any framing.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <sys/epoll.h>
#include <sys/socket.h>

namespace bench {

/// The sizes of all later requests and responses. The client sends this struct first, in host byte order.
struct tcp_message_sizes {
  std::uint64_t request_bytes = 0;
  std::uint64_t response_bytes = 0;
};

/// Returns a scratch buffer. The content of messages is ignored, so all reads and writes reuse one buffer.
inline std::vector<std::byte> make_tcp_buffer() { return std::vector<std::byte>(256 << 10); }

/// One end of a connection. It counts bytes instead of storing messages, and never blocks.
class tcp_pipeline {
 public:
  /// The epoll events after which `transfer` must be called.
  static constexpr std::uint32_t events = EPOLLIN | EPOLLOUT | EPOLLET;

  tcp_pipeline(int fd, std::size_t incoming_size, std::size_t outgoing_size)
      : fd_(fd), incoming_size_(incoming_size), outgoing_size_(outgoing_size) {}

  int fd() const { return fd_; }
  void queue_message() { unsent_bytes_ += outgoing_size_; }

  /// Reads and writes as much as possible, and calls `on_message` for each complete incoming message.
  template <class Callback>
  void transfer(std::span<std::byte> buffer, Callback on_message) {
    for (auto size = std::ssize(buffer); size == std::ssize(buffer);) {
      size = recv(fd_, buffer.data(), buffer.size(), MSG_DONTWAIT);
      if (size > 0) received_bytes_ += static_cast<std::size_t>(size);
      for (; received_bytes_ >= incoming_size_; received_bytes_ -= incoming_size_) on_message();
      flush(buffer);
    }
  }

 private:
  void flush(std::span<const std::byte> buffer) {
    while (unsent_bytes_ > 0) {
      const auto size =
          send(fd_, buffer.data(), std::min(unsent_bytes_, buffer.size()), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (size <= 0) return;
      unsent_bytes_ -= static_cast<std::size_t>(size);
    }
  }

  int fd_;
  std::size_t incoming_size_;
  std::size_t outgoing_size_;
  std::size_t received_bytes_ = 0;
  std::size_t unsent_bytes_ = 0;
};

}  // namespace bench
