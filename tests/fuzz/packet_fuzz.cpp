// Gossip from the network: membership::decode_packet, and membership::swim::receive with what comes of it.
#include "gossip_stage.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  fuzz::gossip_stage stage;
  fuzz::each_piece(std::as_bytes(std::span(data, size)), [&](auto millis, auto bytes) {
    stage.pass(millis);
    const auto packet = membership::decode_packet(bytes, fuzz::cluster());
    if (!packet) return;
    const auto again =
        membership::decode_packet(membership::encode(*packet, fuzz::cluster()), fuzz::cluster());
    fuzz::expect(again && again->updates == packet->updates, "what is accepted can be said again");
    stage.receive(*packet);
  });
  return 0;
}
