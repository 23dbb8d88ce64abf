// Tests the server and the client over real sockets. The protocols themselves are tested in virtual time.
#include "http/server.hpp"

#include <array>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include <doctest/doctest.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include "components/http/http2_client.hpp"
#include "core/net/loop_fixture.hpp"
#include "core/net/security/certificates_fixture.hpp"
#include "http/client.hpp"

namespace troupe::http {

namespace {

/// A blocking client.
class socket_client {
 public:
  explicit socket_client(const endpoint& address)
      : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const timeval timeout{.tv_sec = 20, .tv_usec = 0};
    for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO})
      REQUIRE(::setsockopt(socket_.get(), SOL_SOCKET, option, &timeout, sizeof timeout) == 0);
    const auto target = net::to_socket_address(address);
    REQUIRE(::connect(socket_.get(), target.get(), target.size) == 0);
  }

  /// Offers `protocols` through ALPN. Returns the selected protocol, or "failed".
  std::string start_tls(const std::string& protocols) {
    const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()),
                                                               SSL_CTX_free);
    tls_.reset(SSL_new(context.get()));
    SSL_set_fd(tls_.get(), socket_.get());
    SSL_set_alpn_protos(tls_.get(), reinterpret_cast<const unsigned char*>(protocols.data()),
                        static_cast<unsigned>(protocols.size()));
    if (SSL_connect(tls_.get()) != 1) return "failed";
    const unsigned char* name = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(tls_.get(), &name, &size);
    return {name, name + size};
  }

  void send(const std::string& bytes) {
    const auto sent = tls_ ? SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size()))
                           : ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    REQUIRE(sent == static_cast<ssize_t>(bytes.size()));
  }

  /// Returns an empty string at the end of the stream, or after an error.
  std::string receive() {
    std::array<char, 16'384> buffer;
    const auto size = tls_ ? SSL_read(tls_.get(), buffer.data(), static_cast<int>(buffer.size()))
                           : ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
    has_failed = size < 0;
    return {buffer.data(), has_failed ? 0 : static_cast<std::size_t>(size)};
  }
  std::string receive_all() {
    std::string all;
    for (auto part = receive(); !part.empty(); part = receive()) all += part;
    return all;
  }
  /// Reads HTTP/2 frames until the events of a stream end with `suffix`.
  void receive_until(frames::reader& reader, std::uint32_t stream, const std::string& suffix) {
    while (!reader.streams[stream].events.ends_with(suffix)) {
      const auto part = receive();
      REQUIRE_FALSE(part.empty());
      reader.parse(part);
    }
  }
  void close() { socket_ = net::owned_fd(); }

  bool has_failed = false;

 private:
  net::owned_fd socket_;
  std::unique_ptr<SSL, void (*)(SSL*)> tls_{nullptr, SSL_free};
};

struct server_fixture : net::loop_fixture {
  struct forwarding_handler final : connection_handler {
    explicit forwarding_handler(server_fixture& parent) : fixture(parent) { ++fixture.open_connections; }
    ~forwarding_handler() override { --fixture.open_connections; }
    std::unique_ptr<exchange_handler> on_request(exchange& new_exchange) override {
      return fixture.application.on_request(new_exchange);
    }
    std::string describe_rejection(unsigned, std::string_view) override { return "{}"; }
    void on_tls_established(const http::tls_server_session&) override {
      fixture.handshakes += "established ";
    }
    void on_tls_failed(const error&) override { fixture.handshakes += "failed "; }
    server_fixture& fixture;
  };

  explicit server_fixture(const limits& config = {}) {
    on_loop([&] { served.emplace(loop(), config); });
  }
  ~server_fixture() {
    on_loop([&] { served.reset(); });
    CHECK((open_connections == 0 && application.active.empty()));
    on_loop([] {});  // Wait until the loop has deleted the connections.
  }

  socket_client connect(const http::tls_server_config* tls = nullptr) {
    socket_client client(listening.bound);
    accept(tls);
    return client;
  }
  /// Sends `request` with `sender`, and serves its connection.
  result<received_response> exchange_with(const http::client& sender, const outgoing_request& request,
                                          const http::tls_server_config* tls = nullptr,
                                          const std::stop_token& stop = {}) {
    auto response = std::async(std::launch::async, [&] { return sender.send(request, stop); });
    accept(tls);
    return response.get();
  }
  void accept(const http::tls_server_config* tls) {
    pollfd pending{.fd = listening.fd.get(), .events = POLLIN, .revents = 0};
    REQUIRE(::poll(&pending, 1, 20'000) == 1);
    net::socket_address peer;
    auto accepted = net::os_interface::current().accept(listening.fd.get(), peer);
    on_loop([&] {
      served->add_connection(++last_id, std::move(accepted), tls,
                             std::make_unique<forwarding_handler>(*this));
    });
  }
  bool has_handlers(std::size_t count) {
    return eventually([&] { return application.active.size() == count; });
  }
  bool has_connections(int count) {
    return eventually([&] { return open_connections == count; });
  }

  net::listening_socket listening = net::listen_tcp(parse_endpoint("127.0.0.1:0").value()).value();
  test_application application;
  std::optional<server> served;
  connection_id last_id = 0;
  int open_connections = 0;
  std::string handshakes;
};

http::tls_server_config make_tls_config() {
  const auto certificate = test::test_certificate::root();
  test::secret_volume volume;
  volume.update(certificate.key_pem, certificate.pem, "");
  auto files = volume.files();
  files.authority.clear();
  return http::tls_server_config::read(files, "").value();
}

std::string closing_post(const std::string& target, const std::string& body) {
  return "POST " + target +
         " HTTP/1.1\r\nHost: shop\r\nConnection: close\r\nContent-Length: " + std::to_string(body.size()) +
         "\r\n\r\n" + body;
}

}  // namespace

TEST_CASE_FIXTURE(server_fixture, "the server speaks both versions, with and without TLS") {
  const auto tls = make_tls_config();
  std::string body;
  for (int i = 0; i < 200'000; ++i) body += std::to_string(i);
  for (const bool uses_tls : {false, true}) {
    CAPTURE(uses_tls);
    auto http1 = connect(uses_tls ? &tls : nullptr);
    if (uses_tls) CHECK(http1.start_tls("\x08http/1.1") == "http/1.1");
    http1.send(closing_post("/echo", body));
    CHECK((http1.receive_all().ends_with("\r\n\r\n" + body) && !http1.has_failed));

    auto http2 = connect(uses_tls ? &tls : nullptr);
    if (uses_tls) CHECK(http2.start_tls("\x08http/1.1\x02h2") == "h2");
    http2.send(frames::preface() + frames::post(1, "/echo") + frames::data(1, "hello", true));
    frames::reader reader;
    http2.receive_until(reader, 1, "END ");
    CHECK(reader.streams[1].body == "hello");
  }
  CHECK(connect(&tls).start_tls("\x04spdy") == "failed");
  auto without_alpn = connect(&tls);
  CHECK(without_alpn.start_tls("").empty());
  without_alpn.send(closing_post("/", ""));
  CHECK(without_alpn.receive_all().ends_with("ok"));
  CHECK(on_loop([&] { return handshakes; }) == "established established failed established ");
}

TEST_CASE_FIXTURE(server_fixture,
                  "an early error reaches a client that reads only after it has sent everything") {
  auto client = connect();
  client.send(closing_post("/early", std::string(16u << 20, 'x')));
  CHECK((client.receive_all().ends_with("too large") && !client.has_failed));
  client.close();
  CHECK(has_connections(0));
}

TEST_CASE_FIXTURE(server_fixture,
                  "a handler can respond outside of socket events, until the connection ends") {
  auto client = connect();
  client.send("GET /hold HTTP/1.0\r\n\r\n");
  REQUIRE(has_handlers(1));
  on_loop([&] {
    application.active[0]->start_response(200, {});
    CHECK(served->has_unsent_output());
  });
  CHECK(client.receive().starts_with("HTTP/1.1 200"));
  SUBCASE("because the client disconnects") { client.close(); }
  SUBCASE("because the response is aborted, which the client notices") {
    on_loop([&] { application.active[0]->abort(); });
    CHECK((client.receive_all().empty() && client.has_failed));
  }
  SUBCASE("because the owner closes it while it has output") {
    on_loop([&] {
      application.active[0]->write("item");
      served->close_connection(last_id, end_reason::evicted);
      served->close_connection(last_id, end_reason::evicted);
      CHECK(open_connections == 0);
    });
  }
  CHECK((has_handlers(0) && has_connections(0)));
}

TEST_CASE_FIXTURE(server_fixture,
                  "the server drains HTTP/2 connections, and closes the rest when it is destroyed") {
  auto http2 = connect(), http1 = connect();
  http1.send("GET /endless HTTP/1.1\r\nHost: shop\r\n\r\n");
  http2.send(frames::preface() + frames::get(1, "/"));
  frames::reader reader;
  http2.receive_until(reader, 1, "END ");
  on_loop([&] { served->drain(); });
  http2.receive_until(reader, 0, "GOAWAY PING ");
  http2.send(frames::ping(NGHTTP2_FLAG_ACK));
  reader.parse(http2.receive_all());
  CHECK((reader.goaways.size() == 2 && !http2.has_failed && has_handlers(1)));
}

TEST_CASE("the server closes the connections of clients that stall") {
  SUBCASE("before their first request") {
    server_fixture fixture({.header_timeout = 20ms});
    const auto tls = make_tls_config();
    auto silent = fixture.connect(), silent_with_tls = fixture.connect(&tls);
    CHECK(fixture.has_connections(0));
  }
  SUBCASE("in a response") {
    server_fixture fixture({.header_timeout = 1h, .write_timeout = 50ms});
    auto client = fixture.connect();
    client.send("GET /endless HTTP/1.1\r\nHost: shop\r\n\r\n");
    CHECK(fixture.has_connections(0));
  }
}

TEST_CASE_FIXTURE(server_fixture,
                  "the client limits the size and the time of a response, and can be stopped") {
  const auto trust = http::tls_client_config::read("").value();
  const auto origin = "http://" + to_string(listening.bound);
  const http::client patient(trust, 20s, 1 << 20), impatient(trust, 300ms, 1 << 20);
  const std::string large(1 << 20, 'x');
  CHECK((exchange_with(patient, {origin + "/echo", {}, large}).value().body == large));
  CHECK(exchange_with(patient, {origin + "/endless"}).error().code == code::resource_exhausted);
  CHECK(exchange_with(impatient, {origin + "/hold"}).error().code == code::deadline_exceeded);
  std::stop_source stopped;
  stopped.request_stop();
  CHECK(exchange_with(patient, {origin + "/hold"}, nullptr, stopped.get_token()).error().code ==
        code::cancelled);
  listening.fd = net::owned_fd();
  CHECK(patient.send({origin}).error().code == code::unavailable);
}

TEST_CASE_FIXTURE(server_fixture, "the client accepts only a trusted certificate for the URL's host") {
  const auto authority = test::test_certificate::root(), impostor = test::test_certificate::root();
  const auto fetch = [&](const std::string& host, const test::test_certificate& presented,
                         bool trusts_authority = true) {
    test::secret_volume volume;
    volume.update(presented.key_pem, presented.pem, authority.pem);
    const auto files = volume.files();
    const auto tls = http::tls_server_config::read({files.certificate, files.key, ""}, "lab").value();
    const http::client sender(http::tls_client_config::read(trusts_authority ? files.authority : "").value(),
                              20s, 1 << 20);
    const std::string body(100'000, 'x');
    const auto url = "https://" + host + ":" + std::to_string(listening.bound.port) + "/echo";
    const auto response = exchange_with(sender, {url, {}, body}, &tls);
    CHECK((!response || response->body == body));
    return response ? code::ok : response.error().code;
  };
  CHECK(fetch("localhost", authority.issue({"DNS:localhost"})) == code::ok);
  CHECK(fetch("127.0.0.1", authority.issue({"IP:127.0.0.1"})) == code::ok);
  CHECK(fetch("localhost", authority.issue({"DNS:other.example"})) == code::unauthenticated);
  CHECK(fetch("127.0.0.1", authority.issue({"DNS:localhost,IP:127.0.0.2"})) == code::unauthenticated);
  CHECK(fetch("localhost", impostor.issue({"DNS:localhost"})) == code::unauthenticated);
  CHECK(fetch("localhost", authority.issue({"DNS:localhost"}), false) == code::unauthenticated);
}

TEST_CASE("the client's timeout and cancellation cover a DNS lookup that hangs") {
  const auto hang = [](std::string_view) -> result<std::vector<endpoint>> {
    std::this_thread::sleep_for(std::chrono::hours(1));
    return std::vector<endpoint>();
  };
  const client impatient(http::tls_client_config::read("").value(), std::chrono::milliseconds(50), 1024,
                         hang);
  CHECK(impatient.send({"http://keys.test/", {}}).error().code == code::deadline_exceeded);
  std::stop_source cancellation;
  cancellation.request_stop();
  CHECK(impatient.send({"http://keys.test/", {}}, cancellation.get_token()).error().code == code::cancelled);
}

}  // namespace troupe::http
