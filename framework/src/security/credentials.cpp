#include "security/credentials.hpp"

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
#include "security/private_file.hpp"

namespace troupe::security {

namespace {

using bytes_source = std::unique_ptr<BIO, decltype(&BIO_free)>;

bytes_source reading(std::string_view text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free};
}

std::int64_t seconds_of(const ASN1_TIME* when) {
  std::tm parts{};
  return ASN1_TIME_to_tm(when, &parts) == 1 ? std::int64_t{::timegm(&parts)} : 0;
}

/// The URI in its SAN, which may be missing. Nothing where there are two: nobody could say which one counts.
std::optional<std::string> uri_of(const x509_st& shown) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&shown, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  std::optional<std::string> uri;
  for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const auto* const one = sk_GENERAL_NAME_value(names.get(), i);
    if (one->type != GEN_URI) continue;
    if (uri) return std::nullopt;
    const auto* const text = one->d.uniformResourceIdentifier;
    uri.emplace(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                static_cast<std::size_t>(ASN1_STRING_length(text)));
  }
  return uri.value_or("");
}

/// Nobody is there to be asked for one.
int no_password(char*, int, int, void*) { return -1; }

/// Self-signed certificates other than the key's own are left in `between`.
result<key_pair> match_key(private_key key, std::vector<certificate> certificates) {
  if (!key) return error{code::invalid_argument, "there is no private key in PEM, or one with a password"};
  const auto own = std::find_if(certificates.begin(), certificates.end(), [&](const certificate& candidate) {
    return X509_check_private_key(candidate.get(), key.get()) == 1;
  });
  ERR_clear_error();
  if (own == certificates.end())
    return error{
        code::invalid_argument,
        "there is no certificate of its private key: the key and the certificate must be replaced together"};
  key_pair pair{std::move(key), *own, {}};
  certificates.erase(own);
  pair.between = std::move(certificates);
  return pair;
}

/// The earliest expiry on the path to a root. If an issuer has been renewed, its latest certificate counts.
std::int64_t end_of_chain(const credentials& chain) {
  auto issuers = chain.between;
  issuers.insert(issuers.end(), chain.roots.begin(), chain.roots.end());
  std::sort(issuers.begin(), issuers.end(),
            [](const auto& a, const auto& b) { return end_of(*a) > end_of(*b); });
  auto end = end_of(*chain.own);
  for (auto subject = chain.own; !is_root(subject);) {
    const auto issuer = std::find_if(issuers.begin(), issuers.end(), [&](const certificate& candidate) {
      return X509_check_issued(candidate.get(), subject.get()) == X509_V_OK;
    });
    if (issuer == issuers.end()) break;
    subject = *issuer;
    issuers.erase(issuer);
    end = std::min(end, end_of(*subject));
  }
  return end;
}

/// If `authorities` is empty, the self-signed certificates of `pair` are trusted.
result<credentials> make_credentials(key_pair pair, std::vector<certificate> authorities) {
  if (is_root(pair.own))
    return error{code::failed_precondition,
                 "it is the cluster's root, which signs others and is shown to nobody: troupe certs issue "
                 "NAME makes what a node shows"};
  if (authorities.empty())
    std::copy_if(pair.between.begin(), pair.between.end(), std::back_inserter(authorities), is_root);
  std::erase_if(pair.between, is_root);
  if (authorities.empty())
    return error{
        code::invalid_argument,
        "there is no self-signed certificate: append the CA certificate, or name its file in the option "
        "certificate_authority"};
  auto who = principal_of(*pair.own);
  if (!who) return who.error();
  credentials made{std::move(pair), std::move(*who), 0, 0, std::move(authorities), {}};
  made.begins = seconds_of(X509_get0_notBefore(made.own.get()));
  made.ends = end_of_chain(made);
  ERR_clear_error();
  return made;
}

error in_files(const certificate_files& files, const error& problem) {
  return {problem.code, "the certificate " + files.certificate +
                            (files.key.empty() ? "" : " with the key " + files.key) + ": " + problem.message};
}

}  // namespace

std::vector<certificate> certificates_in(std::string_view pem) {
  std::vector<certificate> all;
  const auto from = reading(pem);
  while (auto* const next = PEM_read_bio_X509(from.get(), nullptr, no_password, nullptr))
    all.emplace_back(next, X509_free);
  ERR_clear_error();
  return all;
}

private_key private_key_in(std::string_view pem) {
  auto* const found = PEM_read_bio_PrivateKey(reading(pem).get(), nullptr, no_password, nullptr);
  ERR_clear_error();
  return found == nullptr ? nullptr : private_key(found, EVP_PKEY_free);
}

bool is_root(const certificate& which) { return X509_self_signed(which.get(), 1) == 1; }

result<principal> principal_of(const x509_st& shown) {
  const auto uri = uri_of(shown);
  return uri ? parse_principal(*uri) : error{code::invalid_argument, "a certificate with two names"};
}

std::int64_t end_of(const x509_st& shown) { return seconds_of(X509_get0_notAfter(&shown)); }

std::string meaning_of(long verdict) {
  const std::string said = X509_verify_cert_error_string(verdict);
  const bool is_foreign =
      verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY || verdict == X509_V_ERR_CERT_SIGNATURE_FAILURE;
  return is_foreign ? "it is of another authority than those that this node believes (" + said + ")" : said;
}

std::string authority_of(const x509_st& root) {
  constexpr std::string_view scheme = "spiffe://";
  const auto uri = uri_of(root).value_or("");
  const bool is_one = uri.starts_with(scheme) && is_name(uri.substr(scheme.size()), cluster_name_bytes_max);
  return is_one ? uri.substr(scheme.size()) : "";
}

result<credentials> parse_credentials(std::string_view pem) {
  auto pair = match_key(private_key_in(pem), certificates_in(pem));
  if (!pair) return pair.error();
  return make_credentials(std::move(*pair), {});
}

result<void> check(const credentials& what, std::int64_t now) {
  const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> believed(X509_STORE_new(), &X509_STORE_free);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> looking(X509_STORE_CTX_new(),
                                                                                &X509_STORE_CTX_free);
  auto* const between = sk_X509_new_null();
  for (const auto& one : what.roots) X509_STORE_add_cert(believed.get(), one.get());
  for (const auto& one : what.between) sk_X509_push(between, one.get());
  bool counts = X509_STORE_CTX_init(looking.get(), believed.get(), what.own.get(), between) == 1;
  X509_STORE_CTX_set_time(looking.get(), 0, now);
  X509_STORE_CTX_set_flags(looking.get(),
                           X509_V_FLAG_PARTIAL_CHAIN);  // a trust anchor need not be self-signed
  // At its usual security level, OpenSSL's TLS refuses to load weaker keys and signatures.
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(looking.get()), 2);
  counts = counts && X509_verify_cert(looking.get()) == 1;
  auto why = meaning_of(X509_STORE_CTX_get_error(looking.get()));
  sk_X509_free(between);
  ERR_clear_error();
  if (counts) return {};
  return error{code::unauthenticated, std::move(why)};
}

std::string version_of(const certificate_files& files) {
  return file_version(files.certificate) + "," + file_version(files.key) + "," +
         file_version(files.authority);
}

result<key_pair> read_key_pair(const certificate_files& files) {
  auto text = read_trusted_file("the certificate", files.certificate);
  if (!text) return text.error();
  auto certificates = certificates_in(*text);
  if (!files.key.empty()) {
    wipe(*text);
    text = read_private_file("the private key", files.key);
    if (!text) return text.error();
  }
  auto pair = match_key(private_key_in(*text), std::move(certificates));
  wipe(*text);
  if (!pair) return in_files(files, pair.error());
  return pair;
}

result<std::vector<certificate>> read_authorities(const std::string& path) {
  auto text = read_trusted_file("the CA file", path);
  if (!text) return text.error();
  auto authorities = certificates_in(*text);
  wipe(*text);
  if (authorities.empty())
    return error{code::invalid_argument, "the CA file " + path + " has no certificates in PEM"};
  return authorities;
}

result<credentials> read_credentials(const certificate_files& files) {
  auto version = version_of(files);
  auto pair = read_key_pair(files);
  if (!pair) return pair.error();
  auto authorities = files.authority.empty() ? std::vector<certificate>() : read_authorities(files.authority);
  if (!authorities) return authorities.error();
  auto made = make_credentials(std::move(*pair), std::move(*authorities));
  if (!made) return in_files(files, made.error());
  made->version = std::move(version);
  return made;
}

result<credentials> read_credentials_file(const std::string& path) { return read_credentials({path}); }

}  // namespace troupe::security
