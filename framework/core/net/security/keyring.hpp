// The keyring: the cluster keys that a node knows, with the rotation state of each. It is a state-based CRDT
// (Shapiro et al., 2011).
//
// A key moves through three states, and never moves back:
// - held: the key decrypts messages. The held key that was selected most recently is the primary key, which
//   also encrypts.
// - retired: the key is used only to send the current keyring to a node that missed the rotation.
// - forgotten: the secret is erased. The id remains as a tombstone, so that a merge cannot bring the key
//   back.
//
// A key's state and `use_sequence` only increase, so two keyrings merge key by key, by taking the maximum of
// each. Merging is commutative and idempotent. The keyring as a whole has no version, and concurrent commands
// from two operators both take effect.
//
// A node that was offline during a rotation comes back with a retired key. Any peer that still has that key
// responds only with the current keyring, encrypted with the retired key. This works for `grace_period` after
// the retirement. A key that is retired as compromised is forgotten immediately, so such a node must be given
// the new key manually. In a cluster with certificates it always must, because nodes exchange no keyrings
// there.
//
// The same text format is used in the keyring file and between nodes:
//
//   key 3f9a01bc held use=2 c2VjcmV0IHNlY3JldCBzZWNyZXQgc2VjcmV0IHNlY3I=
//   key 51c2e07d retired use=1 at=1767225600 dGhlIG9sZCBvbmUgdGhlIG9sZCBvbmUgdGhlIG9sZCE=
//   key 00a7b3c4 forgotten use=0 at=1764547200
//
// A line may also hold just a base64 key. If there are several such lines, the first is the primary key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

#include "net/security/key.hpp"

namespace troupe::security {

/// Unix time in seconds. Clock skew between nodes affects only when a retired key is forgotten.
using wall_seconds = std::uint64_t;

/// In lifecycle order; see the top of this file.
enum class key_state : std::uint8_t { held = 0, retired = 1, forgotten = 2 };
std::string_view to_string(key_state value);

struct keyring_entry {
  key_id id;
  security::key_state state = key_state::held;
  /// The entry with the highest value is the primary (encrypting) key. `keyring::use` raises it.
  std::uint64_t use_sequence = 0;
  wall_seconds retired_at = 0;  // 0 until the key is retired.
  std::optional<key> secret;    // Empty once the key has been erased (state `forgotten`).
  friend bool operator==(const keyring_entry&, const keyring_entry&) = default;
};

enum class retirement : std::uint8_t { routine, compromised };

class keyring {
 public:
  /// Maximum number of keys whose secret has not been erased, including retired keys. A key rotation needs
  /// only a few, and each extra key is one more that a node may have to try when decrypting.
  static constexpr std::size_t max_keys = 6;
  /// Maximum number of keys whose ids are remembered (as tombstones) after their secrets were erased. Beyond
  /// this limit, the id of the key that was retired earliest is dropped.
  static constexpr std::size_t max_forgotten_keys = 6;
  /// Upper bound on the size of `to_text`, so that a keyring fits in one packet.
  static constexpr std::size_t max_text_bytes = 1060;
  /// How long after a key is retired a node that has only that key can still rejoin. 72 hours cover a long
  /// weekend.
  static constexpr wall_seconds grace_period = wall_seconds{72} * 3600;

  /// Adds a key that can decrypt (state `held`). It becomes the primary key if the keyring was empty. Errors:
  /// already_exists if the keyring has an entry for the key, in any state; resource_exhausted if it already
  /// has `max_keys` keys.
  result<key_id> install(const key& new_key);
  /// Makes key `id` the primary key, which encrypts all messages. Errors: not_found; failed_precondition if
  /// the key has been retired.
  result<void> use(key_id id);
  /// Retires a key. If `reason` is `compromised`, its secret is erased immediately, even if the key was
  /// already retired. Errors: not_found; failed_precondition if the key is the primary key.
  result<void> retire(key_id id, retirement reason, wall_seconds now);

  /// Merges `other` into this keyring. Returns true if this keyring changed.
  bool merge(const keyring& other);
  /// Erases the secrets of the keys that have been retired for at least `grace_period`. Returns true if there
  /// were any.
  bool forget_expired(wall_seconds now);

  /// Returns the key to encrypt with, or null if no key has a secret. It can be a retired key, if the two
  /// sides of a partition each retired the other's primary key.
  const keyring_entry* primary() const;
  const keyring_entry* find(key_id id) const;
  /// Returns the entries sorted by state, then by most recent use or retirement. The primary key is first.
  const std::vector<keyring_entry>& entries() const { return entries_; }
  bool empty() const { return entries_.empty(); }

  /// Returns a hash that is equal for equal keyrings. It does not reveal the secrets.
  std::uint32_t digest() const;

  friend bool operator==(const keyring&, const keyring&) = default;

 private:
  friend result<keyring> parse_keyring(std::string_view text);
  keyring_entry* find_mutable(key_id id);
  void normalize();

  std::vector<keyring_entry> entries_;  // Sorted as described at `entries()`.
};

/// Applies a command, which `troupe keyring` encrypts and sends to a node, and describes the result. The
/// commands are `install KEY`, `use ID`, `retire ID` and `retire ID compromised`. Returns invalid_argument if
/// the command is malformed, or the error from the `keyring` method. On error, `keys` is unchanged.
result<std::string> apply_keyring_command(std::string_view command, wall_seconds now, keyring& keys);

/// Serializes a keyring. The result contains the secrets.
std::string to_text(const keyring& keys);
/// Parses the text format. Returns invalid_argument, with the line number, on failure. The error never
/// includes a secret.
result<keyring> parse_keyring(std::string_view text);

}  // namespace troupe::security
