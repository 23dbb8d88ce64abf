#include "certificate_authority/certificate_authority.hpp"

#include <algorithm>
#include <array>

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "net/security/credentials.hpp"
#include "net/security/key.hpp"

namespace troupe::security {

namespace {

/// Certificates are backdated by this much to tolerate clock skew.
constexpr std::int64_t backdate_seconds = 300;

struct extension {
  int nid;
  const char* value;
};

private_key make_key() {
  private_key generated(EVP_EC_gen("P-256"), EVP_PKEY_free);
  TROUPE_INVARIANT(generated != nullptr);  // Fails only if OpenSSL lacks P-256 or is out of memory.
  return generated;
}

void add_extension(X509& cert, X509& issuer, const extension& spec) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, &issuer, &cert, nullptr, nullptr, 0);
  auto* const encoded = X509V3_EXT_conf_nid(nullptr, &context, spec.nid, spec.value);
  TROUPE_INVARIANT(encoded != nullptr && X509_add_ext(&cert, encoded, -1) == 1);
  X509_EXTENSION_free(encoded);
}

void set_random_serial(X509& cert) {
  std::array<std::uint8_t, 16> random;
  fill_random_bytes(random.data(), random.size());
  // Makes the serial positive and 16 bytes long.
  random[0] = static_cast<std::uint8_t>((random[0] & 0x7f) | 0x40);
  auto* const serial = BN_bin2bn(random.data(), random.size(), nullptr);
  TROUPE_INVARIANT(serial != nullptr && BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(&cert)) != nullptr);
  BN_free(serial);
}

/// Creates a certificate for `subject_key`, signed with `signing_key`. If `issuer` is null, the certificate
/// is self-signed.
certificate make_certificate(const private_key& subject_key, const std::string& name, validity_period period,
                             const certificate& issuer, const private_key& signing_key,
                             const std::vector<extension>& extensions) {
  certificate owned_cert(X509_new(), X509_free);
  TROUPE_INVARIANT(owned_cert != nullptr);
  auto& cert = *owned_cert;
  auto& issuer_cert = issuer ? *issuer : cert;
  auto* const subject = X509_get_subject_name(&cert);
  // The common name is for people and gateways; nodes identify each other by the subject alternative name.
  // X.509 limits the common name to 64 characters, so a longer name is truncated, with a " ..." suffix that
  // keeps it from matching a real name.
  const auto display_name = name.size() <= 64 ? name : name.substr(0, 60) + " ...";
  const auto* const common_name = reinterpret_cast<const unsigned char*>(display_name.c_str());
  TROUPE_INVARIANT(X509_set_version(&cert, 2) == 1 &&
                   X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, common_name, -1, -1, 0) == 1 &&
                   X509_set_issuer_name(&cert, X509_get_subject_name(&issuer_cert)) == 1 &&
                   X509_set_pubkey(&cert, subject_key.get()) == 1);
  set_random_serial(cert);
  ASN1_TIME_set(X509_getm_notBefore(&cert), period.not_before);
  ASN1_TIME_set(X509_getm_notAfter(&cert), period.not_after);
  for (const auto& spec : extensions) add_extension(cert, issuer_cert, spec);
  TROUPE_INVARIANT(X509_sign(&cert, signing_key.get(), EVP_sha256()) > 0);
  return owned_cert;
}

validity_period make_period(std::int64_t now, duration validity) {
  return {now - backdate_seconds, now + std::chrono::duration_cast<std::chrono::seconds>(validity).count()};
}

}  // namespace

std::string create_ca(std::string_view cluster, duration validity, std::int64_t now) {
  const auto key = make_key();
  const auto name = "URI:spiffe://" + std::string(cluster);
  const auto root =
      make_certificate(key, "cluster " + std::string(cluster), make_period(now, validity), nullptr, key,
                       {{NID_basic_constraints, "critical,CA:TRUE"},
                        {NID_key_usage, "critical,keyCertSign,cRLSign"},
                        {NID_subject_key_identifier, "hash"},
                        {NID_subject_alt_name, name.c_str()}});
  return to_pem(key, {root});
}

result<std::string> issue_certificate(std::string_view ca_pem, const principal& subject, duration validity,
                                      std::int64_t now) {
  const auto ca_key = parse_private_key(ca_pem);
  const auto certificates = parse_certificates(ca_pem);
  const auto root = std::find_if(certificates.begin(), certificates.end(), [&](const auto& cert) {
    return ca_key && is_root(cert) && X509_check_private_key(cert.get(), ca_key.get()) == 1;
  });
  ERR_clear_error();
  if (root == certificates.end())
    return error{
        code::invalid_argument,
        "no CA certificate with a matching private key was found; create one with 'troupe certs init'"};
  const auto ca_expiry = expiry_of(**root);
  if (ca_expiry <= now)
    return error{code::failed_precondition,
                 "the CA certificate has expired; create a new CA with 'troupe certs init'"};
  auto period = make_period(now, validity);
  period.not_after = std::min(period.not_after, ca_expiry);
  const auto key = make_key();
  const auto name = "URI:" + to_string(subject);
  const auto leaf = make_certificate(key, subject.kind + ":" + subject.name, period, *root, ca_key,
                                     {{NID_basic_constraints, "critical,CA:FALSE"},
                                      {NID_key_usage, "critical,digitalSignature"},
                                      {NID_ext_key_usage, "serverAuth,clientAuth"},
                                      {NID_authority_key_identifier, "keyid"},
                                      {NID_subject_alt_name, name.c_str()}});
  return to_pem(key, {leaf, *root});
}

std::string extract_roots(std::string_view pem) {
  auto certificates = parse_certificates(pem);
  std::erase_if(certificates, [](const auto& cert) { return !is_root(cert); });
  return to_pem(nullptr, certificates);
}

}  // namespace troupe::security
