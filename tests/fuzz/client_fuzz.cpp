// Checks that no sequence of messages from a client changes a member's list or keyring. The input is a
// sequence of records (see gossip_fixture.hpp), whose second field holds the flags of
// `client_harness::receive`.
#include "client_fixture.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  troupe::fuzz::client_harness harness;
  troupe::fuzz::for_each_record(std::as_bytes(std::span(data, size)),
                                [&](auto flags, auto bytes) { harness.receive(flags, bytes); });
  harness.finish();
  return 0;
}
