#include "runtime/clock.hpp"

#include <troupe/clock.hpp>

namespace troupe {

time_point steady_now() { return runtime::now(); }

std::chrono::sys_time<duration> wall_now() { return std::chrono::sys_time<duration>(runtime::wall_time()); }

}  // namespace troupe
