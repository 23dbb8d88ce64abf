// The bytes of a link, encrypted between two nodes of one ring (tls.hpp).
//
// The accepting side looks at the first two bytes. If they are not TLS, it passes the connection on
// unauthenticated, so that the link's owner can tell the peer what is missing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/tls.hpp"

struct ssl_st;          // OpenSSL's SSL,
struct ssl_session_st;  // SSL_SESSION
struct bio_st;          // BIO
struct evp_md_st;       // and EVP_MD

namespace troupe::net {

class tls_transport_socket final : public transport_socket {
 public:
  /// `shared` outlives it. `below` carries what is encrypted.
  tls_transport_socket(tls& shared, std::unique_ptr<transport_socket> below, side which,
                       const endpoint& peer);
  ~tls_transport_socket() override;

  io_result establish() override;
  io_result read(std::span<std::byte> into) override;
  duration arrived() const override { return below_->arrived(); }
  bool shares_clock() const override { return below_->shares_clock(); }
  io_result write(std::span<const iovec> pieces) override;
  bool forgets_untaken() const override { return now_ == phase::plain && below_->forgets_untaken(); }
  proof proven() const override { return proven_; }
  const principal* named() const override { return named_ ? &*named_ : nullptr; }
  std::int64_t proof_ends() const override { return proof_ends_; }
  refusal refused() const override { return refused_; }
  bool holds_bytes() const override { return holds_more_ || !peeked_.empty(); }
  void say_goodbye() override;
  std::string problem() const override;

  /// What a stranger may send before it has proven anything: no handshake of ours takes more,
  static constexpr std::size_t handshake_bytes_max = 4096;
  /// where it shows a certificate and those between it and its root.
  static constexpr std::size_t certified_handshake_bytes_max = 16 << 10;

 private:
  enum class phase : std::uint8_t { connecting, greeting, shaking_hands, open, plain };
  struct free_session {
    void operator()(ssl_st* what) const;
  };

  io_result read_greeting();
  void begin_handshake();
  io_result shake_hands();
  /// What the peer has shown. Errors: nothing that counts.
  result<void> take_proof();
  /// The peer does not let this side in.
  void note_refusal();
  /// Moves peeked bytes to `into`, and returns their number.
  std::size_t take_peeked(std::span<std::byte> into);
  io_result read_plain(std::span<std::byte> into);
  /// Encrypts so much of `pieces` as one system call may carry. How much that was.
  std::size_t encrypt(std::span<const iovec> pieces);
  /// Hands on what is encrypted. Want-write: not all of it.
  io_result drain();
  io_result fail(std::string why);
  /// What OpenSSL has just stumbled over.
  io_result outcome_of(int result);
  std::string meaning_of_last_error() const;
  /// Empty where that is nothing about certificates. `said`: OpenSSL's words.
  std::string meaning_for_certificates(int reason, const std::string& said) const;
  std::size_t handshake_limit() const {
    return shared_.has_certificate() ? certified_handshake_bytes_max : handshake_bytes_max;
  }

  // Called back by OpenSSL.
  friend class tls;
  static int offer_secret(ssl_st* by, const evp_md_st*, const unsigned char** name, std::size_t* name_bytes,
                          ssl_session_st** made);
  static int find_secret(ssl_st* by, const unsigned char* name, std::size_t name_bytes,
                         ssl_session_st** made);
  static int put(bio_st* by, const char* bytes, int count);
  static int take(bio_st* by, char* bytes, int count);

  tls& shared_;
  std::unique_ptr<transport_socket> below_;
  side which_;
  endpoint peer_;
  phase now_ = phase::connecting;
  proof proven_ = proof::none;
  refusal refused_ = refusal::none;
  std::optional<principal> named_;
  std::int64_t proof_ends_ = INT64_MAX;
  std::int64_t own_chain_expiry_ = INT64_MAX;  // of the certificate that this handshake presents
  bool heard_ = false;                         // dialling: bytes of the peer's own, so this side is in
  bool holds_more_ = false;
  std::vector<std::byte> peeked_;  // read to detect TLS, and not yet handed on
  std::unique_ptr<ssl_st, free_session> session_;
  std::optional<tls::secret> with_;  // dialling: what it offers; accepting: what the peer has
  std::size_t handshake_bytes_ = 0;
  io_result::status below_said_ = io_result::status::ok;  // to the last read
  std::vector<std::byte> encrypted_;                      // on its way
  std::size_t drained_ = 0;                               // of it
  std::size_t owed_ = 0;       // bytes that `encrypted_` stands for, and whose writer was told to come again
  std::uint64_t records_ = 0;  // since the last change of keys
  std::string problem_;
};

}  // namespace troupe::net
