#include "net/security/credentials.hpp"

#include <algorithm>
#include <ctime>
#include <iterator>
#include <optional>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "base/name_validation.hpp"
#include "net/security/private_file.hpp"

namespace troupe::security {

namespace {

template <class Object>
auto take_ownership(Object* object, auto* release) {
  return std::unique_ptr<Object, decltype(release)>(object, release);
}

auto make_memory_bio(std::string_view text) {
  return take_ownership(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free);
}

std::int64_t to_unix_seconds(const ASN1_TIME* asn1_time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(asn1_time, &parts) == 1 ? std::int64_t{::timegm(&parts)} : 0;
}

/// Returns the URI in the subject alternative name, or an empty string if it has no URI. Returns nullopt if
/// there are several, because the identity would be ambiguous.
std::optional<std::string> uri_of(const x509_st& cert) {
  const auto names = take_ownership(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&cert, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::optional<std::string> uri;
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const auto* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    if (uri) return std::nullopt;
    const auto* const text = name->d.uniformResourceIdentifier;
    uri.emplace(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                static_cast<std::size_t>(ASN1_STRING_length(text)));
  }
  return uri.value_or("");
}

/// Keeps OpenSSL from prompting for a password on the terminal.
int no_password(char*, int, int, void*) { return -1; }

/// Finds the certificate that matches `key`. All other certificates, including self-signed ones, are returned
/// in `intermediates`.
result<key_pair> match_key(private_key key, std::vector<certificate> certificates) {
  if (!key)
    return error{code::invalid_argument,
                 "no PEM private key was found; if the key is password-protected, decrypt it first"};
  const auto leaf = std::find_if(certificates.begin(), certificates.end(), [&](const certificate& candidate) {
    return X509_check_private_key(candidate.get(), key.get()) == 1;
  });
  ERR_clear_error();
  if (leaf == certificates.end())
    return error{code::invalid_argument,
                 "no certificate matches the private key; replace the key and the certificate together"};
  key_pair pair{std::move(key), *leaf, {}};
  certificates.erase(leaf);
  pair.intermediates = std::move(certificates);
  return pair;
}

/// Returns the earliest expiry among the certificates from the leaf to its root, as Unix time in seconds. If
/// an issuer has several certificates, the one that expires last is used.
std::int64_t chain_expiry(const credentials& chain) {
  auto issuers = chain.intermediates;
  issuers.insert(issuers.end(), chain.roots.begin(), chain.roots.end());
  std::ranges::sort(issuers, [](const auto& a, const auto& b) { return expiry_of(*a) > expiry_of(*b); });
  auto expiry = expiry_of(*chain.leaf);
  for (auto subject = chain.leaf; !is_root(subject);) {
    const auto issuer = std::find_if(issuers.begin(), issuers.end(), [&](const certificate& candidate) {
      return X509_check_issued(candidate.get(), subject.get()) == X509_V_OK;
    });
    if (issuer == issuers.end()) break;
    subject = *issuer;
    issuers.erase(issuer);
    expiry = std::min(expiry, expiry_of(*subject));
  }
  return expiry;
}

/// Builds credentials from `pair` that trust `authorities`. If `authorities` is empty, they trust the
/// self-signed certificates in `pair` instead.
result<credentials> make_credentials(key_pair pair, std::vector<certificate> authorities) {
  if (is_root(pair.leaf))
    return error{code::failed_precondition,
                 "this is the cluster's CA certificate, which a node must not use as its own; issue a node "
                 "certificate with 'troupe certs issue NAME'"};
  if (authorities.empty()) std::ranges::copy_if(pair.intermediates, std::back_inserter(authorities), is_root);
  std::erase_if(pair.intermediates, is_root);
  if (authorities.empty())
    return error{code::invalid_argument,
                 "no self-signed CA certificate was found; append it to the certificate file, or name its "
                 "file in the option certificate_authority"};
  auto subject = principal_of(*pair.leaf);
  if (!subject) return subject.error();
  credentials loaded{std::move(pair), std::move(*subject), 0, 0, std::move(authorities), {}};
  loaded.not_before = to_unix_seconds(X509_get0_notBefore(loaded.leaf.get()));
  loaded.not_after = chain_expiry(loaded);
  ERR_clear_error();
  return loaded;
}

/// Rejects a file that ends within a PEM block, so that reloading a half-written file removes no CA.
result<std::string> read_pem_file(const std::string& description, const std::string& path) {
  auto text = read_trusted_file(description, path);
  if (!text) return text;
  const auto last_block = text->rfind("-----BEGIN");
  if (last_block == std::string::npos || text->find("-----END", last_block) != std::string::npos) return text;
  wipe(*text);
  return error{code::invalid_argument, description + " " + path + " is truncated; write the whole file"};
}

error with_file_names(const certificate_files& files, const error& problem) {
  return {problem.code, "the certificate " + files.certificate +
                            (files.key.empty() ? "" : " with the key " + files.key) + ": " + problem.message};
}

}  // namespace

std::vector<certificate> parse_certificates(std::string_view pem) {
  std::vector<certificate> certificates;
  const auto input = make_memory_bio(pem);
  while (auto* const cert = PEM_read_bio_X509(input.get(), nullptr, no_password, nullptr))
    certificates.emplace_back(cert, X509_free);
  ERR_clear_error();
  return certificates;
}

private_key parse_private_key(std::string_view pem) {
  auto* const found = PEM_read_bio_PrivateKey(make_memory_bio(pem).get(), nullptr, no_password, nullptr);
  ERR_clear_error();
  return found == nullptr ? nullptr : private_key(found, EVP_PKEY_free);
}

bool is_root(const certificate& cert) { return X509_self_signed(cert.get(), 1) == 1; }

result<principal> principal_of(const x509_st& cert) {
  const auto uri = uri_of(cert);
  return uri ? parse_principal(*uri)
             : error{code::invalid_argument,
                     "the certificate has more than one URI in its subject alternative name, so its identity "
                     "is ambiguous"};
}

validity_period validity_of(const x509_st& cert) {
  return {to_unix_seconds(X509_get0_notBefore(&cert)), expiry_of(cert)};
}

std::int64_t expiry_of(const x509_st& cert) { return to_unix_seconds(X509_get0_notAfter(&cert)); }

std::string describe_verify_error(long verify_code) {
  const std::string description = X509_verify_cert_error_string(verify_code);
  const bool is_untrusted = verify_code == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
                            verify_code == X509_V_ERR_CERT_SIGNATURE_FAILURE;
  return is_untrusted
             ? "the certificate was issued by a CA that this node does not trust (" + description + ")"
             : description;
}

std::string cluster_of_ca(const x509_st& root) {
  constexpr std::string_view scheme = "spiffe://";
  const auto uri = uri_of(root).value_or("");
  const bool is_cluster_uri =
      uri.starts_with(scheme) && is_valid_name(uri.substr(scheme.size()), max_cluster_name_bytes);
  return is_cluster_uri ? uri.substr(scheme.size()) : "";
}

result<credentials> parse_credentials(std::string_view pem) {
  auto pair = match_key(parse_private_key(pem), parse_certificates(pem));
  if (!pair) return pair.error();
  return make_credentials(std::move(*pair), {});
}

std::string to_pem(const private_key& key, const std::vector<certificate>& certificates) {
  const auto output = take_ownership(BIO_new(BIO_s_secmem()), BIO_free);
  TROUPE_INVARIANT(output != nullptr);
  if (key)
    TROUPE_INVARIANT(
        PEM_write_bio_PKCS8PrivateKey(output.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1);
  for (const auto& cert : certificates) TROUPE_INVARIANT(PEM_write_bio_X509(output.get(), cert.get()) == 1);
  std::string text(BIO_ctrl_pending(output.get()), '\0');
  BIO_read(output.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

result<void> verify_chain(const credentials& chain, std::int64_t now) {
  const auto trust_store = take_ownership(X509_STORE_new(), X509_STORE_free);
  const auto context = take_ownership(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  auto* const intermediates = sk_X509_new_null();
  for (const auto& cert : chain.roots) X509_STORE_add_cert(trust_store.get(), cert.get());
  for (const auto& cert : chain.intermediates) sk_X509_push(intermediates, cert.get());
  bool is_valid = X509_STORE_CTX_init(context.get(), trust_store.get(), chain.leaf.get(), intermediates) == 1;
  X509_STORE_CTX_set_time(context.get(), 0, now);
  // A trust anchor need not be self-signed.
  X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_PARTIAL_CHAIN);
  // Match the default security level of OpenSSL's TLS, which rejects weaker keys and signatures.
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context.get()), 2);
  is_valid = is_valid && X509_verify_cert(context.get()) == 1;
  auto reason = describe_verify_error(X509_STORE_CTX_get_error(context.get()));
  sk_X509_free(intermediates);
  ERR_clear_error();
  if (is_valid) return {};
  return error{code::unauthenticated, std::move(reason)};
}

std::string version_of(const certificate_files& files) {
  return file_version(files.certificate) + "," + file_version(files.key) + "," +
         file_version(files.authority);
}

result<key_pair> read_key_pair(const certificate_files& files) {
  auto text = read_pem_file("the certificate", files.certificate);
  if (!text) return text.error();
  auto certificates = parse_certificates(*text);
  if (!files.key.empty()) {
    wipe(*text);
    text = read_private_file("the private key", files.key);
    if (!text) return text.error();
  }
  auto pair = match_key(parse_private_key(*text), std::move(certificates));
  wipe(*text);
  if (!pair) return with_file_names(files, pair.error());
  return pair;
}

result<std::vector<certificate>> read_authorities(const std::string& path) {
  auto text = read_pem_file("the CA file", path);
  if (!text) return text.error();
  auto authorities = parse_certificates(*text);
  wipe(*text);
  if (authorities.empty())
    return error{code::invalid_argument, "the CA file " + path + " contains no PEM certificates"};
  return authorities;
}

result<credentials> read_credentials(const certificate_files& files) {
  auto version = version_of(files);
  auto pair = read_key_pair(files);
  if (!pair) return pair.error();
  auto authorities = files.authority.empty() ? std::vector<certificate>() : read_authorities(files.authority);
  if (!authorities) return authorities.error();
  auto loaded = make_credentials(std::move(*pair), std::move(*authorities));
  if (!loaded) return with_file_names(files, loaded.error());
  loaded->version = std::move(version);
  return loaded;
}

}  // namespace troupe::security
