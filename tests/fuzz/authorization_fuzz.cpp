// Sequences of requests with arbitrary senders, method addresses and claimed principals. Each passes through
// the wire format and one authorizer, and must get the status that the reference function gives it.
#include <cstdint>
#include <string>

#include <fuzzer/FuzzedDataProvider.h>

#include <troupe/detail/wire/call.hpp>
#include <troupe/wire/frame.hpp>

#include "expect.hpp"
#include "security/authorization/reference_authorization.hpp"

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
    // Mostly near the real ids, or with the same sum of id and ordinal as a real method.
    auto id = reference::base_id + input.ConsumeIntegralInRange<std::uint64_t>(0, 3);
    if (input.ConsumeBool()) id = input.ConsumeBool() ? id - ordinal : input.ConsumeIntegral<std::uint64_t>();
    std::string claim = input.PickValueInArray<const char*>(
        {"", "anonymous", "client:", "client:clerk", "operator:", "node:"});
    claim += input.ConsumeRandomLengthString(80);

    wire::request_envelope envelope;
    envelope.begin({"x.Vault", id, ordinal});
    if (!claim.empty()) envelope.set_on_behalf_of(claim);
    const wire::message message(wire::copy_to_frame(envelope.message()), wire::frame_limits{});
    const auto head = wire::head_of(message);
    fuzz::expect(reference::actual(authorizer, sender, head.on_behalf_of, head.method.interface_id,
                                   head.method.ordinal) == reference::expected(sender, claim, id, ordinal),
                 "the authorizer agrees with the reference");
  }
  return 0;
}
