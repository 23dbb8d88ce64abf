// Gossip encryption and online key rotation. All gossip is encrypted here before it is sent and decrypted
// here when it arrives. Without keys, messages pass through unchanged. The class has no clock, threads or
// logger; it reports events to its `owner` (see membership/keyring_manager.hpp). It is not thread-safe.
//
// Keyring changes spread by gossip. Every encrypted message carries a digest of the sender's keyring. A node
// that sees a digest different from its own sends its keyring to the sender, which merges it and sends the
// result back if the two still differ. A change therefore spreads about as fast as any other update, and a
// node that was offline catches up with its first packet.
//
// A message that uses a retired key changes nothing. It only causes the current keyring to be sent back. If a
// peer does not respond on an outbound stream, the node tries its other keys in turn. This lets the two sides
// of a partition find a shared key after both have rotated keys.
//
// In a cluster with certificates, only an operator may change keys. There, `disable_keyring_exchange` turns
// all of this off: the node neither sends nor accepts keyrings, and only `run_command` changes its keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/metric.hpp"
#include "membership/encryption/packet_aead.hpp"
#include "net/security/keyring.hpp"

namespace troupe::security {

class gossip_encryption {
 public:
  class owner {
   public:
    virtual ~owner() = default;
    enum class severity : std::uint8_t { warning, error };
    virtual void on_notice(severity notice_severity, const std::string& text) = 0;
    virtual void on_keyring_changed(const keyring& keys) = 0;
  };

  /// `self` identifies this process, and `node_name` is used in errors. `max_members` sizes the replay
  /// protection tables. `listener` must outlive this object, and is not called from the constructor.
  gossip_encryption(const identity& self, std::string node_name, const std::string& cluster, keyring keys,
                    std::size_t max_members, owner& listener);

  /// Returns true if the keyring is not empty. Once enabled, encryption is never disabled.
  bool is_enabled() const { return !keyring_.empty(); }
  const keyring& keys() const { return keyring_; }

  /// Sets the cluster name on a node that started without knowing it.
  void set_cluster_name(const std::string& cluster) {
    packet_aead_.set_cluster_name(cluster);
    stream_aead_.set_cluster_name(cluster);
  }
  /// Accepts plaintext messages from now on, in addition to encrypted ones. A plaintext stream gets plaintext
  /// responses.
  void allow_plaintext() { allows_plaintext_ = true; }
  /// Stops sending keyrings to peers and accepting keyrings from them.
  void disable_keyring_exchange() { exchanges_keyrings_ = false; }
  bool exchanges_keyrings() const { return exchanges_keyrings_; }
  /// Call it when this node has switched to a new epoch.
  void set_identity(const identity& self) { self_ = self; }

  // --- Packets ---

  /// Encrypts `packet` for `receiver`. Returns an empty vector, and counts the failure, if `receiver` is
  /// unset or no usable key remains.
  std::vector<std::byte> encrypt(std::vector<std::byte> packet, const identity& receiver);

  struct decrypted_packet {
    std::vector<std::byte> packet;
    target_epoch target = target_epoch::current;
    key_id used_key;
    bool keyring_differs = false;  // The sender's keyring differs from this node's.
    // True if the sender used a cluster key that has been rotated out. The payload must then be ignored.
    bool used_retired_key = false;
  };
  /// Decrypts a packet. Returns nullopt if the packet was rejected, or if it was a keyring update, which is
  /// handled internally. Call `take_outgoing` afterwards to collect any response.
  std::optional<decrypted_packet> decrypt(bytes_view packet, const endpoint& source, time_point now);
  /// Queues a packet that sends this node's keyring to `sender`, if `received` shows that their keyrings
  /// differ. Returns true if `received` was encrypted with a retired key, in which case the caller must
  /// ignore its payload.
  bool reconcile_keyring(const decrypted_packet& received, const identity& sender, const endpoint& address,
                         time_point now);

  struct outgoing_packet {
    endpoint destination;
    std::vector<std::byte> packet;
  };
  /// Returns and clears the keyring updates that are waiting to be sent.
  std::vector<outgoing_packet> take_outgoing() { return std::exchange(outgoing_, {}); }
  /// Returns and clears the address of a peer that used a key that this node does not have. At most one
  /// address is recorded every 100 ms. If it belongs to a member, the caller should open a stream to it,
  /// because streams try each key in turn and may find a shared one.
  std::optional<endpoint> take_unknown_key_sender() {
    return std::exchange(unknown_key_sender_, std::nullopt);
  }

  // --- Streams ---

  /// The encryption state of one stream. The two sides take turns, and each message is authenticated as the
  /// response to the previous one. An inbound stream starts with the default state.
  struct stream_state {
    identity peer;  // `peer` and `address` are set only on outbound streams.
    endpoint address;
    std::optional<key_id> used_key;
    std::optional<message_id> last_sent;
    std::optional<message_id> last_received;
    // The peer sent its keyring instead of a response, and that changed this node's keyring.
    bool keyring_updated = false;
    bool is_plaintext = false;  // The peer does not encrypt.
    /// One side has a client or operator certificate. Its messages are protected by TLS alone, and never
    /// touch the keyring.
    bool is_certified_client = false;
  };
  /// Chooses a key for a new outbound stream. `peer` is the identity that the other side claimed in the
  /// handshake.
  stream_state make_outbound_stream(const identity& peer, const endpoint& address) const;
  /// Encrypts the next message of `stream`. Returns an empty vector if the stream's key is no longer
  /// available.
  std::vector<std::byte> encrypt(stream_state& stream, std::vector<std::byte> message);
  /// Decrypts the next message of `stream`. Returns unauthenticated if the message is rejected, or
  /// unavailable if it uses a retired key. If `final_message` is then not empty, the caller must send it
  /// before closing the stream. Call `take_outgoing` afterwards.
  result<std::vector<std::byte>> decrypt(stream_state& stream, bytes_view message,
                                         std::vector<std::byte>& final_message);
  /// Handles the close of an outbound stream; call it once per stream. Returns true if the stream may have
  /// failed because of its encryption key and should be retried immediately with another key. Consecutive
  /// attempts are limited to the number of keys.
  bool finish_stream(const stream_state& stream);

  // --- Keys ---

  /// Decrypts and runs a keyring command (see keyring.hpp), and returns a description of the result.
  /// `now` is Unix time in seconds. Errors: failed_precondition if encryption is disabled; unauthenticated
  /// unless the command is encrypted with a key that is in the keyring and not retired; any error from
  /// `apply_keyring_command`.
  result<std::string> run_command(bytes_view command, std::uint64_t now);
  /// Erases retired keys whose grace period has ended. Call this periodically. `now` is Unix time in seconds.
  void expire_keys(std::uint64_t now);
  void append_counters(metric_list& counts) const;

 private:
  recipient self() const { return recipient::for_node(self_); }
  void record_rejection(decrypt_status status, const std::string& source, bytes_view message);
  bool is_retired(key_id id) const;
  void record_retired_key(key_id id, const std::string& source);
  std::optional<keyring> read_keyring(bytes_view text);
  bool merge_keyring(const keyring& peer_keyring);
  error receive_keyring(stream_state& stream, const opened_message& opened);
  void send_keyring(const identity& peer, const endpoint& address, key_id shared_key, time_point now);
  void queue_keyring(const identity& peer, const endpoint& address, const keyring_entry& shared_key);

  identity self_;
  std::string node_name_;
  owner& owner_;
  keyring keyring_;
  bool allows_plaintext_ = false;
  bool exchanges_keyrings_ = true;
  packet_aead packet_aead_;
  packet_aead stream_aead_;
  std::vector<outgoing_packet> outgoing_;
  std::optional<endpoint> unknown_key_sender_;
  time_point next_unknown_key_report_ = time_point::min();

  /// For each peer, how many consecutive outbound streams got no response. The count selects the next key to
  /// try.
  std::map<node_id, std::size_t> failed_streams_;
  std::uint32_t keyring_update_budget_ = 0;
  time_point budget_window_start_ = time_point::min();

  std::map<decrypt_status, std::uint64_t> rejections_;
  std::uint64_t plaintext_packets_ = 0, unencryptable_messages_ = 0, keyring_updates_sent_ = 0,
                keyring_updates_withheld_ = 0, keyring_updates_received_ = 0, retired_key_messages_ = 0;
};

}  // namespace troupe::security
