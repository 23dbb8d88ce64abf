// The work of the benchmark of goodput: a thread is kept for an exact time, and no processor.
#pragma once

#include <chrono>
#include <thread>

#include "runtime/clock.hpp"

namespace bench {

inline void work_for(troupe::duration takes) {
  // The end of it is waited for awake: a sleep lasts a little longer than it should.
  constexpr troupe::duration awake = std::chrono::microseconds(50);
  const auto end = troupe::runtime::now() + takes;
  if (takes > awake) std::this_thread::sleep_for(takes - awake);
  while (troupe::runtime::now() < end) continue;
}

}  // namespace bench
