#include "membership/encryption/gossip_encryption.hpp"

#include <algorithm>
#include <utility>

namespace troupe::security {

namespace {

/// This node sends its keyring to peers at most this many times per `keyring_update_window`. That is enough
/// for a key change to spread at gossip speed, but too few for an attacker to amplify traffic by replaying
/// old packets.
constexpr std::uint32_t max_keyring_updates = 20;
constexpr duration keyring_update_window = std::chrono::seconds(1);
/// Minimum interval between reports of a sender that uses an unknown key.
constexpr duration unknown_key_report_interval = std::chrono::milliseconds(100);
/// Maximum number of entries in `failed_streams_`.
constexpr std::size_t max_tracked_peers = 256;
/// Size of the sender's identity (node id and start timestamp), which precedes the keyring in a keyring
/// update packet.
constexpr std::size_t sender_id_bytes = 16;

bytes_view to_bytes(std::string_view text) { return std::as_bytes(std::span(text)); }

std::string_view to_string_view(bytes_view bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

std::string key_id_string(bytes_view message) {
  return to_string(key_id{load_le<std::uint32_t>(message.data() + 4)});
}

/// Explains why `message` was rejected and, if possible, how to fix the cause.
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

}  // namespace

gossip_encryption::gossip_encryption(const identity& self, std::string node_name, const std::string& cluster,
                                     keyring keys, std::size_t max_members, owner& listener)
    : self_(self),
      node_name_(std::move(node_name)),
      owner_(listener),
      keyring_(std::move(keys)),
      packet_aead_(cluster, generate_salt(), 2 * max_members),
      stream_aead_(cluster, generate_salt(), 2 * max_members) {}

// --- Packets ---------------------------------------------------------------------------------------

std::vector<std::byte> gossip_encryption::encrypt(std::vector<std::byte> packet, const identity& receiver) {
  if (!is_enabled()) return packet;
  const auto* const entry = keyring_.primary();
  if (entry == nullptr || !receiver.node) {
    ++unencryptable_messages_;
    return {};
  }
  return packet_aead_.seal(*entry, content_type::packet, recipient::for_node(receiver), keyring_.digest(),
                           packet);
}

std::optional<gossip_encryption::decrypted_packet> gossip_encryption::decrypt(bytes_view packet,
                                                                              const endpoint& source,
                                                                              time_point now) {
  if ((!is_enabled() || allows_plaintext_) && !looks_sealed(packet)) {
    plaintext_packets_ += is_enabled() ? 1 : 0;
    return decrypted_packet{{packet.begin(), packet.end()}};
  }
  opened_message opened;
  auto status = packet_aead_.open(packet, keyring_, self(), opened);
  if (status == decrypt_status::accepted && opened.type != content_type::packet &&
      opened.type != content_type::keyring)
    status = decrypt_status::malformed;
  if (status != decrypt_status::accepted) {
    record_rejection(status, to_string(source), packet);
    const bool lacks_key = status == decrypt_status::unknown_key || status == decrypt_status::forgotten_key;
    if (lacks_key && exchanges_keyrings_ && now >= next_unknown_key_report_) {
      unknown_key_sender_ = source;
      next_unknown_key_report_ = now + unknown_key_report_interval;
    }
    return std::nullopt;
  }
  const bool used_retired_key = is_retired(opened.used_key);
  if (used_retired_key) record_retired_key(opened.used_key, to_string(source));
  if (opened.type == content_type::packet)
    return decrypted_packet{std::move(opened.payload), opened.target, opened.used_key,
                            opened.keyring_digest != keyring_.digest(), used_retired_key};
  if (used_retired_key || opened.payload.size() < sender_id_bytes || opened.target == target_epoch::earlier)
    return std::nullopt;
  const identity sender{{load_le<std::uint64_t>(opened.payload.data())},
                        {load_le<std::uint64_t>(opened.payload.data() + 8)}};
  const auto peer_keyring = read_keyring(bytes_view(opened.payload).subspan(sender_id_bytes));
  if (!peer_keyring) return std::nullopt;
  merge_keyring(*peer_keyring);
  if (keyring_.digest() != opened.keyring_digest) send_keyring(sender, source, opened.used_key, now);
  return std::nullopt;
}

bool gossip_encryption::reconcile_keyring(const decrypted_packet& received, const identity& sender,
                                          const endpoint& address, time_point now) {
  // Do not send the keyring in response to a packet addressed to an earlier run of this node. The packet may
  // be a replay, and replays could exhaust the rate limit on sending the keyring.
  if (received.target == target_epoch::current && (received.keyring_differs || received.used_retired_key))
    send_keyring(sender, address, received.used_key, now);
  return received.used_retired_key;
}

void gossip_encryption::send_keyring(const identity& peer, const endpoint& address, key_id shared_key,
                                     time_point now) {
  if (!exchanges_keyrings_) return;
  if (now - keyring_update_window >= budget_window_start_) {
    budget_window_start_ = now;
    keyring_update_budget_ = max_keyring_updates;
  }
  // The update is encrypted with `shared_key`, which the peer is known to have. Send nothing if merging the
  // peer's keyring has just erased that key's secret.
  const auto* const entry = keyring_.find(shared_key);
  if (keyring_update_budget_ == 0 || entry == nullptr || !entry->secret)
    return void(++keyring_updates_withheld_);
  --keyring_update_budget_;
  queue_keyring(peer, address, *entry);
}

void gossip_encryption::queue_keyring(const identity& peer, const endpoint& address,
                                      const keyring_entry& shared_key) {
  ++keyring_updates_sent_;
  std::vector<std::byte> message(sender_id_bytes);
  store_le(message.data(), self_.node.value);
  store_le(message.data() + 8, self_.epoch.value);
  const auto text = to_text(keyring_);
  message.insert(message.end(), to_bytes(text).begin(), to_bytes(text).end());
  outgoing_.push_back({address, packet_aead_.seal(shared_key, content_type::keyring,
                                                  recipient::for_node(peer), keyring_.digest(), message)});
}

/// Parses a keyring that a peer has sent. Returns nullopt if it is malformed or this node accepts none.
std::optional<keyring> gossip_encryption::read_keyring(bytes_view text) {
  if (!exchanges_keyrings_) return std::nullopt;
  ++keyring_updates_received_;
  auto peer_keyring = parse_keyring(to_string_view(text));
  if (peer_keyring) return std::move(*peer_keyring);
  owner_.on_notice(owner::severity::error,
                   "ignored a malformed keyring from an authenticated peer: " + peer_keyring.error().message);
  return std::nullopt;
}

/// Returns true if this node's keyring has changed.
bool gossip_encryption::merge_keyring(const keyring& peer_keyring) {
  const bool has_changed = keyring_.merge(peer_keyring);
  if (has_changed) owner_.on_keyring_changed(keyring_);
  return has_changed;
}

bool gossip_encryption::is_retired(key_id id) const {
  const auto* const entry = keyring_.find(id);
  return entry == nullptr || entry->state != key_state::held;
}

void gossip_encryption::record_retired_key(key_id id, const std::string& source) {
  if (++retired_key_messages_ > 1 || exchanges_keyrings_) return;
  owner_.on_notice(owner::severity::warning,
                   "ignored a message from " + source + ": it is encrypted with the retired key " +
                       to_string(id) +
                       "; if the sender missed a key rotation, restart it with the current keyring file");
}

void gossip_encryption::record_rejection(decrypt_status status, const std::string& source,
                                         bytes_view message) {
  // Log each reason only once, so that a flood of invalid messages cannot fill the log.
  if (++rejections_[status] > 1 || status == decrypt_status::replayed) return;
  owner_.on_notice(owner::severity::warning,
                   is_enabled()
                       ? "ignored a message from " + source + ": " + describe_decrypt_error(status, message)
                       : "ignored an encrypted message from " + source +
                             ": this node has no cluster key; set its 'keyring' option to join that cluster");
}

// --- Streams ---------------------------------------------------------------------------------------

gossip_encryption::stream_state gossip_encryption::make_outbound_stream(const identity& peer,
                                                                        const endpoint& address) const {
  stream_state stream{.peer = peer, .address = address};
  std::vector<key_id> usable_keys;
  for (const auto& entry : keyring_.entries())
    if (entry.secret) usable_keys.push_back(entry.id);
  const auto failures = failed_streams_.find(peer.node);
  const auto attempt = failures == failed_streams_.end() ? 0 : failures->second;
  if (!usable_keys.empty()) stream.used_key = usable_keys[attempt % usable_keys.size()];
  return stream;
}

std::vector<std::byte> gossip_encryption::encrypt(stream_state& stream, std::vector<std::byte> message) {
  if (!is_enabled() || stream.is_plaintext || stream.is_certified_client) return message;
  const auto* const entry = stream.used_key ? keyring_.find(*stream.used_key) : nullptr;
  if (entry == nullptr || !entry->secret) {
    ++unencryptable_messages_;
    return {};
  }
  const auto receiver = stream.last_received ? recipient::for_response_to(*stream.last_received)
                                             : recipient::for_node(stream.peer);
  auto ciphertext = stream_aead_.seal(*entry, content_type::sync, receiver, keyring_.digest(), message);
  stream.last_sent = message_id_of(ciphertext);
  return ciphertext;
}

result<std::vector<std::byte>> gossip_encryption::decrypt(stream_state& stream, bytes_view message,
                                                          std::vector<std::byte>& final_message) {
  if (stream.is_certified_client || ((!is_enabled() || allows_plaintext_) && !looks_sealed(message))) {
    stream.is_plaintext = true;
    return std::vector<std::byte>(message.begin(), message.end());
  }
  const bool is_first_message = !stream.last_sent;
  opened_message opened;
  auto status = stream_aead_.open(
      message, keyring_, is_first_message ? self() : recipient::for_response_to(*stream.last_sent), opened);
  if (status == decrypt_status::accepted && opened.target == target_epoch::earlier)
    status = decrypt_status::misdirected;
  if (status == decrypt_status::accepted && opened.type != content_type::sync &&
      (opened.type != content_type::keyring || !stream.peer.node))
    status = decrypt_status::malformed;
  if (status != decrypt_status::accepted) {
    record_rejection(status, "a stream", message);
    return error{code::unauthenticated,
                 is_enabled()
                     ? "rejected a membership sync message: " + describe_decrypt_error(status, message)
                     : "received an encrypted message, but this node has no cluster key"};
  }
  stream.last_received = opened.id;
  stream.used_key = opened.used_key;
  if (opened.type == content_type::keyring) return receive_keyring(stream, opened);
  // Check every message, because a subscription outlasts key rotations.
  if (!is_retired(opened.used_key)) return std::move(opened.payload);
  record_retired_key(opened.used_key, "a stream");
  if (exchanges_keyrings_ && !stream.peer.node)
    final_message = stream_aead_.seal(*keyring_.find(opened.used_key), content_type::keyring,
                                      recipient::for_response_to(opened.id), keyring_.digest(),
                                      to_bytes(to_text(keyring_)));
  // This is not a rejection of this node. The peer is behind, and may still get the current key.
  return error{code::unavailable, "the peer used the retired key " + to_string(opened.used_key)};
}

/// Handles a keyring that a peer has sent instead of a response, because it has retired the stream's key.
/// Returns the reason for which the stream ends.
error gossip_encryption::receive_keyring(stream_state& stream, const opened_message& opened) {
  const auto peer_keyring = read_keyring(opened.payload);
  const auto* const peer_key = peer_keyring ? peer_keyring->primary() : nullptr;
  if (peer_key != nullptr && !is_retired(opened.used_key)) {
    stream.keyring_updated = merge_keyring(*peer_keyring);
  } else if (peer_key != nullptr && keyring_.find(peer_key->id) == nullptr) {
    // Both sides have rotated keys during a partition. A keyring that arrives under a retired key must not be
    // merged. Instead, send this node's keyring under the peer's current key, so that the peer can merge it.
    queue_keyring(stream.peer, stream.address, *peer_key);
  }
  return {code::unauthenticated,
          "this node used a retired key, so the peer replied only with the current keyring"};
}

bool gossip_encryption::finish_stream(const stream_state& stream) {
  if (stream.last_received) failed_streams_.erase(stream.peer.node);
  if (stream.last_received || !stream.last_sent) return stream.keyring_updated;
  if (failed_streams_.size() >= max_tracked_peers && !failed_streams_.contains(stream.peer.node))
    return false;
  const auto attempt = ++failed_streams_[stream.peer.node];
  const auto key_count =
      std::ranges::count_if(keyring_.entries(), [](const auto& entry) { return entry.secret.has_value(); });
  return key_count > 0 && attempt % static_cast<std::size_t>(key_count) != 0;
}

// --- Keys ------------------------------------------------------------------------------------------

result<std::string> gossip_encryption::run_command(bytes_view command, std::uint64_t now) {
  if (!is_enabled())
    return error{
        code::failed_precondition,
        "node " + node_name_ + " has no cluster key; start it with the option 'keyring' set to a key file"};
  opened_message opened;
  auto status = stream_aead_.open(command, keyring_, self(), opened);
  if (status == decrypt_status::accepted &&
      (opened.type != content_type::command || opened.target == target_epoch::earlier))
    status = decrypt_status::misdirected;
  if (status != decrypt_status::accepted || is_retired(opened.used_key)) {
    if (status != decrypt_status::accepted) record_rejection(status, "a keyring command", command);
    return error{code::unauthenticated,
                 "node " + node_name_ + " rejected the keyring command: " +
                     (status == decrypt_status::accepted ? "the command is encrypted with a retired key"
                                                         : describe_decrypt_error(status, command))};
  }
  auto updated = keyring_;
  auto outcome = apply_keyring_command(to_string_view(opened.payload), now, updated);
  if (!outcome || updated == keyring_) return outcome;
  keyring_ = std::move(updated);
  owner_.on_keyring_changed(keyring_);
  return outcome;
}

void gossip_encryption::expire_keys(std::uint64_t now) {
  if (keyring_.forget_expired(now)) owner_.on_keyring_changed(keyring_);
}

void gossip_encryption::append_counters(metric_list& counts) const {
  const auto count_of = [&](decrypt_status status) {
    return rejections_.contains(status) ? rejections_.at(status) : 0;
  };
  using enum decrypt_status;
  using enum metric_kind;
  counts.insert(
      counts.end(),
      {{counter, "gossip_plaintext_rejected", count_of(plaintext), "Unencrypted messages rejected"},
       {counter, "gossip_malformed_ciphertexts", count_of(malformed),
        "Messages that were too short or had an invalid header"},
       {counter, "gossip_unknown_keys", count_of(unknown_key), "Messages with an unknown key"},
       {counter, "gossip_forgotten_keys", count_of(forgotten_key), "Messages with an erased key"},
       {counter, "gossip_misdirected", count_of(misdirected), "Messages for another process"},
       {counter, "gossip_replayed", count_of(replayed), "Repeated or outdated messages"},
       {counter, "gossip_forged", count_of(forged), "Messages that failed authentication"},
       {counter, "gossip_plaintext_accepted", plaintext_packets_, "Unencrypted messages accepted"},
       {counter, "gossip_retired_key_messages", retired_key_messages_, "Messages with a retired key"},
       {counter, "gossip_unencryptable_messages", unencryptable_messages_,
        "Messages not sent because no key was usable or the recipient was unknown"},
       {counter, "keyring_updates_sent", keyring_updates_sent_, "Keyring updates sent to peers"},
       {counter, "keyring_updates_withheld", keyring_updates_withheld_, "Keyring updates not sent"},
       {counter, "keyring_updates_received", keyring_updates_received_,
        "Keyring updates received from peers"},
       {counter, "gossip_replay_windows_evicted", packet_aead_.evicted() + stream_aead_.evicted(),
        "Replay windows discarded to limit memory"}});
}

}  // namespace troupe::security
