// Tests for authentication at the gateway with bearer tokens and client certificates.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include "certificate_authority/certificate_authority.hpp"
#include "core/api/lab.hpp"
#include "gateway/tokens.hpp"
#include "support/raw_http.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"

using namespace troupe;

namespace {

const std::string ann_authorization = "Authorization: Bearer 0123456789abcdef-ann";
const std::string web_authorization = "Authorization: Bearer 0123456789abcdef-web";
constexpr const char* token_lines =
    "# who has what\n"
    "operator:ann 0123456789abcdef-ann\n"
    "client:web   0123456789abcdef-web\n";

struct token_gateway_fixture {
  token_gateway_fixture() {
    lab::host_bench(server, std::make_shared<lab::bench_state>());
    server.mark_ready();
  }
  node_options options() const {
    auto config = lab::options_of("guarded");
    config.gateway.listen = "127.0.0.1:0";
    config.gateway.tokens = scratch.write("tokens", token_lines).string();
    config.allow_faults = true;
    return config;
  }
  raw_http::response echo(std::initializer_list<std::string> headers) const {
    return raw_http::post(*server.gateway_address(), "/lab.Bench/echo", R"({"text": "x"})", headers);
  }
  raw_http::response post_command(const std::string& command,
                                  std::initializer_list<std::string> headers) const {
    return raw_http::post(*server.gateway_address(), "/api/" + command, "", headers);
  }

  scratch_directory scratch;
  node server{options()};
};

bool contains_text(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("an invalid line in a tokens file is reported by number and the other lines still apply") {
  for (const std::string invalid :
       {"client:web short", "client:web", "web 0123456789abcdef", "node:a 0123456789abcdef",
        "client: 0123456789abcdef", "client:web 0123456789abcdef more"}) {
    const auto parsed = gateway::tokens::parse("\n" + invalid + "\n" + token_lines, "tokens");
    REQUIRE(parsed.errors().size() == 1);
    CHECK_MESSAGE(contains_text(parsed.errors()[0], "tokens, line 2: expected client:NAME"), invalid);
    CHECK(parsed.principal_of("0123456789abcdef-ann") == "operator:ann");
    for (const auto* unknown : {"0123456789abcdef-anx", "0123456789abcdef", ""})
      CHECK(!parsed.principal_of(unknown));
  }
}

TEST_CASE("a token that two principals share authenticates neither") {
  const auto parsed =
      gateway::tokens::parse("client:a 0123456789abcdef\noperator:b 0123456789abcdef", "tokens");
  CHECK(parsed.errors().size() == 1);
  CHECK(!parsed.principal_of("0123456789abcdef"));
}

TEST_CASE("a node fails to start with an invalid tokens file or certificate") {
  const scratch_directory scratch;
  auto options = lab::options_of("misled");
  options.gateway.listen = "127.0.0.1:0";
  options.gateway.tokens = scratch.write("tokens", "web secret").string();
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("tokens, line 1: expected client:NAME"), start_error);
  options.gateway.tokens = "/no/such/file";
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("cannot read the tokens file /no/such/file"),
                       start_error);
  options.gateway.tokens.clear();
  options.gateway.certificate = scratch.write("certificate", "none").string();
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("no PEM private key was found"), start_error);
}

TEST_CASE_FIXTURE(token_gateway_fixture, "configured tokens are required even on loopback") {
  CHECK(echo({}).status == 401);
  CHECK(echo({"Authorization: "}).status == 401);
  CHECK(raw_http::get(*server.gateway_address(), "/api/members").status == 401);
  CHECK(raw_http::get(*server.gateway_address(), "/live").status == 200);
  CHECK(echo({"Authorization: bearer 0123456789abcdef-web"}).status == 200);
  CHECK(echo({web_authorization}).status == 200);
  const auto unknown_token = echo({"Authorization: Bearer 0123456789abcdef-eve"});
  CHECK(unknown_token.status == 401);
  CHECK(contains_text(unknown_token.head, "www-authenticate: Bearer"));
  CHECK(echo({"Authorization: Basic YTpi"}).status == 401);
}

TEST_CASE_FIXTURE(token_gateway_fixture, "admin commands require an operator token and POST") {
  const std::string fault = "fault?message=%7B%22service%22:%22lab.Bench%22,%22failPercent%22:100%7D";
  CHECK(post_command(fault, {}).status == 401);
  CHECK(post_command(fault, {web_authorization}).status == 403);
  CHECK(raw_http::get(*server.gateway_address(), "/api/" + fault, {ann_authorization}).status == 404);
  CHECK(echo({web_authorization}).status == 200);
  const auto response = post_command(fault, {ann_authorization});
  CHECK_MESSAGE(response.status == 200, response.body);
  CHECK(echo({web_authorization}).status == 500);
  CHECK(post_command("members", {ann_authorization}).status == 404);
}

TEST_CASE("an Authorization header is ignored and the caller is anonymous if no tokens are configured") {
  auto options = lab::options_of("open");
  options.gateway.listen = "127.0.0.1:0";
  node server(options);
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  server.mark_ready();
  for (const auto* header : {"Authorization: Basic YTpi", "Authorization: Bearer from-a-proxy"})
    CHECK(contains_text(raw_http::post(*server.gateway_address(), "/lab.Bench/about", "{}", {header}).body,
                        R"("caller":"anonymous")"));
  CHECK(raw_http::post(*server.gateway_address(), "/api/drain", "").status == 401);
}

TEST_CASE_FIXTURE(token_gateway_fixture, "a path that a proxy could interpret differently is rejected") {
  for (const std::string path :
       {"/api/../lab.Bench/members", "/lab.Bench/echo/..%2f..%2fx.Public%2fz/..",
        "/api/members/..%2f..%2fx.Public%2fz/..", "/lab.Bench%00x/echo", "/x/../lab.Bench/echo"})
    CHECK_MESSAGE(raw_http::get(*server.gateway_address(), path, {web_authorization}).status == 404, path);
  CHECK(raw_http::get(*server.gateway_address(), "/lab.Bench/echo?message=%7B%7D", {web_authorization})
            .status == 200);
}

TEST_CASE_FIXTURE(
    token_gateway_fixture,
    "revoking a token rejects its calls and closes its streams even if another line of the file is invalid") {
  raw_http::connection stream(*server.gateway_address());
  stream.send("GET /api/watch HTTP/1.1\r\nHost: localhost\r\n" + web_authorization + "\r\n\r\n");
  REQUIRE(contains_text(stream.read_until("\r\n\r\n"), "200 OK"));
  const auto can_list_services = [&](std::initializer_list<std::string> headers) {
    return raw_http::get(*server.gateway_address(), "/openapi.json", headers).status == 200;
  };
  CHECK(can_list_services({web_authorization}));
  CHECK_FALSE(can_list_services({}));

  const auto file = scratch.write("tokens", "client:new short\noperator:ann 0123456789abcdef-ann");
  CHECK(lab::eventually([&] { return echo({web_authorization}).status == 401; }));
  CHECK(echo({ann_authorization}).status == 200);
  CHECK_FALSE(can_list_services({web_authorization}));
  // The gateway must close the stream, without the final chunk that signals success. If the stream stayed
  // open, `read_all` would block forever, because a keepalive line arrives every 15 s.
  CHECK_FALSE(stream.read_all().ends_with("0\r\n\r\n"));

  std::filesystem::remove(file);
  CHECK(lab::eventually([&] { return echo({ann_authorization}).status == 401; }));
  scratch.write("tokens", token_lines);
  CHECK(lab::eventually([&] { return echo({web_authorization}).status == 200; }));
}

TEST_CASE_FIXTURE(token_gateway_fixture,
                  "a stream is closed when its token is reassigned to another principal") {
  raw_http::connection stream(*server.gateway_address());
  stream.send("GET /api/watch HTTP/1.1\r\nHost: localhost\r\n" + ann_authorization + "\r\n\r\n");
  REQUIRE(contains_text(stream.read_until("\r\n\r\n"), "200 OK"));
  scratch.write("tokens", "client:ann 0123456789abcdef-ann");
  CHECK_FALSE(stream.read_all().ends_with("0\r\n\r\n"));
}

namespace {

/// An HTTPS gateway that listens on all interfaces, with curl as its client.
struct public_gateway_fixture {
  static bool has_required_tools() {
    return std::system("command -v curl > /dev/null && command -v openssl > /dev/null") == 0;
  }

  public_gateway_fixture() {
    REQUIRE(
        std::system(
            ("cd " + directory_path +
             " && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "
             "-subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout key -out root 2> /dev/null "
             "&& cat key root > both && chmod 600 both")
                .c_str()) == 0);
    options.gateway.listen = "0.0.0.0:0";
    options.gateway.certificate = directory_path + "/both";
  }
  void start() {
    lab::host_bench(server.emplace(options), std::make_shared<lab::bench_state>());
    server->mark_ready();
  }
  /// Requests `path` from the gateway with curl, and returns the response body followed by the HTTP status
  /// code.
  std::string curl(const std::string& path, const std::string& extra_args) const {
    const auto port = std::to_string(server->gateway_address()->port);
    const auto command = "curl -s --cacert " + directory_path + "/root -w '%{http_code}' " + extra_args +
                         " https://localhost:" + port + path;
    FILE* const pipe = ::popen(command.c_str(), "r");
    REQUIRE(pipe != nullptr);
    std::string output;
    for (int character = 0; (character = std::fgetc(pipe)) != EOF;) output += static_cast<char>(character);
    (void)::pclose(pipe);
    return output;
  }
  std::string post(const std::string& path, const std::string& extra_args) const {
    return curl(path, R"(-H 'Content-Type: application/json' -d '{"text": "hi"}' )" + extra_args);
  }

  const scratch_directory scratch;
  const std::string directory_path = scratch.path().string();
  node_options options = lab::options_of("open");
  std::optional<node> server;
};

}  // namespace

TEST_CASE("a gateway on a non-loopback address requires TLS and authentication" *
          doctest::test_suite("curl")) {
  SKIP_UNLESS(public_gateway_fixture::has_required_tools(), "curl and openssl");
  public_gateway_fixture fixture;
  CHECK_THROWS_WITH(node{fixture.options}, doctest::Contains("requires gateway.tokens, gateway.client_ca"));
  fixture.options.gateway.tokens = fixture.scratch.write("tokens", token_lines).string();
  fixture.start();
  CHECK(fixture.post("/lab.Bench/echo", "-H '" + web_authorization + "'") ==
        R"({"text":"hi","node":"open"}200)");
  CHECK(fixture.post("/lab.Bench/echo", "").ends_with("401"));
  CHECK(fixture.curl("/api/members", "").ends_with("401"));
  CHECK(fixture.curl("/metrics", "").ends_with("401"));
  CHECK(fixture.curl("/live", "").ends_with("200"));
  CHECK(raw_http::get(*fixture.server->gateway_address(), "/live").status == 0);
}

TEST_CASE("a client certificate from the configured CA authenticates the caller" *
          doctest::test_suite("curl")) {
  SKIP_UNLESS(public_gateway_fixture::has_required_tools(), "curl and openssl");
  public_gateway_fixture fixture;
  const auto now = std::time(nullptr);
  const auto authority = security::create_ca("lab", 1h, now);
  const auto cert_option = [&](const std::string& kind, const std::string& issuer) {
    return "--cert " +
           fixture.scratch
               .write("shown", security::issue_certificate(issuer, {"lab", kind, "ann"}, 1h, now).value())
               .string() +
           " ";
  };
  fixture.options.gateway.client_ca =
      fixture.scratch.write("roots", security::extract_roots(authority)).string();
  fixture.start();
  CHECK(fixture.post("/lab.Bench/echo", cert_option("client", authority)).ends_with("200"));
  // curl makes two connections here, and tries to resume the TLS session on the second.
  CHECK(fixture.curl("/live?[1-2]", cert_option("client", authority) + "-H 'Connection: close'") ==
        R"({"status":"live"}200{"status":"live"}200)");
  CHECK(fixture.post("/lab.Bench/echo", "") == "000");
  CHECK(fixture.post("/lab.Bench/echo", cert_option("client", security::create_ca("lab", 1h, now))) == "000");
  CHECK(fixture.post("/lab.Bench/echo", cert_option("node", authority)).ends_with("401"));
  CHECK(fixture.post("/api/drain", cert_option("client", authority)).ends_with("403"));
  CHECK(fixture.post("/api/drain", cert_option("operator", authority) + "-H 'Origin: https://evil.example'")
            .ends_with("403"));
  CHECK(fixture.post("/api/drain", cert_option("operator", authority)).ends_with("200"));
}
