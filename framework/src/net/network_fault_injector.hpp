// Holds back, or loses, what comes to a node by ways that have a fault. It is the receiver's doing, so it
// needs no privileges; connections are still made, and refused, as without it. All of it on the loop's
// thread.
#pragma once

#include <cstddef>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <troupe/base/random.hpp>
#include <troupe/net/network_fault.hpp>

#include "net/connection.hpp"
#include "net/datagram_socket.hpp"
#include "net/timer.hpp"

namespace troupe::net {

class network_fault_injector {
 public:
  explicit network_fault_injector(event_loop& loop);

  /// Of the way from the node of that name and address, in place of the one before. An empty fault ends it.
  void set(const std::string& name, const endpoint& address, const network_fault& what);
  /// Of the nodes whose names match the pattern.
  void end(std::string_view names);

  // False: it has come as it should. Else it is delivered later, or never.
  bool hold(connection& of, std::vector<wire::frame>& frames);
  bool hold_end(connection& of);
  bool hold(datagram_socket& of, std::span<const std::byte> packet, const endpoint& from);

  /// When it closes.
  void forget(const watched_fd& which);

 private:
  struct way {
    endpoint from;
    network_fault fault;
  };
  struct batch {
    time_point due;
    std::vector<wire::frame> frames;
    std::uint64_t up_to = 0;  // of the bytes that its link has received
  };
  struct held_link {
    connection* of;
    std::deque<batch> batches;  // never empty
    bool is_paused = false;
  };
  struct held_packet {
    datagram_socket* of;
    std::vector<std::byte> bytes;
    endpoint from;
  };

  network_fault fault_of(const std::string& name, const endpoint& from) const;
  bool loses(const network_fault& by) { return random_.below(100) < by.drop_percent; }
  held_link* find(const connection& which);
  time_point due_of(const held_link& held) const;
  void deliver_due();
  void arm();

  event_loop& loop_;
  random_source random_;
  std::map<std::string, way> ways_;
  std::list<held_link> links_;
  std::multimap<time_point, held_packet> packets_;
  std::unique_ptr<timer> timer_;  // only while something is held: it keeps the loop from ending
};

}  // namespace troupe::net
