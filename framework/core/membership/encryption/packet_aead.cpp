#include "membership/encryption/packet_aead.hpp"

#include <algorithm>
#include <utility>

namespace troupe::security {

namespace {

constexpr std::byte magic_byte{0xe5};
constexpr std::byte format_version{1};
constexpr std::size_t header_bytes = 40;
constexpr std::size_t prefix_bytes = 8;  // The keyring digest and padding, which precede the payload.
static_assert(header_bytes + prefix_bytes + cipher::tag_bytes == sealed_overhead_bytes);

/// After this many messages the sender generates a new salt, and so a new derived key, to stay well within
/// GCM's safety limits.
constexpr std::uint64_t messages_per_salt = std::uint64_t{1} << 32;
constexpr std::string_view derivation_label = "troupe gossip, one life of one sender, 1";

struct packet_header {
  content_type type = content_type::packet;
  key_id used_key;
  std::uint64_t instance = 0;
  message_id id;
};

void write_header(const packet_header& fields, std::byte* output) {
  output[0] = magic_byte;
  output[1] = format_version;
  output[2] = static_cast<std::byte>(fields.type);
  output[3] = std::byte{0};
  store_le(output + 4, fields.used_key.value);
  store_le(output + 8, fields.instance);
  std::copy(fields.id.salt.begin(), fields.id.salt.end(), output + 16);
  store_le(output + 32, fields.id.sequence);
}

/// REQUIRES: `input` points to at least `header_bytes` bytes.
std::optional<packet_header> read_header(const std::byte* input) {
  const auto type = std::to_integer<unsigned>(input[2]);
  if (input[1] != format_version || type < 1 || type > 4 || input[3] != std::byte{0}) return std::nullopt;
  packet_header fields{.type = static_cast<content_type>(type),
                       .used_key = {load_le<std::uint32_t>(input + 4)},
                       .instance = load_le<std::uint64_t>(input + 8)};
  std::copy_n(input + 16, fields.id.salt.size(), fields.id.salt.begin());
  fields.id.sequence = load_le<std::uint64_t>(input + 32);
  return fields;
}

}  // namespace

salt generate_salt() {
  salt generated;
  fill_random_bytes(reinterpret_cast<std::uint8_t*>(generated.data()), generated.size());
  return generated;
}

recipient recipient::for_node(const identity& node_identity) {
  recipient receiver{kind::node, {}, node_identity.epoch.value};
  store_le(receiver.id.data(), node_identity.node.value);
  return receiver;
}

recipient recipient::for_response_to(const message_id& request) {
  return {kind::sender, request.salt, request.sequence};
}

bool looks_sealed(bytes_view bytes) { return !bytes.empty() && bytes.front() == magic_byte; }

message_id message_id_of(bytes_view sealed) {
  const auto fields = sealed.size() < sealed_overhead_bytes ? std::nullopt : read_header(sealed.data());
  TROUPE_INVARIANT(fields);
  return fields->id;
}

packet_aead::packet_aead(std::string cluster, const salt& initial_salt, std::size_t max_senders)
    : cluster_(std::move(cluster)),
      max_senders_(std::max<std::size_t>(max_senders, 1)),
      salt_(initial_salt) {}

key packet_aead::derive(const keyring_entry& entry, const salt& sender_salt) {
  TROUPE_INVARIANT(entry.secret);
  return cipher_.derive(*entry.secret, sender_salt, derivation_label);
}

bytes_view packet_aead::build_associated_data(bytes_view encoded_header, const recipient& receiver) {
  associated_data_.assign(encoded_header.begin(), encoded_header.end());
  associated_data_.push_back(static_cast<std::byte>(receiver.kind));
  associated_data_.insert(associated_data_.end(), receiver.id.begin(), receiver.id.end());
  const auto* const name = reinterpret_cast<const std::byte*>(cluster_.data());
  associated_data_.insert(associated_data_.end(), name, name + cluster_.size());
  return associated_data_;
}

std::vector<std::byte> packet_aead::seal(const keyring_entry& entry, content_type type,
                                         const recipient& receiver, std::uint32_t keyring_digest,
                                         bytes_view payload) {
  if (next_sequence_ == messages_per_salt) {
    salt_ = generate_salt();
    next_sequence_ = 0;
    sealing_key_.reset();
  }
  if (!sealing_key_ || sealing_key_->first != entry.id) sealing_key_.emplace(entry.id, derive(entry, salt_));
  const auto sequence = next_sequence_++;
  std::vector<std::byte> sealed(payload.size() + sealed_overhead_bytes);
  write_header({type, entry.id, receiver.instance, {salt_, sequence}}, sealed.data());
  store_le(sealed.data() + header_bytes, keyring_digest);
  std::copy(payload.begin(), payload.end(), sealed.begin() + header_bytes + prefix_bytes);
  const std::span buffer(sealed);
  cipher_.seal(sealing_key_->second, sequence, build_associated_data(buffer.first<header_bytes>(), receiver),
               buffer.subspan(header_bytes, prefix_bytes + payload.size()), buffer.last<cipher::tag_bytes>());
  return sealed;
}

decrypt_status packet_aead::open(bytes_view sealed, const keyring& keys, const recipient& self,
                                 opened_message& output) {
  if (!looks_sealed(sealed)) return decrypt_status::plaintext;
  if (sealed.size() < sealed_overhead_bytes) return decrypt_status::malformed;
  const auto fields = read_header(sealed.data());
  if (!fields) return decrypt_status::malformed;
  const auto* const entry = keys.find(fields->used_key);
  if (entry == nullptr) return decrypt_status::unknown_key;
  if (!entry->secret) return decrypt_status::forgotten_key;
  const bool is_earlier_epoch = fields->instance < self.instance && self.kind == recipient::kind::node;
  if (fields->instance != self.instance && !is_earlier_epoch) return decrypt_status::misdirected;

  std::optional<sender_list::iterator> existing;
  if (const auto found = senders_by_salt_.find(fields->id.salt); found != senders_by_salt_.end())
    existing = found->second;
  if (existing && (*existing)->window.is_replay(fields->id.sequence)) return decrypt_status::replayed;

  const auto derived_key = existing && (*existing)->used_key == entry->id ? (*existing)->derived_key
                                                                          : derive(*entry, fields->id.salt);
  const auto encrypted = sealed.subspan(header_bytes, sealed.size() - header_bytes - cipher::tag_bytes);
  output.payload.assign(encrypted.begin(), encrypted.end());
  if (!cipher_.open(derived_key, fields->id.sequence,
                    build_associated_data(sealed.first<header_bytes>(), self), output.payload,
                    sealed.last<cipher::tag_bytes>())) {
    output.payload.clear();
    return decrypt_status::forged;
  }
  // Do not record messages addressed to an earlier run of this node in the replay protection table. An
  // attacker could replay many such messages to evict the entries of all current senders.
  if (!is_earlier_epoch)
    record_message(existing, {fields->id.salt, entry->id, derived_key, {}}, fields->id.sequence);
  output.type = fields->type;
  output.target = is_earlier_epoch ? target_epoch::earlier : target_epoch::current;
  output.used_key = entry->id;
  output.keyring_digest = load_le<std::uint32_t>(output.payload.data());
  output.id = fields->id;
  output.payload.erase(output.payload.begin(), output.payload.begin() + prefix_bytes);
  return decrypt_status::accepted;
}

void packet_aead::record_message(std::optional<sender_list::iterator> existing, sender_state sender,
                                 std::uint64_t sequence) {
  if (existing) {
    senders_.splice(senders_.begin(), senders_, *existing);
    senders_.front().used_key = sender.used_key;
    senders_.front().derived_key = sender.derived_key;
  } else {
    if (senders_.size() >= max_senders_) {
      ++evicted_;
      senders_by_salt_.erase(senders_.back().salt);
      senders_.pop_back();
    }
    senders_.push_front(std::move(sender));
    senders_by_salt_.emplace(senders_.front().salt, senders_.begin());
  }
  senders_.front().window.record(sequence);
}

}  // namespace troupe::security
