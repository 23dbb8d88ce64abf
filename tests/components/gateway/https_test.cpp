// Tests for HTTPS at the gateway: client certificates, protocol versions, and reloading the server's
// certificate.
#include <csignal>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <sys/socket.h>

#include <troupe/admin.troupe.hpp>

#include "core/api/lab.hpp"
#include "core/net/security/certificates_fixture.hpp"
#include "support/raw_http.hpp"

using namespace troupe;
using test::test_certificate;

namespace {

/// A client for one HTTPS connection. It does not verify the server's certificate.
class https_client {
 public:
  /// Connects to the gateway of `server`. `chain` is the client's certificate followed by its issuers, or
  /// empty to connect without a certificate.
  https_client(const node& server, const std::vector<test_certificate>& chain, int version = TLS1_3_VERSION) {
    const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()),
                                                                    &SSL_CTX_free);
    SSL_CTX_set_security_level(context.get(), 0);
    SSL_CTX_set_min_proto_version(context.get(), version);
    SSL_CTX_set_max_proto_version(context.get(), version);
    session_.reset(SSL_new(context.get()));
    if (!chain.empty())
      SSL_use_cert_and_key(session_.get(), chain[0].x509.get(), chain[0].key.get(), nullptr, 1);
    for (std::size_t i = 1; i < chain.size(); ++i) SSL_add1_chain_cert(session_.get(), chain[i].x509.get());
    auto* const socket = BIO_new_connect(to_string(*server.gateway_address()).c_str());
    SSL_set_bio(session_.get(), socket, socket);
    REQUIRE(BIO_do_connect(socket) == 1);
    const timeval timeout{20, 0};
    ::setsockopt(SSL_get_fd(session_.get()), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    SSL_connect(session_.get());
  }
  https_client(const https_client&) = delete;
  ~https_client() {
    session_.reset();
    ERR_clear_error();
    std::signal(SIGPIPE, on_broken_pipe_);
  }

  /// Sends a POST request, and returns the HTTP status of the response, or 0 if the connection is closed.
  int post(const std::string& path, const std::string& body = "") {
    const auto request = "POST " + path +
                         " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n" +
                         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
    if (SSL_write(session_.get(), request.data(), static_cast<int>(request.size())) <= 0) return 0;
    std::string head;
    for (char next = 0; !head.ends_with("\r\n\r\n"); head += next)
      if (SSL_read(session_.get(), &next, 1) != 1) return 0;
    response.resize(std::stoul(head.substr(head.find("content-length: ") + 16)));
    for (std::size_t filled = 0, size = 0; filled < response.size(); filled += size)
      if (SSL_read_ex(session_.get(), &response[filled], response.size() - filled, &size) != 1) return 0;
    return std::stoi(head.substr(9));
  }
  /// Starts a call, and withholds its body.
  void start_slow_call() {
    const std::string head =
        "POST /lab.Bench/echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: "
        "application/json\r\nContent-Length: 9\r\n\r\n";
    SSL_write(session_.get(), head.data(), static_cast<int>(head.size()));
  }
  std::string read_all() {
    std::string text;
    for (char next = 0; SSL_read(session_.get(), &next, 1) == 1;) text += next;
    return text;
  }
  int echo(const std::string& text = "hi") { return post("/lab.Bench/echo", R"({"text": ")" + text + "\"}"); }
  bool is_server_certificate(const test_certificate& server) const {
    const auto* const presented = SSL_get0_peer_certificate(session_.get());
    return presented != nullptr && X509_cmp(presented, server.x509.get()) == 0;
  }

  std::string response;

 private:
  void (*on_broken_pipe_)(int) = std::signal(SIGPIPE, SIG_IGN);
  std::unique_ptr<SSL, decltype(&SSL_free)> session_{nullptr, &SSL_free};
};

struct https_gateway {
  https_gateway() {
    secret.update(server_cert.key_pem, server_cert.pem, ca.pem);
    options.gateway.listen = "127.0.0.1:0";
    options.gateway.certificate = secret.files().certificate;
    options.gateway.certificate_key = secret.files().key;
    options.gateway.client_ca = secret.files().authority;
    options.log = {.level = "warn", .sink = log};
  }
  const node& start() {
    lab::host_bench(server.emplace(options), std::make_shared<lab::bench_state>());
    server->mark_ready();
    return *server;
  }
  int count_warnings(const std::string& part) const {
    int count = 0;
    for (const auto& line : log->last_formatted()) count += line.find(part) != std::string::npos ? 1 : 0;
    return count;
  }

  const std::string ann_uri = "URI:spiffe://lab/client/ann";
  const test_certificate ca = test_certificate::root();
  const test_certificate server_cert = ca.issue({"DNS:localhost"});
  const test_certificate ann_cert = ca.issue({ann_uri});
  test::secret_volume secret;
  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> log =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  node_options options = lab::options_of("https");
  std::optional<node> server;
};

}  // namespace

TEST_CASE_FIXTURE(https_gateway, "HTTPS identifies a client by the single SPIFFE ID in its certificate") {
  const auto& gateway = start();
  const auto status_for = [&](const std::vector<test_certificate>& chain) {
    return https_client(gateway, chain).echo();
  };
  CHECK(status_for({ann_cert}) == 200);
  CHECK(count_warnings("certificate") == 0);
  CHECK(status_for({}) == 0);
  CHECK(status_for({ca.issue({"", "client:ann"})}) == 0);
  CHECK(status_for({ca.issue({"URI:spiffe://staging/client/ann", "client:ann"})}) == 0);
  CHECK(status_for({ca.issue({ann_uri + ",URI:spiffe://lab/operator/ann", "client:ann"})}) == 0);
  CHECK(status_for({ca.issue({.alt_names = ann_uri, .validity_seconds = -10})}) == 0);
  CHECK(status_for({test_certificate::root().issue({ann_uri})}) == 0);
  CHECK(status_for({ann_cert.issue({ann_uri, "forged"}), ann_cert}) == 0);
  CHECK(lab::eventually([&] { return count_warnings("rejected a client certificate") > 0; }));
  CHECK(https_client(gateway, {ca.issue({ann_uri, "operator:ann"})}).post("/api/drain") == 403);
  CHECK(https_client(gateway, {ca.issue({"URI:spiffe://lab/operator/ann", "Ann"})}).post("/api/drain") ==
        200);
}

TEST_CASE_FIXTURE(https_gateway, "HTTPS requires TLS 1.2 or later and transfers large messages intact") {
  const auto& gateway = start();
  CHECK(https_client(gateway, {ann_cert}, TLS1_1_VERSION).echo() == 0);
  std::string text;
  for (int i = 0; text.size() < (300u << 10); ++i) text += std::to_string(i) + " ";
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    https_client client(gateway, {ann_cert}, version);
    CHECK(client.echo(text) == 200);
    CHECK(client.response.find(text) != std::string::npos);
    CHECK(client.echo() == 200);
  }
}

TEST_CASE_FIXTURE(https_gateway, "an HTTPS connection is closed when an intermediate certificate expires" *
                                     doctest::test_suite("slow")) {
  const auto& gateway = start();
  https_client long_lived(gateway, {ann_cert});
  const auto issuer = ca.issue({.common_name = "issuer", .validity_seconds = 4, .is_ca = true});
  https_client expiring(gateway, {issuer.issue({ann_uri}), issuer});
  CHECK(expiring.echo() == 200);
  CHECK(lab::eventually([&] { return long_lived.echo() == 200 && expiring.echo() == 0; }));
  CHECK(long_lived.echo() == 200);
}

TEST_CASE_FIXTURE(https_gateway, "removing a CA closes only the HTTPS connections that depend on it") {
  const auto other_ca = test_certificate::root();
  const auto removed_ca = ca.issue({.common_name = "issuer", .is_ca = true});
  secret.update(server_cert.key_pem, server_cert.pem, removed_ca.pem + other_ca.pem);
  const auto& gateway = start();
  https_client revoked(gateway, {removed_ca.issue({ann_uri})});
  https_client trusted(gateway, {other_ca.issue({ann_uri})});
  CHECK(revoked.echo() == 200);
  https_client busy(gateway, {removed_ca.issue({ann_uri})});
  busy.start_slow_call();
  secret.update(server_cert.key_pem, server_cert.pem, other_ca.pem);
  CHECK(lab::eventually([&] { return trusted.echo() == 200 && revoked.echo() == 0; }));
  CHECK(busy.read_all().find("CA was revoked") != std::string::npos);
  CHECK(trusted.echo() == 200);
}

TEST_CASE_FIXTURE(https_gateway, "the gateway does not start with an expired certificate") {
  const auto expired = ca.issue({.alt_names = "DNS:localhost", .validity_seconds = -10});
  secret.update(expired.key_pem, expired.pem, ca.pem);
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("has expired; renew it"), start_error);
}

TEST_CASE_FIXTURE(https_gateway,
                  "the gateway rejects a mismatched or world-readable key and reloads a valid one") {
  const auto renewed = ca.issue({"DNS:localhost"});
  std::filesystem::permissions(secret.files().key, std::filesystem::perms::all);
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("tls.key has mode 0777"), start_error);
  secret.update(server_cert.key_pem, renewed.pem, ca.pem);
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("no certificate matches the private key"),
                       start_error);

  secret.update(server_cert.key_pem, server_cert.pem, ca.pem);
  const auto& gateway = start();
  secret.update(server_cert.key_pem, renewed.pem, ca.pem);
  https_client client(gateway, {ann_cert});
  CHECK(client.is_server_certificate(server_cert));
  CHECK(client.echo() == 200);
  CHECK(lab::eventually([&] { return count_warnings("so the previous one stays in use") == 1; }));
  secret.update(renewed.key_pem, renewed.pem, ca.pem);
  CHECK(lab::eventually([&] { return https_client(gateway, {ann_cert}).is_server_certificate(renewed); }));
  CHECK(client.echo() == 200);
}

TEST_CASE_FIXTURE(https_gateway, "the node's status shows whether the gateway's certificate needs renewal") {
  const auto needs_renewal = [this] {
    const auto reply = server->client<admin::Admin>().status().result().wait();
    return reply.value().getStatus().getCertificates()[0].getNeedsRenewal();
  };
  const auto expiring = ca.issue({.alt_names = "DNS:localhost", .validity_seconds = 600});
  secret.update(expiring.key_pem, expiring.pem, ca.pem);
  const auto& gateway = start();
  CHECK(needs_renewal());
  secret.update(server_cert.key_pem, server_cert.pem, ca.pem);
  CHECK(lab::eventually([&] { return https_client(gateway, {ann_cert}).echo() == 200 && !needs_renewal(); }));
}

TEST_CASE_FIXTURE(https_gateway, "a failed TLS handshake is counted") {
  options.gateway.metrics_listen = "127.0.0.1:0";
  CHECK(https_client(start(), {}, TLS1_1_VERSION).echo() == 0);
  CHECK(lab::eventually([&] {
    return raw_http::get(*server->metrics_address(), "/metrics").body.find(R"(reason="tls_handshake"} 1)") !=
           std::string::npos;
  }));
}
