#include "virtual_actors/records/logged_call.hpp"

#include "virtual_actors/records/entries.hpp"
#include "virtual_actors/records/stored_row.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

/// Moves the hash of the credentials out of the stored `caller`. See `LoggedCall` in stored.capnp.
void extract_credentials(call_identity& identity) {
  constexpr std::size_t id_bytes = 16, hash_bytes = 8;
  const auto end = identity.caller.find('\0', id_bytes);
  if (end == std::string::npos || identity.caller.size() != end + 1 + hash_bytes) return;
  identity.credentials = decode_number(identity.caller.substr(end + 1));
  identity.caller.resize(end + 1);
}

}  // namespace

logged_call logged_call::read(stored::LoggedCall::Reader source) {
  KJ_REQUIRE(source.hasCaller(), "a logged call has no caller");
  logged_call call{{std::string(wire::bytes_of(source.getCaller())), source.getSequence(),
                    source.getOldestOpen(), source.getLostAttempts(), source.getKeepUntil(),
                    std::string(wire::bytes_of(source.getIdempotencyKey())), source.getFingerprint(),
                    source.getAccount(), source.getFollowsLoss()},
                   source.getOutcome(),
                   flat_struct::copy_of(source.getResults()),
                   {read_metadata(source.getHeaders()), read_metadata(source.getTrailers())}};
  if (!call.identity.idempotency_key.empty()) extract_credentials(call.identity);
  return call;
}

void logged_call::write(stored::LoggedCall::Builder target) const {
  if (identity.idempotency_key.empty() || !identity.credentials)
    target.setCaller(wire::data_of(identity.caller));
  else
    target.setCaller(wire::data_of(identity.caller + encode_number(*identity.credentials)));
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
