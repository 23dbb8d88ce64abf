// Authentication at the gateway: bearer tokens and client certificates.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include <capnp/ez-rpc.h>
#include <doctest/doctest.h>

#include <troupe/gateway.capnp.h>

#include "api/lab.hpp"
#include "gateway/http.hpp"
#include "gateway/tokens.hpp"
#include "scratch_folder.hpp"
#include "security/certificate_authority.hpp"

using namespace troupe;

namespace {

const std::string ann = "Authorization: Bearer 0123456789abcdef-ann";
const std::string web = "Authorization: Bearer 0123456789abcdef-web";
constexpr const char* token_lines =
    "# who has what\n"
    "operator:ann 0123456789abcdef-ann\n"
    "client:web   0123456789abcdef-web\n";

struct guarded {
  guarded() {
    lab::host_bench(served, std::make_shared<lab::notes>());
    served.mark_ready();
  }
  node_options options() const {
    auto made = lab::options_of("guarded");
    made.gateway.listen = "127.0.0.1:0";
    made.gateway.tokens = here.write("tokens", token_lines).string();
    made.gateway.rpc_listen = "127.0.0.1:0";
    made.allow_faults = true;
    return made;
  }
  http::answer echo(std::initializer_list<std::string> headers) const {
    return http::post(*served.gateway_address(), "/lab.Bench/echo", R"({"text": "x"})", headers);
  }
  http::answer order(const std::string& what, std::initializer_list<std::string> headers) const {
    return http::post(*served.gateway_address(), "/api/" + what, "", headers);
  }

  scratch_folder here;
  node served{options()};
};

bool says(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("an invalid line of a tokens file is reported by its number, and the other lines still count") {
  for (const std::string invalid :
       {"client:web short", "client:web", "web 0123456789abcdef", "node:a 0123456789abcdef",
        "client: 0123456789abcdef", "client:web 0123456789abcdef more"}) {
    const auto parsed = gateway::tokens::parse("\n" + invalid + "\n" + token_lines, "tokens");
    REQUIRE(parsed.problems().size() == 1);
    CHECK_MESSAGE(says(parsed.problems()[0], "tokens, line 2: write client:NAME"), invalid);
    CHECK(parsed.principal_of("0123456789abcdef-ann") == "operator:ann");
    for (const auto* unknown : {"0123456789abcdef-anx", "0123456789abcdef", ""})
      CHECK(!parsed.principal_of(unknown));
  }
}

TEST_CASE("a token that two principals share authenticates neither") {
  const auto parsed =
      gateway::tokens::parse("client:a 0123456789abcdef\noperator:b 0123456789abcdef", "tokens");
  CHECK(parsed.problems().size() == 1);
  CHECK(!parsed.principal_of("0123456789abcdef"));
}

TEST_CASE("a node does not start with tokens or a certificate that make no sense, and says so") {
  const scratch_folder here;
  auto options = lab::options_of("misled");
  options.gateway.listen = "127.0.0.1:0";
  options.gateway.tokens = here.write("tokens", "web secret").string();
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("tokens, line 1: write client:NAME"), start_error);
  options.gateway.tokens = "/no/such/file";
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("cannot read the tokens file /no/such/file"),
                       start_error);
  options.gateway.tokens.clear();
  options.gateway.certificate = here.write("certificate", "none").string();
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("there is no private key"), start_error);
}

TEST_CASE_FIXTURE(guarded, "if tokens are configured they are required, on loopback too") {
  CHECK(echo({}).status == 401);
  CHECK(echo({"Authorization: "}).status == 401);
  CHECK(http::get(*served.gateway_address(), "/api/members").status == 401);
  CHECK(http::get(*served.gateway_address(), "/live").status == 200);
  CHECK(echo({"Authorization: bearer 0123456789abcdef-web"}).status == 200);
  CHECK(echo({web}).status == 200);
  const auto wrong = echo({"Authorization: Bearer 0123456789abcdef-eve"});
  CHECK(wrong.status == 401);
  CHECK(says(wrong.head, "WWW-Authenticate: Bearer"));
  CHECK(echo({"Authorization: Basic YTpi"}).status == 401);
}

TEST_CASE_FIXTURE(guarded, "orders are taken from operators alone, and by POST") {
  const std::string fault = "fault?message=%7B%22service%22:%22lab.Bench%22,%22failPercent%22:100%7D";
  CHECK(order(fault, {}).status == 401);
  CHECK(order(fault, {web}).status == 403);
  CHECK(http::get(*served.gateway_address(), "/api/" + fault, {ann}).status == 404);
  CHECK(echo({web}).status == 200);
  const auto done = order(fault, {ann});
  CHECK_MESSAGE(done.status == 200, done.body);
  CHECK(echo({web}).status == 500);
  CHECK(order("members", {ann}).status == 404);
}

TEST_CASE("without tokens, an Authorization header is ignored and the caller is anonymous") {
  auto options = lab::options_of("open");
  options.gateway.listen = "127.0.0.1:0";
  node served(options);
  lab::host_bench(served, std::make_shared<lab::notes>());
  served.mark_ready();
  for (const auto* header : {"Authorization: Basic YTpi", "Authorization: Bearer from-a-proxy"})
    CHECK(says(http::post(*served.gateway_address(), "/lab.Bench/about", "{}", {header}).body,
               R"("caller": "anonymous")"));
  CHECK(http::post(*served.gateway_address(), "/api/drain", "").status == 403);
}

TEST_CASE_FIXTURE(guarded, "a path that a proxy could read differently is rejected") {
  for (const std::string path :
       {"/api/../lab.Bench/members", "/lab.Bench/echo/..%2f..%2fx.Public%2fz/..",
        "/api/members/..%2f..%2fx.Public%2fz/..", "/lab.Bench%00x/echo", "/x/../lab.Bench/echo"})
    CHECK_MESSAGE(http::get(*served.gateway_address(), path, {web}).status == 404, path);
  CHECK(http::get(*served.gateway_address(), "/lab.Bench/echo?message=%7B%7D", {web}).status == 200);
}

TEST_CASE_FIXTURE(guarded,
                  "a revoked token stops working although another line is invalid, also for open streams") {
  http::connection stream(*served.gateway_address());
  stream.send("GET /api/watch HTTP/1.1\r\nHost: localhost\r\n" + web + "\r\n\r\n");
  REQUIRE(says(stream.read_until("\r\n\r\n"), "200 OK"));
  capnp::EzRpcClient client(to_string(*served.rpc_address()));
  const auto lists_services = [&](gateway::idl::Gateway::Client directory) {
    return kj::runCatchingExceptions([&] { directory.namesRequest().send().wait(client.getWaitScope()); }) ==
           nullptr;
  };
  auto login = client.getMain<gateway::idl::Gateway>().authenticateRequest();
  login.setToken("0123456789abcdef-web");
  auto as_web = login.send().getGateway();
  CHECK(lists_services(as_web));
  CHECK_FALSE(lists_services(client.getMain<gateway::idl::Gateway>()));

  const auto file = here.write("tokens", "client:new short\noperator:ann 0123456789abcdef-ann");
  CHECK(lab::eventually([&] { return echo({web}).status == 401; }));
  CHECK(echo({ann}).status == 200);
  CHECK_FALSE(lists_services(as_web));
  // An open stream would send a keep-alive line every 15 s, so that this would never return.
  CHECK_FALSE(stream.read_all().ends_with("0\r\n\r\n"));

  std::filesystem::remove(file);
  CHECK(lab::eventually([&] { return echo({ann}).status == 401; }));
  here.write("tokens", token_lines);
  CHECK(lab::eventually([&] { return echo({web}).status == 200; }));
}

TEST_CASE_FIXTURE(guarded, "a stream ends when its token is given to another principal") {
  http::connection stream(*served.gateway_address());
  stream.send("GET /api/watch HTTP/1.1\r\nHost: localhost\r\n" + ann + "\r\n\r\n");
  REQUIRE(says(stream.read_until("\r\n\r\n"), "200 OK"));
  here.write("tokens", "client:ann 0123456789abcdef-ann");
  CHECK_FALSE(stream.read_all().ends_with("0\r\n\r\n"));
}

namespace {

/// A gateway for all addresses of this machine, and curl.
struct open_gateway {
  static bool can_be_tried() {
    if (std::system("command -v curl > /dev/null && command -v openssl > /dev/null") == 0) return true;
    MESSAGE("skipped: curl is not installed; ./tools/test --all does it");
    return false;
  }

  open_gateway() {
    REQUIRE(
        std::system(
            ("cd " + folder +
             " && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "
             "-subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout key -out root 2> /dev/null "
             "&& cat key root > both && chmod 600 both")
                .c_str()) == 0);
    options.gateway.listen = "0.0.0.0:0";
    options.gateway.certificate = folder + "/both";
  }
  void start() {
    lab::host_bench(served.emplace(options), std::make_shared<lab::notes>());
    served->mark_ready();
  }
  /// The body and the status.
  std::string curl(const std::string& path, const std::string& more) const {
    const auto port = std::to_string(served->gateway_address()->port);
    const auto line = "curl -s --cacert " + folder + "/root -w '%{http_code}' " + more +
                      " https://localhost:" + port + path;
    FILE* const made = ::popen(line.c_str(), "r");
    REQUIRE(made != nullptr);
    char said[512] = {};
    (void)std::fread(said, 1, sizeof said - 1, made);
    (void)::pclose(made);
    return said;
  }
  std::string post(const std::string& path, const std::string& more) const {
    return curl(path, R"(-H 'Content-Type: application/json' -d '{"text": "hi"}' )" + more);
  }

  const scratch_folder here;
  const std::string folder = here.path().string();
  node_options options = lab::options_of("open");
  std::optional<node> served;
};

}  // namespace

TEST_CASE("beyond this machine a gateway speaks TLS, and answers nobody whom it does not know") {
  if (!open_gateway::can_be_tried()) return;
  open_gateway it;
  CHECK_THROWS_WITH(node{it.options}, doctest::Contains("gateway.certificate and gateway.tokens are needed"));
  it.options.gateway.tokens = it.here.write("tokens", token_lines).string();
  it.start();
  CHECK(it.post("/lab.Bench/echo", "-H '" + web + "'") == R"({"text": "hi", "node": "open"}200)");
  CHECK(it.post("/lab.Bench/echo", "").ends_with("401"));
  CHECK(it.curl("/api/members", "").ends_with("401"));
  CHECK(it.curl("/metrics", "").ends_with("401"));
  CHECK(it.curl("/live", "").ends_with("200"));
  CHECK(http::get(*it.served->gateway_address(), "/live").status == 0);
}

TEST_CASE("a certificate of the right authority tells a gateway who calls") {
  if (!open_gateway::can_be_tried()) return;
  open_gateway it;
  const auto now = std::time(nullptr);
  const auto authority = security::make_authority("lab", 1h, now);
  const auto showing = [&](const std::string& kind, const std::string& by) {
    return "--cert " +
           it.here.write("shown", security::issue(by, {"lab", kind, "ann"}, 1h, now).value()).string() + " ";
  };
  it.options.gateway.client_ca = it.here.write("roots", security::roots_in(authority)).string();
  it.start();
  CHECK(it.post("/lab.Bench/echo", showing("client", authority)).ends_with("200"));
  // The second connection would resume the first one's session.
  CHECK(it.curl("/live?[1-2]", showing("client", authority) + "-H 'Connection: close'") ==
        R"({"status":"live"}200{"status":"live"}200)");
  CHECK(it.post("/lab.Bench/echo", "") == "000");
  CHECK(it.post("/lab.Bench/echo", showing("client", security::make_authority("lab", 1h, now))) == "000");
  CHECK(it.post("/lab.Bench/echo", showing("node", authority)).ends_with("401"));
  CHECK(it.post("/api/drain", showing("client", authority)).ends_with("403"));
  CHECK(it.post("/api/drain", showing("operator", authority) + "-H 'Origin: https://evil.example'")
            .ends_with("403"));
  CHECK(it.post("/api/drain", showing("operator", authority)).ends_with("200"));
}
