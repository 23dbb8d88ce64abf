// Tests for gRPC, gRPC-Web and Connect at the level of bytes. For real clients, see tests/end_to_end/interop.
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/authenticator.hpp>

#include "components/gateway/grpc/http2_client.hpp"
#include "core/api/lab.hpp"
#include "gateway/http/base64.hpp"
#include "gateway/http/call_protocol.hpp"
#include "http/codec/gzip.hpp"
#include "node/config/options.hpp"
#include "store.troupe.hpp"
#include "support/contains.hpp"

namespace troupe::gateway::grpc_test {

using raw_http::field;
using raw_http::frame;
using raw_http::http2_client;

class echoing_store final : public store::StoreService {
  task<PutResults> put(context&, std::string name, source<byte_vector> parts) override {
    PutResults results{.name = name};
    while (const auto part = co_await parts.next()) {
      results.name += as_text(*part);
      if (name == "first") break;
    }
    co_return results;
  }
  task<> talk(context&, std::string greeting, source<std::string> said,
              sink<std::string, std::string> heard) override {
    co_await heard.open(greeting);
    while (const auto line = co_await said.next()) {
      if (*line == "fail") throw application_error(code::aborted, "100% é");
      co_await heard.send(*line);
    }
  }
};

struct grpc_fixture {
  explicit grpc_fixture(const node_options& config = defaults()) : server(config) {
    lab::host_bench(server, handler_state);
    server.host<echoing_store>();
    server.mark_ready();
  }
  static node_options defaults() {
    auto config = lab::options_of("n");
    config.gateway.listen = config.gateway.metrics_listen = "127.0.0.1:0";
    config.gateway.max_body_bytes = 500'000;
    return config;
  }
  const endpoint& address() const { return *server.gateway_address(); }
  raw_http::response post(const std::string& path, const std::string& type, const std::string& body) const {
    // HTTP/1.0 has no chunks that the test would have to remove.
    return raw_http::send_raw(address(), "POST " + path + " HTTP/1.0\r\nContent-Type: application/" + type +
                                             "\r\nContent-Length: " + std::to_string(body.size()) +
                                             "\r\n\r\n" + body);
  }
  http2_client::stream& start_talk(const http2_client::header_map& headers = {}) {
    auto& talk = client.start("/store.Store/Talk", headers);
    client.send(talk, frame(field(1, "topic")));
    REQUIRE(client.run_until([&] { return talk.body == frame(field(1, "topic")); }));
    return talk;
  }

  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node server;
  http2_client client{address()};
  const std::string hello = field(1, "hello"), echoed = hello + field(2, "n");
};

TEST_CASE_FIXTURE(grpc_fixture, "a method can be called with gRPC, gRPC-Web and Connect") {
  auto& reply = client.call("/lab.Bench/Echo", frame(hello));
  CHECK(reply.body == frame(echoed));
  CHECK(reply.headers["grpc-status"] == "0");
  const auto web_trailers = frame("grpc-status: 0\r\n", '\x80');
  CHECK(post("/lab.Bench/Echo", "grpc-web+proto", frame(hello)).body == frame(echoed) + web_trailers);
  const auto padded_twice = encode_base64(frame(hello).substr(0, 4)) + encode_base64(frame(hello).substr(4));
  CHECK(post("/lab.Bench/Echo", "grpc-web-text", padded_twice).body ==
        encode_base64(frame(echoed)) + encode_base64(web_trailers));
  CHECK(post("/lab.Bench/Echo", "proto", hello).body == echoed);
  CHECK(post("/lab.Bench/Echo", "json", R"({"text": "hello"})").body == R"({"text":"hello","node":"n"})");
  CHECK(raw_http::get(address(), "/lab.Bench/Echo?connect=v1&encoding=proto&base64=1&message=" +
                                     encode_unpadded_base64(hello))
            .body == echoed);
  CHECK(post("/store.Store/Talk", "connect+proto", frame(field(1, "a") + field(2, "b"))).body ==
        frame(field(1, "a")) + frame(field(2, "b")) + frame("{}", 2));
}

TEST_CASE_FIXTURE(grpc_fixture, "an invalid gRPC request gets the status that the specification prescribes") {
  const auto status_of = [&](const std::string& path, const std::string& body,
                             const http2_client::header_map& headers = {}) {
    return client.call(path, body, headers).headers["grpc-status"];
  };
  for (const char* path : {"/lab.Bench/Ecko", "/lab.Bench/echo", "/Echo"})
    CHECK_MESSAGE(status_of(path, frame("")) == "12", path);
  CHECK(status_of("/grpc.channelz.v1.Channelz/GetServers", frame("")) == "12");
  CHECK(status_of("/lab.Late/Echo", frame("")) == "14");
  CHECK(status_of("/lab.Bench/Echo", frame(""), {{"content-type", "application/grpc+xml"}}) == "12");
  for (const char* method : {"GET", "DELETE"})
    CHECK(status_of("/lab.Bench/Echo", frame(""),
                    {{":method", method}, {"content-type", "application/grpc"}}) == "12");
  CHECK(contains(post("/lab.Bench/Echo", "grpc-web+xml", frame("")).body, "grpc-status: 12"));
  CHECK(status_of("/lab.Bench/Echo", "") == "12");
  CHECK(status_of("/lab.Bench/Echo", frame(hello) + frame(hello)) == "12");
  CHECK(status_of("/lab.Bench/Echo", frame(hello), {{"grpc-encoding", "snappy"}}) == "12");
  CHECK(status_of("/lab.Bench/Echo", frame(hello, 1)) == "13");
  CHECK(status_of("/lab.Bench/Echo", frame(hello).substr(0, 3)) == "13");
  CHECK(status_of("/lab.Bench/Echo", frame(hello).substr(0, 8)) == "3");
  CHECK(status_of("/lab.Bench/Echo", frame("\xff")) == "3");
  CHECK(status_of("/lab.Bench/Echo", frame(std::string(500'001, 'x'))) == "8");
  CHECK(status_of("/lab.Bench/Echo", frame(http::gzip(std::string(500'001, 'x')), 1),
                  {{"grpc-encoding", "gzip"}}) == "8");
  CHECK(status_of("/lab.Bench/Echo", frame(hello), {{"grpc-timeout", "1n"}}) == "4");
  CHECK(post("/lab.Bench/Echo", "grpc", frame(hello)).status == 505);
  CHECK(contains(decode_base64(post("/lab.Bench/Echo", "grpc-web-text", "!!!!").body).value(),
                 "grpc-status: 3"));
  CHECK(post("/store.Store/Talk", "json", "{}").status == 415);
  CHECK(handler_state->executed == 0);
}

TEST_CASE_FIXTURE(grpc_fixture, "large and compressed messages are converted intact") {
  const auto large = field(1, std::string(400'000, 'x'));
  CHECK(client.call("/lab.Bench/Echo", frame(large), {{"grpc-accept-encoding", "gzip"}}).body ==
        frame(large + field(2, "n")));
  const auto& compressed =
      client.call("/lab.Bench/Echo", frame(http::gzip(large), 1), {{"grpc-encoding", "gzip"}}).body;
  const auto two_members = http::gzip(large.substr(0, 399'000)) + http::gzip(large.substr(399'000));
  CHECK(client.call("/lab.Bench/Echo", frame(two_members, 1), {{"grpc-encoding", "gzip"}}).body ==
        compressed);
  REQUIRE(compressed.starts_with('\x01'));
  CHECK(http::gunzip(compressed.substr(5), 1 << 20).value() == large + field(2, "n"));
}

TEST_CASE_FIXTURE(grpc_fixture, "a client stream gets an early response without sending more") {
  CHECK(
      client.call("/store.Store/Put", frame(field(1, "a") + field(2, "b")) + frame("") + frame(field(2, "c")))
          .body == frame(field(1, "abc")));
  auto& upload = client.start("/store.Store/Put");
  client.send(upload, frame(field(1, "first") + field(2, "!")));
  CHECK(client.wait(upload).body == frame(field(1, "first!")));
}

TEST_CASE_FIXTURE(grpc_fixture, "a bidirectional stream responds to each message and ends with its status") {
  auto& talk = start_talk();
  client.send(talk, frame(field(2, "ping")));
  CHECK(client.run_until([&] { return talk.body.ends_with(frame(field(2, "ping"))); }));
  client.send(talk, frame(field(2, "fail")));
  CHECK(client.wait(talk).headers["grpc-status"] == "10");
  CHECK(talk.headers["grpc-message"] == "100%25 %C3%A9");
}

TEST_CASE_FIXTURE(grpc_fixture, "a gRPC deadline ends a stream") {
  CHECK(client.wait(start_talk({{"grpc-timeout", "1S"}})).headers["grpc-status"] == "4");
}

TEST_CASE_FIXTURE(grpc_fixture,
                  "a call is cancelled if its client resets the stream or closes the connection") {
  auto& charge = client.start("/lab.Bench/Charge");
  client.send(charge, frame(""), true);
  REQUIRE(lab::eventually([&] { return handler_state->executed == 1; }));
  client.cancel(charge);
  CHECK(lab::eventually([&] { return handler_state->cancelled == 1; }));
  raw_http::connection caller(address());
  caller.send("GET /lab.Bench/hold HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(lab::eventually([&] { return handler_state->executed == 2; }));
  caller.close_write();
  CHECK(lab::eventually([&] { return handler_state->cancelled == 2; }));
}

TEST_CASE("open streams do not block unary calls") {
  auto config = grpc_fixture::defaults();
  config.gateway.max_calls = config.gateway.max_streams = 1;
  grpc_fixture fixture(config);
  fixture.start_talk();
  CHECK(fixture.client.call("/store.Store/Talk", frame("")).headers["grpc-status"] == "8");
  CHECK(fixture.client.call("/lab.Bench/Echo", frame("")).headers["grpc-status"] == "0");
}

TEST_CASE("health watches do not use up the limit for other requests") {
  auto config = grpc_fixture::defaults();
  config.gateway.max_calls = 1;
  grpc_fixture fixture(config);
  for (int i = 0; i < 4; ++i) {
    auto& watch = fixture.client.start("/grpc.health.v1.Health/Watch");
    fixture.client.send(watch, frame(""), true);
    REQUIRE(fixture.client.run_until([&] { return !watch.body.empty() || watch.is_closed; }));
    CHECK_FALSE(watch.is_closed);
  }
  CHECK(fixture.client.call("/lab.Bench/Echo", frame("")).headers["grpc-status"] == "0");
}

TEST_CASE(
    "a stream may wait for its first message, and for a slow reader, longer than the gateway's timeouts") {
  auto config = grpc_fixture::defaults();
  tune(config).gateway.body_timeout = 200ms;
  tune(config).gateway.write_timeout = 200ms;
  grpc_fixture fixture(config);
  http2_client slow(fixture.address(), 0);
  auto& talk = slow.start("/store.Store/Talk");
  std::this_thread::sleep_for(400ms);
  slow.send(talk, frame(field(1, "topic")));
  REQUIRE(slow.run_until([&] { return talk.headers.contains(":status"); }));
  std::this_thread::sleep_for(400ms);
  slow.call("/nothing", "");
  CHECK_FALSE(talk.is_closed);
}

TEST_CASE("an authenticator sees the same path for a method in every protocol") {
  struct path_rule final : authenticator {
    task<result<authentication>> authenticate(context&, const authentication_request& request) override {
      co_return error{code::permission_denied, request.path};
    }
  };
  auto config = grpc_fixture::defaults();
  config.gateway.authenticator = std::make_shared<path_rule>();
  grpc_fixture fixture(config);
  CHECK(fixture.client.call("/lab.Bench/Echo", frame("")).headers["grpc-message"] == "/lab.Bench/echo");
}

TEST_CASE_FIXTURE(grpc_fixture, "both ports serve gRPC health checks") {
  const std::string check = "/grpc.health.v1.Health/Check", serving = frame("\x08\x01");
  http2_client probe(*server.metrics_address());
  for (auto* const checker : {&client, &probe}) {
    CHECK(lab::eventually([&] { return checker->call(check, frame("")).body == serving; }));
    CHECK(checker->call(check, frame(field(1, "lab.Bench"))).body == serving);
    CHECK(checker->call(check, frame(field(1, "lab.Other"))).headers["grpc-status"] == "5");
  }
  CHECK(post(check, "json", "{}").body == R"({"status":"SERVING"})");
}

TEST_CASE_FIXTURE(grpc_fixture, "server reflection lists the services and returns their files") {
  const auto& answers =
      client
          .call("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                frame(field(7, "")) + frame(field(4, "store.Store")) + frame(field(4, "x.Y")))
          .body;
  CHECK(contains(answers, field(1, field(1, "lab.Bench"))));
  CHECK(contains(answers, field(1, "Talk")));
  CHECK(contains(answers, "no exposed service defines 'x.Y'"));
}

TEST_CASE_FIXTURE(grpc_fixture,
                  "a drain completes unary calls, ends streams, and turns new connections away") {
  REQUIRE(lab::eventually([&] { return raw_http::get(address(), "/ready").status == 200; }));
  auto& held = client.start("/lab.Bench/Hold");
  client.send(held, frame(""), true);
  auto& watch = client.start("/grpc.health.v1.Health/Watch");
  client.send(watch, frame(""), true);
  auto& talk = start_talk();
  REQUIRE(client.run_until([&] { return !watch.body.empty(); }));
  REQUIRE(lab::eventually([&] { return handler_state->executed == 1; }));
  const auto gateway_address = address();
  const std::jthread stopping([&] { server.stop(); });
  CHECK(client.wait(talk).headers["grpc-status"] == "14");
  CHECK(client.wait(watch).body == frame("\x08\x01") + frame("\x08\x02"));
  // gRPC clients and nginx move on to their next address only if they cannot connect.
  CHECK(lab::eventually([&] { return raw_http::refuses_connections(gateway_address); }));
  handler_state->release = true;
  CHECK(client.wait(held).headers["grpc-status"] == "0");
}

TEST_CASE_FIXTURE(grpc_fixture, "every randomly damaged request gets a complete response") {
  const auto seed = std::random_device()();
  CAPTURE(seed);
  std::mt19937 random(seed);
  const auto pick = [&](const std::vector<std::string>& choices) {
    return choices[random() % choices.size()];
  };
  for (int i = 0; i < 500; ++i) {
    const auto path =
        pick({"/lab.Bench/Echo", "/lab.Bench/Walk", "/store.Store/Put", "/store.Store/Talk",
              "/grpc.health.v1.Health/Check", "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"});
    const auto type = pick(
        {"grpc", "grpc+json", "grpc-web", "grpc-web-text", "connect+proto", "connect+json", "proto", "json"});
    auto body = pick({frame(hello), frame(hello) + frame(field(2, "b")), frame(http::gzip(hello), 1),
                      frame(R"({"text":"a"})"), frame(field(4, "lab.Bench")), hello});
    if (type == "grpc-web-text") body = encode_base64(body);
    body[random() % body.size()] = static_cast<char>(random());
    if (random() % 4 == 0) body.resize(random() % body.size());
    const auto& reply =
        client.call(path, body, {{"content-type", "application/" + type}, {"grpc-encoding", "gzip"}});
    REQUIRE((reply.is_closed && reply.headers.contains(":status")));
  }
}

TEST_CASE("gRPC trailers stay small enough for clients and proxies") {
  call_error cause;
  cause.code = code::aborted;
  cause.message = std::string(100'000, '\xff');
  for (const std::size_t detail_bytes : {2000u, 100'000u}) {
    const auto trailers = grpc_trailers({cause, {{"a.B", std::string(detail_bytes, 'x'), ""}}}, {});
    CHECK(trailers.get("grpc-status") == "10");
    CHECK(trailers.get("grpc-message").size() + trailers.get("grpc-status-details-bin").size() < 7000);
    CHECK(trailers.get("grpc-status-details-bin").empty() == (detail_bytes > 2000));
    CHECK(trailers.get("troupe-warning").empty() == (detail_bytes <= 2000));
  }
  cause.message = std::string(8100, 'x');
  cause.call_id = std::string(24, '0');
  const auto full = grpc_trailers({cause, {}}, {});
  CHECK(full.get("grpc-message") == cause.message);
  CHECK(full.count("troupe-call-id") == 0);
}

}  // namespace troupe::gateway::grpc_test
