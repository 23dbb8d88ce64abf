#include "net/datagram_socket.hpp"

#include <cerrno>

#include <sys/socket.h>

#include "net/network_fault_injector.hpp"

namespace troupe::net {

datagram_socket::datagram_socket(event_loop& loop, owned_fd fd, receiver on_packet)
    : watched_fd(loop, std::move(fd)), on_packet_(std::move(on_packet)) {}

void datagram_socket::stop() {
  watched_fd::stop();
  if (loop_.has_faults()) loop_.faults().forget(*this);
}

void datagram_socket::send(std::vector<std::byte> packet, const endpoint& destination) {
  if (is_stopped()) return;
  outgoing_.push_back({std::move(packet), to_socket_address(destination)});
  if (outgoing_.size() == batch_size) send_batch();
}

void datagram_socket::flush() {
  if (!receiving_ && !outgoing_.empty()) send_batch();
}

void datagram_socket::send_batch() {
  std::array<mmsghdr, batch_size> headers{};
  std::array<iovec, batch_size> pieces{};
  const auto count = outgoing_.size();
  for (std::size_t i = 0; i < count; ++i) {
    auto& queued = outgoing_[i];
    pieces[i] = {queued.packet.data(), queued.packet.size()};
    headers[i].msg_hdr.msg_iov = &pieces[i];
    headers[i].msg_hdr.msg_iovlen = 1;
    headers[i].msg_hdr.msg_name = queued.destination.get();
    headers[i].msg_hdr.msg_namelen = queued.destination.size;
  }
  std::size_t processed = 0;
  while (processed < count) {
    const int sent_count = os_interface::current().send(fd(), {&headers[processed], count - processed});
    if (sent_count < 0 && errno == EINTR) continue;
    if (sent_count > 0) {
      stats_.sent += static_cast<std::uint64_t>(sent_count);
      processed += static_cast<std::size_t>(sent_count);
    } else {
      // The error applies only to the first unsent packet. Skip it and try the rest.
      ++stats_.unsent;
      ++processed;
    }
  }
  outgoing_.clear();
}

void datagram_socket::handle_event(readiness event) {
  if (is_stopped()) return;
  // Reading the error clears it, so the socket remains usable.
  if (event == readiness::failed) return void(take_socket_error(fd()));
  std::array<mmsghdr, batch_size> headers{};
  std::array<iovec, batch_size> pieces{};
  std::array<socket_address, batch_size> senders{};
  for (std::size_t i = 0; i < batch_size; ++i) {
    pieces[i] = {buffers_[i].data(), max_packet_bytes};
    headers[i].msg_hdr.msg_iov = &pieces[i];
    headers[i].msg_hdr.msg_iovlen = 1;
    headers[i].msg_hdr.msg_name = senders[i].get();
    headers[i].msg_hdr.msg_namelen = sizeof senders[i].storage;
  }
  const int count = os_interface::current().receive(fd(), headers);
  receiving_ = true;
  for (int i = 0; i < count && !is_stopped(); ++i) {
    const auto index = static_cast<std::size_t>(i);
    if ((headers[index].msg_hdr.msg_flags & MSG_TRUNC) != 0) {
      ++stats_.oversized;
      continue;
    }
    ++stats_.received;
    const std::span packet(buffers_[index].data(), headers[index].msg_len);
    const auto source = to_endpoint(senders[index].storage);
    if (!loop_.has_faults() || !loop_.faults().hold(*this, packet, source)) on_packet_(packet, source);
  }
  receiving_ = false;
  if (!is_stopped()) flush();
}

}  // namespace troupe::net
