#include "security/decrypt_errors.hpp"

#include "security/little_endian.hpp"

namespace troupe::security {

namespace {

std::string id_in(bytes_view sealed) { return to_string(key_id{get<std::uint32_t>(sealed.data() + 4)}); }

}  // namespace

std::string refusal_text(decrypt_status why, bytes_view what) {
  switch (why) {
    case decrypt_status::unsealed:
      return "it is not sealed, and this node has a key: give the same key to its sender";
    case decrypt_status::malformed:
      return "it is no sealed message of this version";
    case decrypt_status::unknown_key:
      return "it is sealed with key " + id_in(what) +
             ", which this node does not have: give its sender a key of this cluster by hand, see troupe "
             "keyring";
    case decrypt_status::forgotten_key:
      return "it is sealed with key " + id_in(what) +
             ", which was retired for good: give its sender the key of today by hand, see troupe keyring";
    case decrypt_status::misdirected:
      return "it is for another process";
    case decrypt_status::replayed:
      return "it was heard before, or is too old to know";
    case decrypt_status::forged:
      return "its seal is broken: it was altered on the way, or is of another cluster with the same key";
    case decrypt_status::accepted:
      break;
  }
  TROUPE_INVARIANT(false);
}

void decrypt_errors::count(event_counts& into) const {
  const auto refused = [&](decrypt_status why) { return times_[static_cast<std::size_t>(why)]; };
  into.insert(into.end(), {{"gossip_plaintext_rejected", refused(decrypt_status::unsealed)},
                           {"gossip_malformed_ciphertexts", refused(decrypt_status::malformed)},
                           {"gossip_unknown_keys", refused(decrypt_status::unknown_key)},
                           {"gossip_forgotten_keys", refused(decrypt_status::forgotten_key)},
                           {"gossip_misdirected", refused(decrypt_status::misdirected)},
                           {"gossip_replayed", refused(decrypt_status::replayed)},
                           {"gossip_forged", refused(decrypt_status::forged)}});
}

}  // namespace troupe::security
