#include "wire/reader_guard.hpp"

namespace troupe::wire {

constinit std::atomic<reader_guard> installed_reader_guard = nullptr;

}  // namespace troupe::wire
