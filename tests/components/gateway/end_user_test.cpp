// Tests for end users at the gateway: JWTs, custom authenticators and the metadata that clients may set. It
// also holds the gateway's code in framework/docs/guides/authentication.md.
#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>
#include <fcntl.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include "components/gateway/jwt/test_issuer.hpp"
#include "core/api/lab.hpp"
#include "core/node/test_pki.hpp"
#include "guides/authentication_services.hpp"
#include "node/config/options.hpp"
#include "support/contains.hpp"
#include "support/raw_http.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"

namespace troupe::end_user_test {

using guides::authentication::account_service;
using guides::authentication::AccountService;
using guides::authentication::Sessions;

class session_authenticator final : public troupe::authenticator {
 public:
  troupe::task<troupe::result<troupe::authentication>> authenticate(
      troupe::context& ctx, const troupe::authentication_request& request) override {
    troupe::authentication identity;
    const auto session_id = request.cookie("session");
    if (session_id.empty()) co_return identity;  // no credentials

    const auto sessions = ctx.client<Sessions>();
    const auto session = co_await sessions.find(ctx, session_id).result();
    if (!session && session.error().code == troupe::code::not_found)
      co_return troupe::error{troupe::code::unauthenticated, "the session has ended; sign in again"};
    if (!session) co_return troupe::error{troupe::code::unavailable, "cannot check the session"};

    identity.user.emplace(session->user_id);
    identity.metadata.emplace_back("tenant", session->tenant);
    co_return identity;
  }
};

struct sessions_service final : guides::authentication::SessionsService {
  task<FindResults> find(context&, std::string id) override {
    if (id != "s1") throw application_error(code::not_found, "no such session");
    co_return {.user_id = "ann", .tenant = "acme"};
  }
};

/// The request's bearer token selects the behavior.
struct scripted_authenticator final : authenticator {
  task<result<authentication>> authenticate(context& ctx, const authentication_request& request) override {
    const auto token = request.bearer_token();
    if (token == "throw") throw std::runtime_error("secret detail");
    if (token == "fail") co_return error{code::unavailable, "secret detail"};
    if (token == "reject") throw application_error(code::unauthenticated, "sign in again");
    if (token == "hang") {
      const std::shared_ptr<void> exit_guard(nullptr, [this](void*) { was_destroyed = true; });
      co_await ctx.sleep(1h);
    }
    authentication identity;
    if (!token.empty()) identity.user.emplace(token == "invalid" ? "" : "ann");
    if (token == "brief") identity.expires_in = 1s;
    co_return identity;
  }
  std::atomic<bool> was_destroyed{false};
};

struct gateway_node {
  gateway_node() {
    options.gateway.listen = "127.0.0.1:0";
    options.log = {.level = "warn", .sink = log};
  }
  void start() {
    server = std::make_unique<node>(options);
    server->host<account_service>({});
    server->host<sessions_service>({});
    server->mark_ready();
    address = *server->gateway_address();
  }
  raw_http::response inspect(const std::string& key, std::initializer_list<std::string> headers) const {
    return raw_http::post(address, "/bank.Account/inspect", R"({"key": ")" + key + "\"}", headers);
  }
  bool has_logged(const std::string& text) const {
    return std::ranges::any_of(log->last_formatted(), [&](const auto& line) { return contains(line, text); });
  }

  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> log =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  scratch_directory scratch;
  node_options options = lab::options_of("gateway");
  std::unique_ptr<node> server;
  endpoint address;
};

/// Counts its calls, of which there must be none.
struct trap_service final : AccountService {
  explicit trap_service(std::atomic<int>* counter) : calls(counter) {}
  task<InspectResults> inspect(context&, std::string, std::string) override {
    ++*calls;
    co_return {};
  }
  std::atomic<int>* calls;
};

TEST_CASE("tokens from PyJWT are validated, reach the third hop, and survive key rotation" *
          doctest::test_suite("pyjwt")) {
  SKIP_UNLESS(std::system("/usr/bin/python3 -c 'import jwt, cryptography' 2> /dev/null") == 0, "python3-jwt");
  const auto provider = net::listen_tcp(parse_endpoint("127.0.0.1:0").value()).value();
  REQUIRE(::fcntl(provider.fd.get(), F_SETFD, 0) == 0);  // The script inherits the socket.
  auto options = lab::options_of("gateway");
  options.gateway.listen = "127.0.0.1:0";
  options.gateway.allowed_metadata = {"*"};
  options.gateway.jwt = test::test_issuer::options();
  options.gateway.jwt.jwks = "http://" + to_string(provider.bound) + "/keys";
  options.gateway.jwt.cookie = "jwt";
  options.gateway.jwt.metadata = {"tenant=org.id"};
  const auto base_url = "http://" + to_string(provider.bound);
  options.gateway.jwt.other_issuers = {
      "partner: issuer=https://partner/ jwks=" + base_url + "/partner audiences=a audiences=b claims=org.*",
      "down: issuer=down jwks=" + base_url + "/down audiences=api"};
  node front(options);
  front.mark_ready();
  const auto member_options = [&](const char* name) {
    auto member = lab::options_of(name, {lab::address_of(front)});
    member.trust.allow_override = {guides::authentication::open_relays_rule};
    member.inherited_metadata = {"tenant"};
    return member;
  };
  std::atomic<int> trapped_calls{0};
  node first(member_options("first")), second(member_options("second")), third(member_options("third"));
  guides::authentication::host_relay(first, "relay.First", "relay.Second");
  guides::authentication::host_relay(second, "relay.Second", "bank.Account");
  third.host<account_service>({});
  third.host<trap_service>({.name = "bank.Trap"}, &trapped_calls);
  for (auto* const member : {&first, &second, &third}) member->mark_ready();
  const auto chain = front.client<guides::authentication::Account>("relay.First");
  REQUIRE(lab::eventually([&] {
    return chain.inspect("", "").result().wait() && lab::known_replica_count(front, "bank.Trap") == 1;
  }));

  const auto command = "/usr/bin/python3 " + std::string(std::getenv("TROUPE_SOURCE_DIR")) +
                       "/tests/components/gateway/jwt/pyjwt_client.py " +
                       to_string(*front.gateway_address()) + " " + std::to_string(provider.fd.get());
  CHECK(std::system(command.c_str()) == 0);
  CHECK(trapped_calls == 0);
}

TEST_CASE("with certificates, only the nodes that an impersonate rule lists can call for a user") {
  const test::test_pki pki;
  const auto root = test::make_root();
  const auto options_for = [&](const char* kind, const char* name, const std::string& seed) {
    auto options = pki.options(name, pki.issue(root, {"lab", kind, name}), seed);
    options.trust.impersonate = {"node:listed: user:*"};
    if (kind != principal_kind::node) options.role = node_role::observer;
    return options;
  };
  node server(options_for("node", "server", ""));
  server.host<account_service>({});
  server.mark_ready();
  const auto status_of = [&](const char* kind, const char* name) {
    const node caller(options_for(kind, name, lab::address_of(server)));
    const auto account = caller.client<guides::authentication::Account>();
    REQUIRE(lab::eventually([&] { return static_cast<bool>(account.inspect("", "").result().wait()); }));
    const auto reply = account.inspect("", "").as_user(end_user("ann")).result().wait();
    return reply ? code::ok : reply.error().code;
  };
  CHECK(status_of("node", "listed") == code::ok);
  CHECK(status_of("node", "unlisted") == code::permission_denied);
  CHECK(status_of("operator", "root") == code::permission_denied);
}

TEST_CASE_FIXTURE(gateway_node, "JWTs from a key file coexist with the tokens file and allow only calls") {
  const test::test_issuer issuer, next_issuer;
  const std::string claims = R"({"iss": "idp", "aud": "api", "sub": "ann", "exp": 9e9})";
  options.gateway.tokens = scratch.write("tokens", "operator:bob 0123456789.abcdef.bob").string();
  options.gateway.jwt = test::test_issuer::options();
  CHECK_THROWS_WITH_AS(start(), doctest::Contains("cannot load the JWT keys"), start_error);
  options.gateway.jwt.jwks = scratch.write("keys", issuer.jwks()).string();
  start();
  const auto ann = "Authorization: Bearer " + issuer.sign(claims);
  CHECK(contains(inspect("", {ann}).body, R"("caller":"user:ann")"));
  CHECK(contains(inspect("", {"Authorization: Bearer 0123456789.abcdef.bob"}).body, "operator:bob"));
  CHECK(inspect("", {}).status == 401);
  for (const auto* const path : {"/api/members", "/metrics", "/troupe.Admin/members"})
    CHECK_MESSAGE(raw_http::get(address, path, {ann}).status / 100 == 4, path);
  CHECK(raw_http::post(address, "/api/drain", "", {ann}).status == 403);

  std::filesystem::rename(scratch.write("next", next_issuer.jwks()), options.gateway.jwt.jwks);
  CHECK(lab::eventually([&] { return inspect("", {ann}).status == 401; }));
  CHECK(inspect("", {"Authorization: Bearer " + next_issuer.sign(claims)}).status == 200);
}

TEST_CASE_FIXTURE(gateway_node, "an authenticator calls a service, and its metadata overrides the client's") {
  options.gateway.authenticator = std::make_shared<session_authenticator>();
  options.gateway.allowed_metadata = {"tenant"};
  start();
  const auto response =
      inspect("tenant", {"cookie: a=b; session=s1", "Troupe-Meta-Tenant: x", "Troupe-Meta-Tenant: y"});
  CHECK_MESSAGE(contains(response.body, R"("subject":"ann")"), response.body);
  CHECK(contains(response.body, R"("metadata":"acme")"));
  CHECK(contains(inspect("", {"Cookie: session=s2"}).body, "the session has ended"));
  CHECK(inspect("", {}).status == 401);
  CHECK(inspect("", {"Cookie: session=s1", "Origin: https://evil.example"}).status == 403);
}

TEST_CASE_FIXTURE(gateway_node, "a cache must not store the response to a GET with a cookie") {
  options.gateway.authenticator = std::make_shared<session_authenticator>();
  start();
  const auto response = raw_http::get(address, "/bank.Account/greet", {"Cookie: session=s1"});
  CHECK(contains(response.body, "ann"));
  CHECK(contains(response.head, "cache-control: no-store"));
}

TEST_CASE_FIXTURE(gateway_node, "CORS allows cookies from listed origins if the gateway reads cookies") {
  options.gateway.cors_origins = {"https://shop.example"};
  SUBCASE("it reads cookies") { options.gateway.authenticator = std::make_shared<session_authenticator>(); }
  SUBCASE("it ignores cookies") {}
  start();
  for (const std::string verb : {"OPTIONS", "GET"}) {
    const auto head_for = [&](const std::string& origin) {
      const auto request = verb + " /bank.Account/inspect HTTP/1.1\r\nHost: localhost\r\nCookie: session=s1";
      return raw_http::send_raw(address, request + "\r\nOrigin: " + origin + "\r\n\r\n").head;
    };
    const auto head = head_for("https://shop.example");
    CHECK(contains(head, "access-control-allow-credentials: true") ==
          gateway::options{options.gateway}.authenticates_users());
    CHECK(contains(head, "access-control-expose-headers: Retry-After"));
    CHECK(!contains(head_for("https://evil.example"), "access-control-allow-credentials"));
  }
}

TEST_CASE_FIXTURE(gateway_node, "a faulty authenticator fails only its own request, with a log line") {
  const auto scripted = std::make_shared<scripted_authenticator>();
  options.gateway.authenticator = scripted;
  options.gateway.allow_anonymous = true;
  tune(options).gateway.authenticator_timeout = 1s;
  start();
  SUBCASE("it throws") {
    CHECK(raw_http::get(address, "/bank.Account/greet").status == 401);
    const auto response = inspect("", {"Authorization: Bearer throw"});
    CHECK(response.status == 500);
    CHECK(!contains(response.body, "secret detail"));
    CHECK(has_logged("the authenticator threw an exception: secret detail"));
  }
  SUBCASE("it returns an error that is not a rejection") {
    const auto response = inspect("", {"Authorization: Bearer fail"});
    CHECK(response.status == 503);
    CHECK(!contains(response.body, "secret detail"));
    CHECK(has_logged("the authenticator failed: secret detail"));
  }
  SUBCASE("a thrown rejection is not a fault") {
    const auto response = inspect("", {"Authorization: Bearer reject"});
    CHECK(response.status == 401);
    CHECK(contains(response.body, "sign in again"));
    CHECK(!has_logged("the authenticator"));
  }
  SUBCASE("it hangs") {
    CHECK(inspect("", {"Authorization: Bearer hang"}).status == 503);
    CHECK(has_logged("did not finish within"));
    CHECK(lab::eventually([&] { return scripted->was_destroyed.load(); }));
  }
  SUBCASE("it returns an invalid user") {
    CHECK(inspect("", {"Authorization: Bearer invalid"}).status == 500);
    CHECK(has_logged("returned an invalid user"));
  }
  CHECK(contains(inspect("", {"Authorization: Bearer ann"}).body, "user:ann"));
  CHECK(contains(inspect("", {}).body, "anonymous"));
}

TEST_CASE_FIXTURE(gateway_node, "streams end when their credentials expire, but unary calls complete") {
  options.gateway.authenticator = std::make_shared<scripted_authenticator>();
  start();
  const std::string headers = " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer brief\r\n";
  const auto bench = std::make_shared<lab::bench_state>();
  lab::host_bench(*server, bench);
  REQUIRE(lab::eventually([&] {
    return raw_http::post(address, "/lab.Bench/echo", "{}", {"Authorization: Bearer ann"}).status == 200;
  }));
  bench->executed = 0;
  raw_http::connection call(address), download(address), upload(address);
  call.send("POST /lab.Bench/hold" + headers +
            "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}");
  REQUIRE(lab::eventually([&] { return bench->executed > 0; }));
  download.send("GET /bank.Account/watch" + headers + "\r\n");
  upload.send("POST /bank.Account/upload" + headers +
              "Content-Type: application/x-ndjson\r\nContent-Length: 99\r\n\r\n");
  CHECK(contains(download.read_all(), "the credentials have expired"));
  CHECK(upload.read_until("the credentials have expired").starts_with("HTTP/1.1 401"));
  bench->release = true;
  CHECK(call.read_until("\r\n").starts_with("HTTP/1.1 200"));
}

TEST_CASE_FIXTURE(gateway_node, "a reload ends only the streams whose credentials it removes for good") {
  const test::test_issuer removed, kept;
  const std::string claims = R"({"iss": "idp", "aud": "api", "sub": "ann", "exp": 9e9})";
  const std::string token = "0123456789abcdef", tokens = "operator:bob " + token;
  options.gateway.tokens = scratch.write("tokens", tokens).string();
  options.gateway.jwt = test::test_issuer::options();
  options.gateway.jwt.jwks =
      scratch.write("keys", R"({"keys": [)" + removed.jwk() + "," + kept.jwk() + "]}").string();
  start();
  const auto open = [&](const std::string& request, const std::string& bearer, const std::string& rest) {
    raw_http::connection stream(address);
    stream.send(request + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + bearer + "\r\n" + rest +
                "\r\n");
    return stream;
  };
  const std::string lines = "Content-Type: application/x-ndjson\r\nContent-Length: 99\r\n";
  auto download = open("GET /bank.Account/watch", removed.sign(claims), "");
  auto upload = open("POST /bank.Account/upload", removed.sign(claims), lines);
  auto kept_by_key = open("POST /bank.Account/upload", kept.sign(claims), lines);
  auto kept_by_token = open("POST /bank.Account/upload", token, lines);

  scratch.write("tokens", "operator:b");
  scratch.write("keys", R"({"keys": [)");
  REQUIRE(lab::eventually([&] { return has_logged("the token on this line is rejected"); }));
  scratch.write("tokens", tokens);
  REQUIRE(lab::eventually([&] { return has_logged("the previous keys stay in use"); }));
  scratch.write("keys", kept.jwks());
  CHECK(contains(download.read_until("was revoked"), "was revoked"));
  CHECK(upload.read_until("was revoked").starts_with("HTTP/1.1 401"));
  for (auto* const stream : {&kept_by_key, &kept_by_token}) {
    stream->send("not JSON\n");  // Only a stream that is still open reads this.
    CHECK(stream->read_until("\r\n").starts_with("HTTP/1.1 400"));
  }
}

TEST_CASE_FIXTURE(gateway_node, "clients can set only baggage and the listed metadata") {
  options.gateway.allowed_metadata = {"app-*"};
  start();
  CHECK(contains(inspect("app-theme", {"Troupe-Meta-App-Theme: dark"}).body, R"("metadata":"dark")"));
  const auto rejected = inspect("", {"Troupe-Meta-Tenant: a"});
  CHECK(rejected.status == 400);
  CHECK(contains(rejected.body, "gateway.allowed_metadata"));
  CHECK(contains(inspect("baggage", {"baggage: a=1"}).body, R"("metadata":"a=1")"));
  CHECK(inspect("", {"baggage: " + std::string(8193, 'x')}).status == 400);
}

}  // namespace troupe::end_user_test
