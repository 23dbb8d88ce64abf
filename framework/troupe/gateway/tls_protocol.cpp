#include <stdexcept>

#include <troupe/gateway/tls_protocol.hpp>
#include <troupe/wire/catching_kj.hpp>

namespace troupe::gateway {

namespace {

constexpr auto shakes_hands_within = 10 * kj::SECONDS;

/// Throws kj::Exception.
kj::Own<kj::TlsContext> context_of(const kj::TlsKeypair& own, const std::vector<kj::TlsCertificate>& roots) {
  kj::TlsContext::Options how;
  how.defaultKeypair = own;
  how.useSystemTrustStore = false;
  how.verifyClients = !roots.empty();
  how.trustedCertificates = kj::arrayPtr(roots.data(), roots.size());
  return kj::heap<kj::TlsContext>(kj::mv(how));
}

/// None without a path. Errors: not_found, invalid_argument.
result<std::vector<kj::TlsCertificate>> read_roots(const std::string& path) {
  constexpr const char* begin = "-----BEGIN CERTIFICATE-----";
  std::vector<kj::TlsCertificate> roots;
  if (path.empty()) return roots;
  const auto text = read_file(path);
  if (!text) return text.error();
  const auto read = wire::catching_kj("a root", [&] {
    for (auto at = text->find(begin); at != std::string::npos; at = text->find(begin, at + 1))
      roots.emplace_back(kj::StringPtr(text->substr(at, text->find(begin, at + 1) - at).c_str()));
  });
  if (!read || roots.empty()) return error{code::invalid_argument, path + " has no certificates in PEM"};
  return roots;
}

}  // namespace

tls_protocol::tls_protocol(const options& how, const own_node& node, kj::Timer& timer,
                           kj::Own<protocol> inner)
    : file_(how.certificate, timer),
      roots_file_(how.client_authority, timer),
      node_(node),
      timer_(timer),
      inner_(kj::mv(inner)) {
  (void)file_.has_changed();
  (void)roots_file_.has_changed();
  if (const auto done = read(); !done) throw std::runtime_error(done.error().text);
}

result<void> tls_protocol::read() {
  const auto text = read_file(file_.path());
  if (!text) return text.error();
  auto roots = read_roots(roots_file_.path());
  if (!roots) return roots.error();
  try {
    const kj::StringPtr pem(text->c_str(), text->size());
    const kj::TlsKeypair own{kj::TlsPrivateKey(pem), kj::TlsCertificate(pem)};
    context_ = context_of(own, *roots);
    own_.emplace(own);
    roots_ = std::move(*roots);
  } catch (const kj::Exception&) {
    return error{code::invalid_argument,
                 file_.path() + " has no private key with the certificate that belongs to it, in PEM"};
  }
  return {};
}

kj::Promise<void> tls_protocol::serve(kj::Own<kj::AsyncIoStream> connection, const std::string&) {
  if (file_.has_changed() || roots_file_.has_changed())
    if (const auto done = read(); !done) node_.warn("the gateway's certificate stays: " + done.error().text);
  // OpenSSL fails whoever resumes a session with a certificate, unless the context has an id, and KJ gives it
  // none. A new one knows no sessions.
  if (!roots_.empty()) context_ = context_of(*own_, roots_);
  kj::AuthenticatedStream plain{kj::mv(connection), kj::UnknownPeerIdentity::newInstance()};
  return timer_.timeoutAfter(shakes_hands_within, context_->wrapServer(kj::mv(plain)))
      .then([this](kj::AuthenticatedStream secret) {
        auto& peer = kj::downcast<kj::TlsPeerIdentity>(*secret.peerIdentity);
        const auto name = peer.hasCertificate() ? peer.getCommonName() : kj::String();
        return inner_->serve(kj::mv(secret.stream), {name.cStr(), name.size()});
      });
}

}  // namespace troupe::gateway
