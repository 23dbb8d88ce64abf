// Streams of a service on their way to a browser, or to a command line.
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "desk.troupe.hpp"
#include "gateway/http.hpp"
#include "store.troupe.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Sends parcels a to z; behind "m" it waits until it is told, and "!" breaks its stream at once.
/// After "x" it fails following the first item. After "large" it sends one large item and waits.
class depot final : public desk::PostService {
 public:
  task<> parcels(context& ctx, ParcelsParams::Reader params, ParcelsResults::Builder,
                 sink<desk::Crate> parcels) override {
    const std::string after(params.getAfter().cStr());
    if (after == "!") throw application_error(code::aborted, "the depot burns");
    if (after == "large") {
      co_await parcels.send([](auto parcel) { parcel.setLabel(std::string(100'000, 'x') + "!"); });
      while (!ctx.cancelled()) co_await ctx.sleep(10ms);
      co_return;
    }
    for (char label = after.empty() ? 'a' : static_cast<char>(after[0] + 1); label <= 'z'; ++label) {
      co_await parcels.send([label](auto parcel) { parcel.setLabel(std::string(1, label)); });
      if (after == "x") throw application_error(code::aborted, "the depot is flooded");
      if (after == "m")
        while (!ctx.cancelled()) co_await ctx.sleep(1ms);
    }
  }
};

/// Counts what it gets. Of a name "first" it reads one part alone.
class counting final : public store::StoreService {
  task<> put(context&, PutParams::Reader params, PutResults::Builder results,
             source<capnp::Data> parts) override {
    const std::string name(params.getName().cStr());
    std::uint64_t bytes = 0;
    while (const auto part = co_await parts.next()) {
      bytes += part->size();
      if (name == "first") break;
    }
    results.setName(name);
    results.setBytes(bytes);
  }
  task<> add(context&, AddParams::Reader, AddResults::Builder results, source<store::Mark> marks) override {
    std::uint64_t sum = 0;
    while (const auto mark = co_await marks.next()) sum += mark->getValue();
    results.setSum(sum);
  }
};

struct delivery {
  explicit delivery(const node_options& config = options()) : served(config) {
    served.host<depot>();
    served.host<counting>();
  }
  http::answer upload(const std::string& path, const std::string& type, const std::string& body) const {
    return http::say(*served.gateway_address(),
                     "POST /store.Store/" + path + " HTTP/1.1\r\nHost: localhost\r\nContent-Type: " + type +
                         "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  }
  http::answer get(const std::string& path, std::initializer_list<std::string> headers = {}) const {
    return http::get(*served.gateway_address(), path, headers);
  }
  static node_options options() {
    auto made = lab::options_of("depot");
    made.gateway.listen = "127.0.0.1:0";
    return made;
  }
  node served;
};

std::size_t count(const std::string& in, const std::string& what) {
  std::size_t found = 0;
  for (auto at = in.find(what); at != std::string::npos; at = in.find(what, at + 1)) ++found;
  return found;
}

}  // namespace

TEST_CASE_FIXTURE(delivery, "a stream comes as lines of JSON") {
  const auto said = get("/test.Post/parcels");
  CHECK(said.status == 200);
  CHECK(count(said.body, "\"label\":\"") == 26);
  CHECK(said.body.find(R"("label":"z"})") != std::string::npos);
}

TEST_CASE_FIXTURE(delivery, "a browser gets events, and goes on behind the last that it had") {
  const auto said = get("/test.Post/parcels", {"Accept: text/event-stream"});
  CHECK(said.head.find("text/event-stream") != std::string::npos);
  CHECK(said.body.find("id: b\ndata: {") != std::string::npos);
  CHECK(said.body.find("event: end\n") != std::string::npos);
  const auto rest = get("/test.Post/parcels", {"Accept: text/event-stream", "Last-Event-ID: w"});
  CHECK(count(rest.body, "data: {\"") == 3);
  CHECK(rest.body.find("id: x\n") != std::string::npos);
}

TEST_CASE_FIXTURE(delivery, "a stream that fails before its first item is an error like any other") {
  const auto said = http::post(*served.gateway_address(), "/test.Post/parcels", R"({"after": "!"})");
  CHECK_MESSAGE(said.body.find("the depot burns") != std::string::npos, said.status, said.body);
}

TEST_CASE_FIXTURE(delivery, "an open stream does not keep a node from stopping") {
  http::connection reads(*served.gateway_address());
  reads.send("GET /test.Post/parcels?message=%7B%22after%22:%22m%22%7D HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(reads.read_until("\"label\":\"n\"").find("\"label\":\"n\"") != std::string::npos);
  const auto began = std::chrono::steady_clock::now();
  served.stop();
  CHECK(std::chrono::steady_clock::now() - began < 10s);
}

TEST_CASE("a stream that ends early has an error and no final chunk, in every format") {
  constexpr const char* final_chunk = "\r\n0\r\n\r\n";
  for (const auto& [type, marker] :
       {std::pair("application/x-ndjson", "{\"error\":"), std::pair("text/event-stream", "event: error\n")}) {
    delivery fixture;
    const auto accept = std::string("Accept: ") + type;
    CHECK(fixture.get("/test.Post/parcels", {accept}).body.ends_with(final_chunk));
    const auto failed = fixture.get("/test.Post/parcels?message=%7B%22after%22:%22x%22%7D", {accept}).body;
    http::connection reader(*fixture.served.gateway_address());
    reader.send("GET /test.Post/parcels?message=%7B%22after%22:%22m%22%7D HTTP/1.1\r\nHost: localhost\r\n" +
                accept + "\r\n\r\n");
    reader.read_until(R"("label":"n")");
    fixture.served.stop();
    for (const auto& body : {failed, reader.read_all()}) {
      CAPTURE(body);
      CHECK(count(body, "\"label\":") == 1);
      CHECK(count(body, marker) == 1);
      CHECK(count(body, final_chunk) == 0);
    }
  }
}

TEST_CASE_FIXTURE(delivery, "bytes of a body are a stream of parameters, as many as there are") {
  const std::string photo = "put?message=%7B%22name%22:%22photo%22%7D";
  const std::string bytes = "application/octet-stream";
  std::string pixels;
  pixels.resize(10'000'000, 'x');  // more than gateway.max_body_bytes
  const auto taken = upload(photo, bytes, pixels);
  CHECK(taken.status == 200);
  CHECK_MESSAGE(taken.body.find(R"("name": "photo")") != std::string::npos, taken.body);
  CHECK(taken.body.find(R"("bytes": "10000000")") != std::string::npos);
  CHECK(upload(photo, bytes, "").body.find(R"("bytes": "0")") != std::string::npos);
  CHECK(upload("put?message=%7B%22name%22:%22first%22%7D", bytes, pixels).status == 200);
  CHECK(upload(photo, "application/json", "{}").status == 415);
}

TEST_CASE_FIXTURE(delivery, "lines of a body are items as JSON") {
  const std::string lines = "application/x-ndjson";
  std::string marks = "\n \n";
  for (int i = 0; i < 20'000; ++i) marks += "{\"value\": 2}\r\n";
  CHECK(upload("add", lines, marks + "{\"value\": 1}").body == R"({"sum": "40001"})");
  const auto wrong = upload("add", lines, "{\"value\": 1}\n{\"valve\": 1}\n");
  CHECK(wrong.status == 400);
  CHECK(wrong.body.find("valve") != std::string::npos);
  CHECK(upload("talk", lines, "").status == 501);
  CHECK(http::get(*served.gateway_address(), "/store.Store/add").status == 415);
}

TEST_CASE_FIXTURE(delivery, "a body that breaks off is no whole one") {
  const auto said =
      http::say(*served.gateway_address(),
                "POST /store.Store/put?message=%7B%22name%22:%22half%22%7D HTTP/1.1\r\nHost: localhost\r\n"
                "Content-Type: application/octet-stream\r\nContent-Length: 100\r\n\r\nten bytes.");
  CHECK(said.status != 200);
}

TEST_CASE("what open streams keep in memory is limited for each address") {
  std::string request = "GET /test.Post/parcels?message=%7B%22after%22:%22";
  std::string first_item;
  SUBCASE("metadata") {
    request += "m%22%7D HTTP/1.1\r\nTroupe-Meta-Padding: " + std::string(20'000, 'x');
    first_item = "\"n\"}";
  }
  SUBCASE("the last item of a resumable stream") {
    request += "large%22%7D HTTP/1.1";
    first_item = "!\"}";
  }
  auto config = delivery::options();
  config.gateway.max_buffer_bytes_per_address = 1u << 20;
  const delivery fixture(config);
  std::vector<std::unique_ptr<http::connection>> streams;
  const auto open = [&](const char* source) {
    auto& client =
        *streams.emplace_back(std::make_unique<http::connection>(*fixture.served.gateway_address(), source));
    client.send(request + "\r\nHost: localhost\r\n\r\n");
    return client.read_until("\"}");
  };
  std::string response;
  do response = open("127.0.0.2");
  while (response.find(first_item) != std::string::npos && streams.size() < 20);
  CHECK(streams.size() > 5);
  CHECK(response.find("gateway.max_buffer_bytes_per_address") != std::string::npos);
  CHECK(open("127.0.0.3").find(first_item) != std::string::npos);
}
