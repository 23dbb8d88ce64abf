// Fuzzes `membership::decode_packet` with gossip packets, and passes the valid ones to the SWIM state
// machine.
#include "gossip_fixture.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  fuzz::gossip_harness harness;
  harness.join();
  fuzz::for_each_record(std::as_bytes(std::span(data, size)), [&](auto millis, auto bytes) {
    harness.advance_time(millis);
    const auto packet = membership::decode_packet(bytes, fuzz::cluster_id());
    if (!packet) return;
    const auto copy =
        membership::decode_packet(membership::encode(*packet, fuzz::cluster_id()), fuzz::cluster_id());
    fuzz::expect(copy && copy->updates == packet->updates, "a valid packet survives a round trip");
    harness.receive(*packet);
  });
  return 0;
}
