// Network fault injection, which delays or drops the traffic that a node receives from selected peers.
//
// Faults are applied in the receiving process, so they need no privileges. They do not affect whether a TCP
// connection can be established. All member functions must be called on the event loop thread.
#pragma once

#include <cstddef>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <troupe/options/network.hpp>
#include <troupe/random.hpp>

#include "net/connection.hpp"
#include "net/datagram_socket.hpp"
#include "net/timer.hpp"

namespace troupe::net {

class network_fault_injector {
 public:
  explicit network_fault_injector(event_loop& loop);

  /// Sets the fault for traffic from the node with this name and address, replacing any earlier one. A
  /// default-constructed `fault` clears it.
  void set(const std::string& name, const endpoint& address, const network_fault& fault);
  /// Clears the faults of all nodes whose names match `pattern`.
  void clear(std::string_view pattern);

  // These functions apply the injected faults to received frames, an end-of-file or a UDP packet. They return
  // true if the injector will deliver the input later or drop it. If they return false, the caller must
  // handle the input normally.
  bool hold(connection& conn, std::vector<wire::frame>& frames);
  bool hold_eof(connection& conn);
  bool hold(datagram_socket& socket, std::span<const std::byte> packet, const endpoint& source);

  /// Discards all delayed input of `socket`. Must be called when the socket closes.
  void forget(const watched_fd& socket);

 private:
  struct peer_fault {
    endpoint source;
    network_fault fault;
  };
  struct batch {
    time_point due;
    std::vector<wire::frame> frames;
    std::uint64_t end_offset = 0;  // The connection's `received_bytes` when the batch arrived.
  };
  struct held_connection {
    connection* conn;
    std::deque<batch> batches;  // Never empty.
    bool is_paused = false;
  };
  struct held_packet {
    datagram_socket* socket;
    std::vector<std::byte> bytes;
    endpoint source;
  };

  network_fault fault_for(const std::string& name, const endpoint& source) const;
  bool should_drop(const network_fault& fault) { return random_.below(100) < fault.drop_percent; }
  held_connection* find(const connection& conn);
  time_point next_due(const held_connection& held) const;
  void deliver_due();
  void update_timer();

  event_loop& loop_;
  random_source random_;
  std::map<std::string, peer_fault> faults_;
  std::list<held_connection> connections_;
  std::multimap<time_point, held_packet> packets_;
  /// Exists only while delayed traffic is waiting, so that nothing is watched when the loop stops.
  std::unique_ptr<timer> timer_;
};

}  // namespace troupe::net
