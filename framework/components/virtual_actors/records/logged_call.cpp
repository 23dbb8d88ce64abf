#include "virtual_actors/records/logged_call.hpp"

#include "virtual_actors/records/stored_row.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

logged_call logged_call::read(stored::LoggedCall::Reader source) {
  KJ_REQUIRE(source.hasCaller(), "a logged call has no caller");
  return {{std::string(wire::bytes_of(source.getCaller())), source.getSequence(), source.getOldestOpen(),
           source.getLostAttempts(), source.getKeepUntil(),
           std::string(wire::bytes_of(source.getIdempotencyKey())), source.getFingerprint(),
           source.getAccount(), source.getFollowsLoss()},
          source.getOutcome(),
          flat_struct::copy_of(source.getResults()),
          {read_metadata(source.getHeaders()), read_metadata(source.getTrailers())}};
}

void logged_call::write(stored::LoggedCall::Builder target) const {
  target.setCaller(wire::data_of(identity.caller));
  target.setSequence(identity.sequence);
  target.setOldestOpen(identity.oldest_open);
  target.setLostAttempts(identity.lost_attempts);
  target.setKeepUntil(identity.keep_until);
  if (!identity.idempotency_key.empty()) target.setIdempotencyKey(wire::data_of(identity.idempotency_key));
  target.setFingerprint(identity.fingerprint);
  target.setAccount(identity.account);
  target.setFollowsLoss(identity.follows_loss);
  target.setOutcome(outcome);
  target.getResults().set(results.get());
  if (metadata.empty()) return;
  write_metadata(target.initHeaders(count_of(metadata.headers)), metadata.headers);
  write_metadata(target.initTrailers(count_of(metadata.trailers)), metadata.trailers);
}

std::size_t logged_call::bytes() const {
  constexpr std::size_t fixed_bytes = 80, entry_bytes = 24;
  auto total =
      fixed_bytes + identity.caller.size() + identity.idempotency_key.size() + results.bytes().size();
  for (const auto* const entries : {&metadata.headers, &metadata.trailers})
    for (const auto& [key, value] : *entries) total += entry_bytes + key.size() + value.size();
  return total;
}

}  // namespace troupe::virtual_actors
