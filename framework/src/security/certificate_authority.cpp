#include "security/certificate_authority.hpp"

#include <algorithm>
#include <array>
#include <ctime>

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "security/credentials.hpp"
#include "security/key.hpp"

namespace troupe::security {

namespace {

/// Clocks of a cluster are never quite equal.
constexpr std::int64_t begins_before = 300;  // s

/// Seconds since 1970.
struct lifetime {
  std::int64_t begins, ends;
};

struct extension {
  int kind;
  const char* value;
};

private_key make_key() {
  private_key made(EVP_EC_gen("P-256"), EVP_PKEY_free);
  TROUPE_INVARIANT(made != nullptr);  // OpenSSL without this curve, or without memory
  return made;
}

void extend(X509& what, X509& issuer, const extension& by) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, &issuer, &what, nullptr, nullptr, 0);
  auto* const made = X509V3_EXT_conf_nid(nullptr, &context, by.kind, by.value);
  TROUPE_INVARIANT(made != nullptr && X509_add_ext(&what, made, -1) == 1);
  X509_EXTENSION_free(made);
}

void number(X509& what) {
  std::array<std::uint8_t, 16> random;
  fill_randomly(random.data(), random.size());
  random[0] = static_cast<std::uint8_t>((random[0] & 0x7f) | 0x40);  // positive, and as long as all others
  auto* const big = BN_bin2bn(random.data(), random.size(), nullptr);
  TROUPE_INVARIANT(big != nullptr && BN_to_ASN1_INTEGER(big, X509_get_serialNumber(&what)) != nullptr);
  BN_free(big);
}

/// `issuer` null: it signs itself.
certificate sign(const private_key& of, const std::string& name, lifetime valid, const certificate& issuer,
                 const private_key& signer, const std::vector<extension>& all) {
  certificate made(X509_new(), X509_free);
  TROUPE_INVARIANT(made != nullptr);
  auto& it = *made;
  auto& by = issuer ? *issuer : it;
  auto* const subject = X509_get_subject_name(&it);
  // People and gateways read it; links, the SAN. X.509 gives it 64 characters: what is cut is nobody's name.
  const auto shown = name.size() <= 64 ? name : name.substr(0, 60) + " ...";
  const auto* const common_name = reinterpret_cast<const unsigned char*>(shown.c_str());
  TROUPE_INVARIANT(X509_set_version(&it, 2) == 1 &&
                   X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, common_name, -1, -1, 0) == 1 &&
                   X509_set_issuer_name(&it, X509_get_subject_name(&by)) == 1 &&
                   X509_set_pubkey(&it, of.get()) == 1);
  number(it);
  ASN1_TIME_set(X509_getm_notBefore(&it), valid.begins);
  ASN1_TIME_set(X509_getm_notAfter(&it), valid.ends);
  for (const auto& one : all) extend(it, by, one);
  TROUPE_INVARIANT(X509_sign(&it, signer.get(), EVP_sha256()) > 0);
  return made;
}

/// `key` null: none.
std::string to_pem(const private_key& key, const std::vector<certificate>& all) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> into(BIO_new(BIO_s_secmem()), &BIO_free);
  TROUPE_INVARIANT(into != nullptr);
  if (key)
    TROUPE_INVARIANT(
        PEM_write_bio_PKCS8PrivateKey(into.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1);
  for (const auto& one : all) TROUPE_INVARIANT(PEM_write_bio_X509(into.get(), one.get()) == 1);
  std::string text(BIO_ctrl_pending(into.get()), '\0');
  BIO_read(into.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

lifetime from(std::int64_t now, duration valid) {
  return {now - begins_before, now + std::chrono::duration_cast<std::chrono::seconds>(valid).count()};
}

}  // namespace

std::string make_authority(std::string_view cluster, duration valid, std::int64_t now) {
  const auto key = make_key();
  const auto name = "URI:spiffe://" + std::string(cluster);
  const auto root = sign(key, "cluster " + std::string(cluster), from(now, valid), nullptr, key,
                         {{NID_basic_constraints, "critical,CA:TRUE"},
                          {NID_key_usage, "critical,keyCertSign,cRLSign"},
                          {NID_subject_key_identifier, "hash"},
                          {NID_subject_alt_name, name.c_str()}});
  return to_pem(key, {root});
}

result<std::string> issue(std::string_view authority, const principal& who, duration valid,
                          std::int64_t now) {
  const auto signer = private_key_in(authority);
  const auto all = certificates_in(authority);
  const auto root = std::find_if(all.begin(), all.end(), [&](const auto& one) {
    return signer && is_root(one) && X509_check_private_key(one.get(), signer.get()) == 1;
  });
  ERR_clear_error();
  if (root == all.end())
    return error{code::invalid_argument,
                 "there is no root with its private key: troupe certs init makes one"};
  std::tm last{};
  ASN1_TIME_to_tm(X509_get0_notAfter(root->get()), &last);
  const auto root_ends = std::int64_t{::timegm(&last)};
  if (root_ends <= now)
    return error{code::failed_precondition, "the root has ended: troupe certs init makes another one"};
  auto lasting = from(now, valid);
  lasting.ends = std::min(lasting.ends, root_ends);
  const auto key = make_key();
  const auto name = "URI:" + to_string(who);
  const auto own = sign(key, who.kind + ":" + who.name, lasting, *root, signer,
                        {{NID_basic_constraints, "critical,CA:FALSE"},
                         {NID_key_usage, "critical,digitalSignature"},
                         {NID_ext_key_usage, "serverAuth,clientAuth"},
                         {NID_authority_key_identifier, "keyid"},
                         {NID_subject_alt_name, name.c_str()}});
  return to_pem(key, {own, *root});
}

std::string roots_in(std::string_view pem) {
  auto all = certificates_in(pem);
  std::erase_if(all, [](const auto& one) { return !is_root(one); });
  return to_pem(nullptr, all);
}

}  // namespace troupe::security
