#include <stdexcept>

#include <troupe/gateway/tls_protocol.hpp>
#include <troupe/wire/catching_kj.hpp>

namespace troupe::gateway {

namespace {

constexpr auto shakes_hands_within = 10 * kj::SECONDS;

}  // namespace

tls_protocol::tls_protocol(const std::string& file, const own_node& node, kj::Timer& timer,
                           kj::Own<protocol> inner)
    : file_(file, timer), node_(node), timer_(timer), inner_(kj::mv(inner)) {
  (void)file_.has_changed();
  if (const auto done = read(); !done) throw std::runtime_error(done.error().text);
}

result<void> tls_protocol::read() {
  const auto text = read_file(file_.path());
  if (!text) return text.error();
  try {
    const kj::StringPtr pem(text->c_str(), text->size());
    const kj::TlsKeypair own{kj::TlsPrivateKey(pem), kj::TlsCertificate(pem)};
    kj::TlsContext::Options how;
    how.defaultKeypair = own;
    context_ = kj::heap<kj::TlsContext>(kj::mv(how));
  } catch (const kj::Exception&) {
    return error{code::invalid_argument,
                 file_.path() + " has no private key with the certificate that belongs to it, in PEM"};
  }
  return {};
}

kj::Promise<void> tls_protocol::serve(kj::Own<kj::AsyncIoStream> connection) {
  if (file_.has_changed())
    if (const auto done = read(); !done) node_.warn("the gateway's certificate stays: " + done.error().text);
  return timer_.timeoutAfter(shakes_hands_within, context_->wrapServer(kj::mv(connection)))
      .then([this](kj::Own<kj::AsyncIoStream> secret) { return inner_->serve(kj::mv(secret)); });
}

}  // namespace troupe::gateway
