#include "actors/clock.hpp"

#include <troupe/clock.hpp>

namespace troupe {

time_point steady_now() { return runtime::now(); }

duration wall_now() { return runtime::wall_time(); }

}  // namespace troupe
