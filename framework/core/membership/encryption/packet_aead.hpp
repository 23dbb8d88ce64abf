// The AEAD message format for gossip. A sealed message is encrypted, authenticated, bound to one recipient,
// and protected against replay.
//
//   offset  size  field
//        0     1  magic byte 0xe5
//        1     1  format version, 1
//        2     1  `content_type`
//        3     1  zero
//        4     4  key id
//        8     8  `recipient::instance`
//       16    16  the sender's salt
//       32     8  sequence number
//       40     4  digest of the sender's keyring (encrypted)
//       44     4  zero (encrypted)
//       48     n  payload (encrypted)
//     48+n    16  authentication tag
//
// Integers are little-endian. The digest lets a receiver detect that the keyrings differ, which is how key
// changes spread (see gossip_encryption.hpp).
//
// Nonces. Each process generates a random 128-bit salt at startup, and derives its own key from the cluster
// key and the salt (HKDF-SHA256). The nonce is a sequence number that starts at 0, and a new salt is
// generated after 2^32 messages. Nonce uniqueness therefore depends on neither disks nor clocks, and a salt
// collision is negligibly unlikely. The exception is a cloned running machine, whose copies share a salt and
// a sequence number. Restart the processes after restoring a memory snapshot.
//
// Associated data. The header, the recipient's id and the cluster name are authenticated. A message for
// another node, or from another cluster that uses the same key, fails to open.
//
// Replay protection. The receiver keeps a window of sequence numbers for each sending process
// (replay_window.hpp). Because the recipient's identity is authenticated, a recorded message cannot be
// replayed to another node, or to this node after a restart has cleared its windows. The table of windows is
// bounded and evicts the least recently seen sender, whose old messages could then be accepted once more.
// That is harmless, because the membership protocol ignores outdated updates. Only authenticated messages add
// entries, so an outsider cannot force evictions. A message for an earlier epoch of this node opens but is
// flagged. It may be a replay, so the only permitted reaction is to notify the sender of the restart.
//
// Threat model:
// - An outsider has no cluster key, but can observe, drop, delay, replay, modify and inject packets. It sees
//   sizes, timing, addresses, key ids, salts, sequence numbers and the start time of the receiver. It cannot
//   read, modify, forge or replay a message. Drops and delays are handled like any other network problem. A
//   forged packet costs a node 2.5 us, and a valid one 0.5 us.
// - An insider has a cluster key. It is indistinguishable from any other member, and can forge updates about
//   any node. Without certificates, a new key is distributed under the old one, so an attacker who has the
//   old key gets the new key too. After a key is stolen from such a cluster, distribute the new key manually.
// - There is no forward secrecy. A key that is stolen later decrypts recorded traffic.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/ids.hpp>

#include "membership/encryption/replay_window.hpp"
#include "net/security/cipher.hpp"
#include "net/security/keyring.hpp"

namespace troupe::security {

/// The number of bytes that encryption adds to a message.
inline constexpr std::size_t sealed_overhead_bytes = 64;

/// Writes `value` to the first `sizeof value` bytes of `output`, in little-endian order.
template <class Number>
void store_le(std::byte* output, Number value) {
  for (std::size_t i = 0; i < sizeof value; ++i) output[i] = static_cast<std::byte>(value >> 8 * i);
}

template <class Number>
Number load_le(const std::byte* input) {
  Number value = 0;
  for (std::size_t i = 0; i < sizeof value; ++i) value |= std::to_integer<Number>(input[i]) << 8 * i;
  return value;
}

using salt = std::array<std::byte, 16>;
salt generate_salt();

/// The type of an encrypted payload. A gossip `packet` is sent over UDP. A state exchange (`sync`) and a key
/// rotation `command` are sent over streams. A `keyring` can be sent either way.
enum class content_type : std::uint8_t { packet = 1, keyring = 2, sync = 3, command = 4 };

/// Uniquely identifies an encrypted message.
struct message_id {
  security::salt salt{};
  std::uint64_t sequence = 0;
};

/// The addressee of a message: either one process instance (epoch) of a node, or the sender of the message
/// being responded to.
struct recipient {
  enum class kind : std::uint8_t { node, sender };
  static recipient for_node(const identity& node_identity);
  static recipient for_response_to(const message_id& request);

  recipient::kind kind = kind::node;
  std::array<std::byte, 16> id{};  // The node id or, for a response, the `message_id::salt` of the request.
  /// Identifies the node's process (its `epoch`), or is the sequence number of the request.
  std::uint64_t instance = 0;
};

/// The result of decrypting a message.
enum class decrypt_status : std::uint8_t {
  accepted,
  plaintext,      // The message is plaintext.
  malformed,      // The message is too short, or its header is invalid.
  unknown_key,    // The key is not in the keyring.
  forgotten_key,  // The key was rotated out, and its secret has been erased.
  misdirected,    // The message is addressed to another recipient.
  replayed,       // The message was seen before, or is older than the replay window.
  forged,         // Authentication failed: the message was modified, forged, or sent by another cluster.
};

/// Whether a message is addressed to this process or to an earlier instance of the same node.
enum class target_epoch : std::uint8_t { current, earlier };

struct opened_message {
  content_type type = content_type::packet;
  target_epoch target = target_epoch::current;
  key_id used_key;
  std::uint32_t keyring_digest = 0;  // The digest of the sender's keyring.
  message_id id;
  std::vector<std::byte> payload;
};

/// Returns true if `bytes` start with the magic byte of an encrypted message. No plaintext message starts
/// with it.
bool looks_sealed(bytes_view bytes);
/// Returns the id of a message. REQUIRES: `sealed` was returned by `packet_aead::seal`.
message_id message_id_of(bytes_view sealed);

/// Encrypts (seals) outgoing messages and decrypts (opens) incoming ones. Not thread-safe.
class packet_aead {
 public:
  /// `initial_salt` must be newly generated and used for nothing else. `max_senders` limits the number of
  /// senders that are tracked for replay protection.
  packet_aead(std::string cluster, const salt& initial_salt, std::size_t max_senders);

  /// Sets the cluster name on a node that started without knowing it.
  void set_cluster_name(std::string cluster) { cluster_ = std::move(cluster); }

  /// Encrypts `payload` for `receiver`. REQUIRES: `entry` has a secret.
  std::vector<std::byte> seal(const keyring_entry& entry, content_type type, const recipient& receiver,
                              std::uint32_t keyring_digest, bytes_view payload);

  /// Decrypts a message addressed to `self`, using any key in `keys` that still has its secret. `output` is
  /// valid only if the result is `accepted`. On failure, `output.payload` may have been cleared.
  decrypt_status open(bytes_view sealed, const keyring& keys, const recipient& self, opened_message& output);

  std::size_t sender_count() const { return senders_.size(); }
  std::uint64_t evicted() const { return evicted_; }

 private:
  /// The cached key and replay window of one sending process, which is identified by its salt.
  struct sender_state {
    security::salt salt;
    key_id used_key;
    key derived_key;
    replay_window window;
  };
  using sender_list = std::list<sender_state>;

  key derive(const keyring_entry& entry, const salt& sender_salt);
  bytes_view build_associated_data(bytes_view encoded_header, const recipient& receiver);
  void record_message(std::optional<sender_list::iterator> existing, sender_state sender,
                      std::uint64_t sequence);

  std::string cluster_;
  std::size_t max_senders_;
  cipher cipher_;
  std::vector<std::byte> associated_data_;

  salt salt_;
  std::uint64_t next_sequence_ = 0;
  /// The id of the keyring key that `seal` last used, and the encryption key derived from it, cached for
  /// reuse.
  std::optional<std::pair<key_id, key>> sealing_key_;

  sender_list senders_;  // In LRU order, most recently seen first.
  std::map<salt, sender_list::iterator> senders_by_salt_;
  std::uint64_t evicted_ = 0;
};

}  // namespace troupe::security
