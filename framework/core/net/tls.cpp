#include "net/tls.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <utility>

#include <openssl/ssl.h>

#include "net/connector.hpp"
#include "net/tls_certificates.hpp"
#include "net/tls_transport_socket.hpp"
#include "wire/chunks.hpp"

namespace troupe::net {

namespace {

constexpr std::string_view derivation_label = "troupe link, 1";
constexpr std::array<std::byte, 32> no_salt{};  // The default salt of RFC 5869, 2.2.
/// The maximum number of entries in `next_key_index_` and in `plaintext_peers_`. When `next_key_index_` is
/// full, it is cleared, and its peers are offered the first key again.
constexpr std::size_t max_tracked_peers = 1024;

}  // namespace

tls::tls(const security::keyring& keys, std::optional<security::credentials> credentials, tls_mode mode)
    : credentials_(std::move(credentials)),
      mode_(mode),
      context_(make_context()),
      is_enabled_(!keys.empty() || credentials_) {
  set_keyring(keys, 0);
  if (credentials_)
    for (const auto& root : credentials_->roots) trust_anchors_[trust_anchor_of(*root)] = INT64_MAX;
}

std::shared_ptr<SSL_CTX> tls::make_context() const {
  std::shared_ptr<SSL_CTX> owned_context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  auto* const context = owned_context.get();
  // These calls fail only if memory is exhausted or OpenSSL lacks the algorithms. Neither is recoverable.
  TROUPE_INVARIANT(context != nullptr);
  TROUPE_INVARIANT(SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
                   SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1 &&
                   SSL_CTX_set1_groups_list(context, "X25519") == 1 &&
                   SSL_CTX_set_num_tickets(context, 0) == 1);
  // Treat an EOF without close_notify as a normal close. Frames carry their length, so truncation cannot go
  // unnoticed.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  // OpenSSL frees a connection's buffers when they are empty, so an idle connection needs little memory.
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_id_context(context, &session_context, 1);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, wire::max_unchunked_bytes);
  SSL_CTX_set_psk_use_session_callback(context, tls_transport_socket::on_use_psk);
  SSL_CTX_set_psk_find_session_callback(context, tls_transport_socket::on_find_psk);
  if (credentials_) {
    // This cannot fail, because the credentials were validated when they were loaded.
    TROUPE_INVARIANT(present_certificate(*context, *credentials_));
    require_peer_certificate(*context, credentials_->roots);
  }
  return owned_context;
}

void tls::set_keyring(const security::keyring& keys, std::int64_t now) {
  std::vector<pre_shared_key> next;
  for (const auto& entry : keys.entries()) {
    if (!entry.secret) continue;
    next.push_back({to_string(entry.id), peer_auth::key,
                    key_deriver_.derive(*entry.secret, no_salt, derivation_label), INT64_MAX});
    if (entry.state == security::key_state::held) continue;
    const auto* const previous = find_key(next.back().name);
    next.back().auth = peer_auth::retired_key;
    next.back().trusted_until =
        previous ? std::min(previous->trusted_until, now + revocation_grace_seconds) : 0;
  }
  if (accepts_keys() && !keys_.empty() && !next.empty() && keys_[0].name != next[0].name) ++generation_;
  keys_ = std::move(next);
  next_key_index_.clear();
}

void tls::set_credentials(security::credentials credentials, std::int64_t now) {
  std::erase_if(trust_anchors_, [&](const auto& anchor) { return anchor.second <= now; });
  for (auto& [anchor, until] : trust_anchors_) until = std::min(until, now + revocation_grace_seconds);
  for (const auto& root : credentials.roots) trust_anchors_[trust_anchor_of(*root)] = INT64_MAX;
  if (!credentials_ || X509_cmp(credentials_->leaf.get(), credentials.leaf.get()) != 0) ++generation_;
  credentials_ = std::move(credentials);
  context_ = make_context();
}

std::int64_t tls::trusted_until(const std::string& trust_anchor) const {
  const auto found = trust_anchors_.find(trust_anchor);
  return found == trust_anchors_.end() ? 0 : found->second;
}

std::unique_ptr<transport_socket> tls::connect(int fd, side role, const endpoint& peer) {
  auto tcp_transport = connector::make_tcp_transport(fd, role, peer);
  if (role == side::dialing && (!is_enabled_ || plaintext_peers_.erase(peer) > 0)) return tcp_transport;
  return std::make_unique<tls_transport_socket>(*this, std::move(tcp_transport), role, peer);
}

const tls::pre_shared_key* tls::key_for(const endpoint& peer) const {
  if (keys_.empty() || !accepts_keys()) return nullptr;
  const auto next = next_key_index_.find(peer);
  return &keys_[next == next_key_index_.end() ? 0 : next->second];
}

const tls::pre_shared_key* tls::find_key(std::string_view name) const {
  if (!accepts_keys()) return nullptr;
  for (const auto& candidate : keys_)
    if (candidate.name == name) return &candidate;
  return nullptr;
}

bool tls::try_next_key(const endpoint& peer, const pre_shared_key& offered) {
  const auto offered_key = std::ranges::find(keys_, offered.name, &pre_shared_key::name);
  if (offered_key == keys_.end()) return true;  // The keyring changed during the handshake.
  const auto next = static_cast<std::size_t>(offered_key - keys_.begin()) + 1;
  if (next_key_index_.size() >= max_tracked_peers) next_key_index_.clear();
  next_key_index_[peer] = next % keys_.size();
  return next < keys_.size();
}

bool tls::try_plaintext(const endpoint& peer) {
  if (mode_ != tls_mode::permissive || plaintext_peers_.size() >= max_tracked_peers) return false;
  return plaintext_peers_.insert(peer).second;
}

}  // namespace troupe::net
