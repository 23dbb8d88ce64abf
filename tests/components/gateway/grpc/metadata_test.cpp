// Tests that headers, trailers and errors pass through the gateway unchanged, in each protocol.
#include <string>

#include <doctest/doctest.h>

#include "components/gateway/grpc/http2_client.hpp"
#include "core/api/lab.hpp"
#include "gateway/http/base64.hpp"
#include "guides/metadata_services.hpp"
#include "support/contains.hpp"

namespace troupe::gateway::metadata_test {

using raw_http::field;
using raw_http::frame;
using header_map = raw_http::http2_client::header_map;

struct library_fixture {
  library_fixture() {
    server.host<guides::metadata::library_service>();
    server.mark_ready();
  }
  static node_options make_options() {
    auto config = lab::options_of("n");
    config.gateway.listen = "127.0.0.1:0";
    config.gateway.allowed_metadata = {"*", "authorization"};
    config.gateway.cors_origins = {"https://shop.example"};
    return config;
  }
  raw_http::http2_client::stream& call(const std::string& method, const std::string& type,
                                       const std::string& body, header_map headers = {}) {
    headers["content-type"] = "application/" + type;
    return client.call("/town.Library/" + method, body, headers);
  }

  node server{make_options()};
  raw_http::http2_client client{*server.gateway_address()};
};

TEST_CASE_FIXTURE(library_fixture,
                  "each protocol carries a handler's headers and trailers, also with an error") {
  for (const std::string title : {"Emma", "Ulysses"}) {
    auto& grpc = call("Find", "grpc", frame(field(1, title)));
    CHECK(grpc.headers["catalog-version"] == "7");
    CHECK(grpc.headers["shelves-searched"] == "12");
    auto& web = call("Find", "grpc-web", frame(field(1, title)));
    CHECK(web.headers["catalog-version"] == "7");
    CHECK(contains(web.body, "shelves-searched: 12\r\n"));
    for (const char* method : {"Find", "find"}) {
      auto& unary =
          call(method, "json", R"({"title": ")" + title + "\"}", {{"origin", "https://shop.example"}});
      CHECK(unary.headers["catalog-version"] == "7");
      CHECK(unary.headers["trailer-shelves-searched"] == "12");
      CHECK(contains(unary.headers["access-control-expose-headers"],
                     "catalog-version, trailer-shelves-searched"));
    }
  }
  CHECK(call("Browse", "connect+proto", frame("")).body ==
        frame(R"({"metadata":{"started-after":["0"]}})", 2));
  auto& failed = call("Browse", "connect+json", frame(R"({"after": 2, "last": 3})"));
  CHECK(failed.headers["started-after"] == "2");
  CHECK(contains(failed.body, R"({"error":{"code":"data_loss","message":"a book is missing"},)"
                              R"("metadata":{"started-after":["2"],"troupe-call-id":[)"));
}

TEST_CASE_FIXTURE(library_fixture,
                  "existing error details pass through gRPC, and are converted for Connect") {
  const auto status = "\x08\x0a" + field(3, field(1, "type.googleapis.com/a.B") + field(2, "detail"));
  const auto request = field(1, status_details_trailer) + field(2, status);
  CHECK(call("Label", "grpc", frame(request)).headers[status_details_trailer] ==
        encode_unpadded_base64(status));
  auto& connect = call("Label", "proto", request);
  CHECK(connect.body ==
        R"({"code":"aborted","message":"labeled","details":[{"type":"a.B","value":"ZGV0YWls"}]})");
  CHECK_FALSE(connect.headers.contains("trailer-grpc-status-details-bin"));
  CHECK(call("Label", "proto", field(1, status_details_trailer) + field(2, "\xff")).body ==
        R"({"code":"aborted","message":"labeled"})");
}

TEST_CASE_FIXTURE(library_fixture, "a handler cannot split a response or forge its status") {
  for (const auto& request :
       {field(1, "a") + field(2, "\r\ngrpc-status: 0"), field(1, "grpc-status") + field(2, "0")}) {
    const auto& reply = call("Label", "grpc-web", frame(request));
    CHECK(contains(reply.body, "grpc-status: 13\r\n"));
    CHECK_FALSE(contains(reply.body, "grpc-status: 0"));
  }
}

TEST_CASE_FIXTURE(library_fixture, "a handler gets each metadata value, named credentials and the deadline") {
  const auto inspect = [&](const std::string& key, const header_map& headers) {
    return call("Inspect", "proto", field(1, key), headers).body;
  };
  CHECK(inspect("id-bin", {{"id-bin", "YQ==, Yg"}}) == field(1, "a") + field(1, "b"));
  CHECK(inspect("authorization", {{"authorization", "Basic x"}}) == field(1, "Basic x"));
  CHECK(inspect("cookie", {{"cookie", "a=b"}}).empty());
  CHECK(inspect("none", {{"connect-timeout-ms", "9000"}}) == "\x10\x01");
}

TEST_CASE_FIXTURE(library_fixture, "the gateway sends a stream's headers when the handler does") {
  for (const std::string method : {"Search", "Donate"}) {
    auto& stream = client.start("/town.Library/" + method);
    call("Find", "grpc", frame(""));
    CHECK(stream.headers.empty());
    client.send(stream, frame(field(1, "tea")));
    REQUIRE(client.run_until([&] { return !stream.headers.empty(); }));
    CHECK(stream.headers[method == "Search" ? "first-word" : "first-title"] == "tea");
    client.send(stream, "", true);
    CHECK(client.wait(stream).headers["grpc-status"] == "0");
    CHECK(stream.headers.contains(method == "Search" ? "exhaustive" : "thanks"));
  }
}

TEST_CASE_FIXTURE(library_fixture,
                  "a stream without a deadline outlasts the timeout, and ends before its client") {
  auto& stream = client.start("/town.Library/Relay");
  client.send(stream, frame(field(1, "tea")));
  REQUIRE(client.run_until([&] { return stream.headers.contains("grpc-status"); }));
  CHECK(stream.headers["grpc-status"] == "0");
  CHECK(stream.body == frame(field(1, "tea")));
}

TEST_CASE_FIXTURE(library_fixture, "a fast upload gets a larger window") {
  auto& upload = client.start("/town.Library/Donate");
  client.send(upload, frame(field(1, "first")));
  for (int i = 0; i < 50; ++i) client.send(upload, frame(field(1, std::string(10'000, 'x'))));
  CHECK(client.run_until([&] { return client.send_window(upload) > 65'536; }));
}

TEST_CASE_FIXTURE(library_fixture, "a call runs concurrently with 300 streams on one connection") {
  for (int i = 0; i < 300; ++i) client.start("/town.Library/Search");
  CHECK(call("Find", "grpc", frame(field(1, "Emma"))).headers["grpc-status"] == "0");
}

TEST_CASE_FIXTURE(library_fixture, "an invalid Connect request gets the status that its clients expect") {
  auto& unknown_method = call("Missing", "proto", "");
  CHECK(unknown_method.headers[":status"] == "404");
  CHECK(contains(unknown_method.body, R"("code":"unimplemented")"));
  auto& unknown_type = call("Find", "xml", "");
  CHECK(unknown_type.headers[":status"] == "415");
  CHECK(contains(unknown_type.body, R"("code":"unknown")"));
}

}  // namespace troupe::gateway::metadata_test
