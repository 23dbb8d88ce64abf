// A fake replica of the test service lab.Bench. It implements just enough of the wire protocol to receive
// calls from a real node, and counts the messages that it receives.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <poll.h>
#include <sys/socket.h>

#include "core/node/raw_peer_fixture.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "wire/stream.hpp"

namespace troupe::test {

class fake_replica {
 public:
  fake_replica(const std::string& name, wire::feature_set features)
      : welcome_{.from = {node_id_of("lab", name), epoch{77}}, .name = name, .features = features},
        listening_(net::listen_on(*parse_endpoint("127.0.0.1:0"))) {
    REQUIRE(listening_);
    thread_ = std::thread([this] { serve(); });
  }
  fake_replica(const fake_replica&) = delete;
  fake_replica& operator=(const fake_replica&) = delete;
  ~fake_replica() {
    should_stop_ = true;
    thread_.join();
  }

  /// Sends a gossip packet that adds this replica to the member list of `target`.
  void announce_to(const node& target) const {
    membership::update update;
    update.subject = welcome_.from;
    update.incarnation = 1;
    update.mode = membership::mode::ready;
    update.attributes = membership::make_attributes(welcome_.name, listening_->bound);
    update.registration_version = 1;
    update.registration = std::make_shared<const membership::registration>(
        membership::registration{1, "", {{"lab.Bench", lab::BenchService::descriptor().id, 100}}});
    membership::packet gossip;
    gossip.from = welcome_.from;
    gossip.from_address = listening_->bound;
    gossip.updates = {update};
    const auto packet = membership::encode(gossip, membership::cluster_hash("lab"));
    const auto destination = net::to_socket_address(target.address());
    (void)::sendto(listening_->udp.get(), packet.data(), packet.size(), 0, destination.get(),
                   destination.size);
  }

  // Counts of received messages.
  std::atomic<int> requests{0};
  /// Requests that the caller allows the replica to return unexecuted if its queue is too long.
  std::atomic<int> redirectable_requests{0};
  std::atomic<int> load_queries{0};
  std::atomic<int> sync_pings{0};

 private:
  using peer_ptr = std::unique_ptr<raw_peer>;

  void serve() {
    std::vector<peer_ptr> peers;
    while (!should_stop_) {
      std::vector<pollfd> poll_entries{{listening_->tcp.get(), POLLIN, 0}};
      for (const auto& peer : peers) poll_entries.push_back({peer->fd(), POLLIN, 0});
      if (::poll(poll_entries.data(), poll_entries.size(), 10) <= 0) continue;
      for (std::size_t i = 0; i + 1 < poll_entries.size(); ++i)
        if (poll_entries[i + 1].revents != 0 && !handle_frames(*peers[i])) peers[i] = nullptr;
      std::erase(peers, nullptr);
      if (poll_entries[0].revents == 0) continue;
      const int fd = ::accept4(listening_->tcp.get(), nullptr, nullptr, SOCK_CLOEXEC);
      if (fd >= 0) peers.push_back(std::make_unique<raw_peer>(fd));
    }
  }

  /// Handles the available frames. Returns false if the peer has closed the connection.
  bool handle_frames(raw_peer& peer) {
    do {
      const auto message = peer.receive_message();
      if (!message) return false;
      respond(peer, *message);
    } while (peer.has_buffered_frames());
    return true;
  }

  void respond(raw_peer& peer, const wire::message& message) {
    using kind = wire::frame_kind;
    const rpc::load_report load{.in_flight = 1, .workers = 1, .recent = {.service_time = 1ms}};
    switch (message.kind()) {
      case kind::hello:
        return peer.send_control(welcome_);
      case kind::ping:
        return peer.send_control(wire::pong{wire::read_ping(message).number});
      case kind::load_query:
        ++load_queries;
        return peer.send_control(wire::load_response{wire::read_load_query(message).id, load});
      case kind::request: {
        const auto request = wire::read_request(message).value();
        ++requests;
        redirectable_requests += request.attempt.redirect_threshold > 0 ? 1 : 0;
        wire::reply_envelope reply;
        reply.set_attempt_id(request.attempt.attempt);
        reply.results().initAs<lab::zero_copy::Bench::EchoResults>().setNode(welcome_.name);
        reply.set_load(load);
        return peer.send(reply.message());
      }
      case kind::sync: {
        const auto sync = membership::decode_sync(wire::read_sync(message), membership::cluster_hash("lab"));
        if (!sync || sync->kind != membership::sync_kind::ping) return;
        ++sync_pings;
        // This replica ignores UDP probes, so only the pong keeps it from being declared dead.
        const membership::sync_message pong{.kind = membership::sync_kind::pong, .from = welcome_.from};
        return peer.send_control(wire::sync_bytes{membership::encode(pong, membership::cluster_hash("lab"))});
      }
      default:
        return;
    }
  }

  wire::welcome welcome_;
  result<net::listening_sockets> listening_;
  std::atomic<bool> should_stop_{false};
  std::thread thread_;
};

}  // namespace troupe::test
