// A file that `troupe replay` is given: its schema and its calls, which are read without doubt afterwards.
#include <cstddef>
#include <cstdint>
#include <string>

#include <kj/io.h>
#include <sys/mman.h>

#include "traffic/recording.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const kj::AutoCloseFd file(::memfd_create("recording", 0));
  kj::FdOutputStream(file.get()).write(bytes, size);
  if (const auto read = troupe::traffic::read_recording("/proc/self/fd/" + std::to_string(file.get())))
    for (const auto& each : read->calls) (void)kj::str(each.params(), each.results());
  return 0;
}
