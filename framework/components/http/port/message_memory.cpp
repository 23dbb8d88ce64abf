#include "http/port/message_memory.hpp"

#include <string>

namespace troupe::http {

error buffers_full_error(std::size_t bytes, const char* consequence) {
  return {code::resource_exhausted, "the gateway cannot buffer " + std::to_string(bytes) +
                                        " more bytes for this client; " + consequence +
                                        ". Make fewer large calls at once, or raise max_memory_bytes"};
}

result<void> reserve(permit& memory, std::size_t bytes, const char* consequence) {
  if (!memory.try_resize(counted_bytes(bytes))) return buffers_full_error(bytes, consequence);
  return {};
}

}  // namespace troupe::http
