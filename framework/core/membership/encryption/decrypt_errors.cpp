#include "membership/encryption/decrypt_errors.hpp"

#include "membership/encryption/little_endian.hpp"

namespace troupe::security {

namespace {

std::string key_id_string(bytes_view message) {
  return to_string(key_id{load_le<std::uint32_t>(message.data() + 4)});
}

}  // namespace

std::string describe_decrypt_error(decrypt_status status, bytes_view message) {
  switch (status) {
    case decrypt_status::plaintext:
      return "the message is not encrypted, but this node requires encryption; give the sender the cluster "
             "key";
    case decrypt_status::malformed:
      return "the encrypted message is malformed or uses an unsupported format version";
    case decrypt_status::unknown_key:
      return "the message is encrypted with key " + key_id_string(message) +
             ", which this node does not have; give the sender a key of this cluster manually (see 'troupe "
             "keyring')";
    case decrypt_status::forgotten_key:
      return "the message is encrypted with key " + key_id_string(message) +
             ", which was retired and erased; give the sender the current key manually (see 'troupe "
             "keyring')";
    case decrypt_status::misdirected:
      return "the message is addressed to another process";
    case decrypt_status::replayed:
      return "the message is a replay, or is older than the replay window";
    case decrypt_status::forged:
      return "the message failed authentication; it was modified in transit, or belongs to another cluster "
             "that uses the same key";
    case decrypt_status::accepted:
      break;
  }
  TROUPE_INVARIANT(false);
}

void decrypt_errors::append_counters(metric_list& counts) const {
  const auto count_of = [&](decrypt_status status) { return counts_[static_cast<std::size_t>(status)]; };
  using enum metric_kind;
  counts.insert(
      counts.end(),
      {{counter, "gossip_plaintext_rejected", count_of(decrypt_status::plaintext),
        "Unencrypted messages rejected"},
       {counter, "gossip_malformed_ciphertexts", count_of(decrypt_status::malformed),
        "Messages that were too short or had an invalid header"},
       {counter, "gossip_unknown_keys", count_of(decrypt_status::unknown_key),
        "Messages with an unknown key"},
       {counter, "gossip_forgotten_keys", count_of(decrypt_status::forgotten_key),
        "Messages with an erased key"},
       {counter, "gossip_misdirected", count_of(decrypt_status::misdirected), "Messages for another process"},
       {counter, "gossip_replayed", count_of(decrypt_status::replayed), "Repeated or outdated messages"},
       {counter, "gossip_forged", count_of(decrypt_status::forged), "Messages that failed authentication"}});
}

}  // namespace troupe::security
