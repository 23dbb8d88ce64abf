// Fuzzes the authorizer with sequences of requests that have arbitrary senders, method addresses and claimed
// principals. Each request is encoded and decoded, and must then get the same status from the authorizer as
// from a reference implementation.
#include <cstdint>
#include <string>

#include <fuzzer/FuzzedDataProvider.h>

#include "core/server/authorization/reference_authorization.hpp"
#include "expect.hpp"
#include "wire/call.hpp"
#include "wire/frame.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  namespace reference = security::reference;
  const auto authorizer = reference::make_authorizer();
  const auto peers = reference::peers();
  FuzzedDataProvider input(data, size);
  while (input.remaining_bytes() > 0) {
    const auto& sender = peers[input.ConsumeIntegralInRange<std::size_t>(0, peers.size() - 1)];
    const auto ordinal = input.ConsumeBool() ? input.ConsumeIntegral<std::uint16_t>()
                                             : input.ConsumeIntegralInRange<std::uint16_t>(0, 3);
    // Random 64-bit interface ids would never match a method, so mostly use ids near the real ones. Sometimes
    // subtract `ordinal`, so that the sum `id + ordinal` can equal that of a real method although the ids
    // differ.
    auto id = reference::base_id + input.ConsumeIntegralInRange<std::uint64_t>(0, 3);
    if (input.ConsumeBool()) id = input.ConsumeBool() ? id - ordinal : input.ConsumeIntegral<std::uint64_t>();
    std::string claim = input.PickValueInArray<const char*>(
        {"", "anonymous", "client:", "client:clerk", "operator:", "node:"});
    claim += input.ConsumeRandomLengthString(80);

    wire::request_envelope envelope;
    envelope.begin({"x.Vault", id, ordinal});
    if (!claim.empty()) envelope.set_on_behalf_of(claim);
    const wire::message message(wire::copy_to_frame(envelope.message()), wire::frame_limits{});
    const auto head = wire::read_request_head(message);
    fuzz::expect(
        reference::actual(authorizer, sender, head.on_behalf_of, head.method_key.interface_id,
                          head.method_key.ordinal) == reference::expected(sender, claim, id, ordinal),
        "the authorizer agrees with the reference");
  }
  return 0;
}
