// A bad way from one node to another, for tests and drills.
#pragma once

#include <troupe/base/time.hpp>

namespace troupe::net {

struct network_fault {
  /// Added to all that goes this way.
  duration delay{0};
  /// 0 to 100. So many of gossip's packets are lost. Links lose nothing: as by TCP, each loss holds them up,
  /// for 200 ms and then twice as long as the one before. 100 cuts the way, until the fault ends.
  unsigned drop_percent = 0;

  bool is_cut() const { return drop_percent >= 100; }
  friend bool operator==(const network_fault&, const network_fault&) = default;
};

}  // namespace troupe::net
