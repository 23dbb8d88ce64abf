// Fuzzes the parser for the recorded calls that `troupe replay` reads from a file. Once a file has loaded,
// its calls must be safe to read without further checks. The input is appended to a valid file header,
// because schema_fuzz.cpp already covers the schemas in the header.
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <string>

#include <kj/io.h>
#include <sys/mman.h>

#include "load/recording.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const kj::AutoCloseFd file(::memfd_create("recording", 0));
  static const std::string header = [] {
    std::ifstream header_file(TROUPE_RECORDING_HEAD, std::ios::binary);
    return std::string(std::istreambuf_iterator<char>(header_file), {});
  }();
  kj::FdOutputStream(file.get()).write(header.data(), header.size());
  kj::FdOutputStream(file.get()).write(bytes, size);
  if (const auto recording = troupe::traffic::read_recording("/proc/self/fd/" + std::to_string(file.get())))
    for (const auto& call : recording->calls) (void)kj::str(call.params(), call.results());
  return 0;
}
