// Fuzzes `membership::decode_sync` with push-pull sync messages, and passes the valid ones to the SWIM state
// machine. Each message in the input is preceded by a delay (see gossip_fixture.hpp). If the first delay is
// odd, the node under test initiates the sync; otherwise it is the responder.
#include "gossip_fixture.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  fuzz::gossip_harness harness;
  bool is_first = true;
  fuzz::for_each_record(std::as_bytes(std::span(data, size)), [&](auto millis, auto bytes) {
    if (std::exchange(is_first, false) && millis % 2 == 1) (void)harness.dial();
    harness.advance_time(millis);
    const auto message = membership::decode_sync(bytes, fuzz::cluster_id());
    if (!message) return;
    const auto copy =
        membership::decode_sync(membership::encode(*message, fuzz::cluster_id()), fuzz::cluster_id());
    fuzz::expect(copy && *copy == *message, "a valid sync message survives a round trip");
    (void)harness.receive(*message);
  });
  return 0;
}
