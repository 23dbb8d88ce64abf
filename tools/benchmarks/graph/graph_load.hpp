// What users of the benchmark's graph ask for, and what of it they get: the same for whoever serves it.
//
//   front --- search ------ stock        to browse
//         \-- cart -------- stock x 2    to buy,
//          \- payment                    which ends with this one
//
// The stock is what is full first: its replicas work for `takes` on a request, one at a time, and the others'
// have a quarter of that to do, the front's an eighth.
#pragma once

#include <load_generator/steady_load.hpp>
#include <vector>

#include <troupe/base/time.hpp>

namespace bench {

inline constexpr auto patience = std::chrono::milliseconds(500);

struct graph_settings {
  std::vector<double> loads = {.8, 1.5, 3};
  double surge = 6;
  double takes_ms = 2;
  unsigned replicas = 2;
  double seconds = 10;

  troupe::duration takes(double part = 1) const { return troupe::from_seconds(part * takes_ms / 1000); }
};

/// Of a program's command line. False: it has said what is wrong, or what it can do, and ends with `status`.
bool read(int argc, char** argv, graph_settings& into, int& status);

struct graph_users {
  troupe::load::steady_load::maker browse, buy;
};

/// Every load in turn, a line for each.
void measure(const graph_settings& how, const graph_users& who);

}  // namespace bench
