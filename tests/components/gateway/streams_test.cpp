// Tests for streaming over HTTP: result streams as NDJSON or server-sent events, and request bodies as
// parameter streams.
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "core/api/lab.hpp"
#include "desk.troupe.hpp"
#include "store.troupe.hpp"
#include "support/raw_http.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Streams parcels with the labels "a" to "z", resuming after the label in the parameter `after`. Some values
/// of `after` trigger special behavior:
/// - "!" fails before the first item.
/// - "x" fails after the first item.
/// - "m" sends one item, then waits until the call is cancelled.
/// - "large" sends one large item, then waits until the call is cancelled.
class parcel_service final : public desk::PostService {
 public:
  task<> parcels(context& ctx, std::string after, sink<desk::Crate> parcels) override {
    if (after == "!") throw application_error(code::aborted, "the depot burns");
    if (after == "large") {
      const desk::Crate parcel{.label = std::string(100'000, 'x') + "!"};
      co_await parcels.send(parcel);
      while (!ctx.cancelled()) co_await ctx.sleep(10ms);
      co_return;
    }
    for (char label = after.empty() ? 'a' : static_cast<char>(after[0] + 1); label <= 'z'; ++label) {
      const desk::Crate parcel{.label = std::string(1, label)};
      co_await parcels.send(parcel);
      if (after == "x") throw application_error(code::aborted, "the depot is flooded");
      if (after == "m")
        while (!ctx.cancelled()) co_await ctx.sleep(1ms);
    }
  }
};

/// A service that totals the bytes (`put`) or values (`add`) that a client streams to it. If the parameter
/// `name` is "first", `put` reads only the first stream item.
class counting_store final : public store::StoreService {
  task<PutResults> put(context&, std::string name, source<byte_vector> parts) override {
    std::uint64_t bytes = 0;
    while (const auto part = co_await parts.next()) {
      bytes += part->size();
      if (name == "first") break;
    }
    co_return {.name = name, .bytes = bytes};
  }
  task<std::uint64_t> add(context&, source<store::Mark> marks) override {
    std::uint64_t sum = 0;
    while (const auto mark = co_await marks.next()) sum += mark->value;
    co_return sum;
  }
};

struct streaming_fixture {
  explicit streaming_fixture(const node_options& config = options()) : server(config) {
    server.host<parcel_service>();
    server.host<counting_store>();
  }
  raw_http::response upload(const std::string& path, const std::string& type, const std::string& body) const {
    return raw_http::send_raw(*server.gateway_address(),
                              "POST /store.Store/" + path +
                                  " HTTP/1.1\r\nHost: localhost\r\nContent-Type: " + type +
                                  "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  }
  raw_http::response get(const std::string& path, std::initializer_list<std::string> headers = {}) const {
    return raw_http::get(*server.gateway_address(), path, headers);
  }
  static node_options options() {
    auto config = lab::options_of("depot");
    config.gateway.listen = "127.0.0.1:0";
    return config;
  }
  node server;
};

std::size_t count_occurrences(const std::string& text, const std::string& pattern) {
  std::size_t occurrences = 0;
  for (auto offset = text.find(pattern); offset != std::string::npos; offset = text.find(pattern, offset + 1))
    ++occurrences;
  return occurrences;
}

}  // namespace

TEST_CASE_FIXTURE(streaming_fixture, "a result stream is sent as NDJSON by default") {
  const auto response = get("/test.Post/parcels");
  CHECK(response.status == 200);
  CHECK(count_occurrences(response.body, "\"label\":\"") == 26);
  CHECK(response.body.find(R"("label":"z"})") != std::string::npos);
}

TEST_CASE_FIXTURE(streaming_fixture,
                  "a result stream is sent as server-sent events and resumes after Last-Event-ID") {
  const auto response = get("/test.Post/parcels", {"Accept: text/event-stream"});
  CHECK(response.head.find("text/event-stream") != std::string::npos);
  CHECK(response.body.find("id: b\ndata: {") != std::string::npos);
  CHECK(response.body.find("event: end\n") != std::string::npos);
  const auto resumed = get("/test.Post/parcels", {"Accept: text/event-stream", "Last-Event-ID: w"});
  CHECK(count_occurrences(resumed.body, "data: {\"") == 3);
  CHECK(resumed.body.find("id: x\n") != std::string::npos);
}

TEST_CASE_FIXTURE(streaming_fixture,
                  "a stream that fails before its first item returns an ordinary error response") {
  const auto response = raw_http::post(*server.gateway_address(), "/test.Post/parcels", R"({"after": "!"})");
  CHECK_MESSAGE(response.body.find("the depot burns") != std::string::npos, response.status, response.body);
}

TEST_CASE_FIXTURE(streaming_fixture, "an open stream does not prevent a node from stopping") {
  raw_http::connection reader(*server.gateway_address());
  reader.send("GET /test.Post/parcels?message=%7B%22after%22:%22m%22%7D HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(reader.read_until("\"label\":\"n\"").find("\"label\":\"n\"") != std::string::npos);
  const auto started = std::chrono::steady_clock::now();
  server.stop();
  CHECK(std::chrono::steady_clock::now() - started < 10s);
}

TEST_CASE("a stream that ends early has an error and no final chunk in every format") {
  constexpr const char* final_chunk = "\r\n0\r\n\r\n";
  for (const auto& [type, marker] :
       {std::pair("application/x-ndjson", "{\"error\":"), std::pair("text/event-stream", "event: error\n")}) {
    streaming_fixture fixture;
    const auto accept = std::string("Accept: ") + type;
    CHECK(fixture.get("/test.Post/parcels", {accept}).body.ends_with(final_chunk));
    const auto failed = fixture.get("/test.Post/parcels?message=%7B%22after%22:%22x%22%7D", {accept}).body;
    raw_http::connection reader(*fixture.server.gateway_address());
    reader.send("GET /test.Post/parcels?message=%7B%22after%22:%22m%22%7D HTTP/1.1\r\nHost: localhost\r\n" +
                accept + "\r\n\r\n");
    reader.read_until(R"("label":"n")");
    fixture.server.stop();
    for (const auto& body : {failed, reader.read_all()}) {
      CAPTURE(body);
      CHECK(count_occurrences(body, "\"label\":") == 1);
      CHECK(count_occurrences(body, marker) == 1);
      CHECK(count_occurrences(body, final_chunk) == 0);
    }
  }
}

TEST_CASE_FIXTURE(streaming_fixture,
                  "a binary request body of any size is passed as a stream of data items") {
  const std::string photo_path = "put?message=%7B%22name%22:%22photo%22%7D";
  const std::string octet_stream = "application/octet-stream";
  std::string payload;
  payload.resize(10'000'000, 'x');  // larger than gateway.max_body_bytes
  const auto response = upload(photo_path, octet_stream, payload);
  CHECK(response.status == 200);
  CHECK_MESSAGE(response.body.find(R"("name":"photo")") != std::string::npos, response.body);
  CHECK(response.body.find(R"("bytes":"10000000")") != std::string::npos);
  CHECK(upload(photo_path, octet_stream, "").body.find(R"("bytes":"0")") != std::string::npos);
  CHECK(upload("put?message=%7B%22name%22:%22first%22%7D", octet_stream, payload).status == 200);
  CHECK(upload(photo_path, "application/json", "{}").status == 415);
}

TEST_CASE_FIXTURE(streaming_fixture, "each line of an NDJSON request body is passed as one stream item") {
  const std::string ndjson = "application/x-ndjson";
  std::string marks = "\n \n";
  for (int i = 0; i < 20'000; ++i) marks += "{\"value\": 2}\r\n";
  CHECK(upload("add", ndjson, marks + "{\"value\":1}").body == R"({"sum":"40001"})");
  const auto invalid = upload("add", ndjson, "{\"value\": 1}\n{\"valve\": 1}\n");
  CHECK(invalid.status == 400);
  CHECK(invalid.body.find("valve") != std::string::npos);
  CHECK(upload("talk", ndjson, "").status == 501);
  CHECK(raw_http::get(*server.gateway_address(), "/store.Store/add").status == 415);
}

TEST_CASE_FIXTURE(streaming_fixture, "a truncated upload does not succeed") {
  const auto response = raw_http::send_and_close(
      *server.gateway_address(),
      "POST /store.Store/put?message=%7B%22name%22:%22half%22%7D HTTP/1.1\r\nHost: localhost\r\n"
      "Content-Type: application/octet-stream\r\nContent-Length: 100\r\n\r\nten bytes.");
  CHECK(response.status != 200);
}

TEST_CASE("a reset cancels an upload whose service is not reading") {
  struct stalled_store final : store::StoreService {
    explicit stalled_store(std::atomic<bool>* cancelled) : is_cancelled(*cancelled) {}
    task<PutResults> put(context& ctx, std::string, source<byte_vector> parts) override {
      (void)co_await parts.next();
      while (!ctx.cancelled()) co_await uninterruptible(sleep(2ms));
      is_cancelled = true;
      co_return {};
    }
    std::atomic<bool>& is_cancelled;
  };
  std::atomic<bool> is_cancelled{false};
  node server(streaming_fixture::options());
  server.host<stalled_store>({}, &is_cancelled);
  raw_http::connection client(*server.gateway_address());
  client.send(
      "POST /store.Store/put HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\n"
      "Content-Length: 1000000000\r\n\r\n");
  client.fill_and_reset();
  CHECK(lab::eventually([&] { return is_cancelled.load(); }));
}

TEST_CASE("the metadata of open streams counts against their client's memory") {
  auto config = streaming_fixture::options();
  config.max_memory_bytes = 16u << 20;
  config.gateway.allowed_metadata = {"padding"};
  const streaming_fixture fixture(config);
  std::vector<std::unique_ptr<raw_http::connection>> streams;
  const auto open = [&](const char* source) {
    auto& client = *streams.emplace_back(
        std::make_unique<raw_http::connection>(*fixture.server.gateway_address(), source));
    client.send(
        "GET /test.Post/parcels?message=%7B%22after%22:%22m%22%7D HTTP/1.1\r\nHost: localhost\r\n"
        "Troupe-Meta-Padding: " +
        std::string(20'000, 'x') + "\r\n\r\n");
    return client.read_until("\"}");
  };
  std::string response;
  do response = open("127.0.0.2");
  while (response.starts_with("HTTP/1.1 200") && streams.size() < 300);
  CHECK(streams.size() > 50);
  CHECK(response.find("max_memory_bytes") != std::string::npos);
  CHECK(open("127.0.0.3").starts_with("HTTP/1.1 200"));
}
