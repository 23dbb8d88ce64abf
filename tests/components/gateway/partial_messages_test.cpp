// Tests that large responses and stream items count against the client's memory budget while they are still
// arriving from another node.
#include <cstdint>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "core/api/lab.hpp"
#include "desk.troupe.hpp"
#include "store.troupe.hpp"
#include "support/raw_http.hpp"

using namespace troupe;

namespace {

/// Much larger than the socket buffers of a connection between nodes.
constexpr unsigned huge_bytes = 32'000'000;

/// A service that streams one item. The request parameter `after` gives the item's size in bytes.
class sized_items final : public desk::PostService {
  task<> parcels(context&, std::string after, sink<desk::Crate> parcels) override {
    const desk::Crate parcel{.label = std::string(std::stoul(after), 'x')};
    co_await parcels.send(parcel);
  }
};

/// A service that responds to an upload with a long string. The request parameter `name` gives the string's
/// size in bytes.
class sized_receipts final : public store::StoreService {
  task<PutResults> put(context&, std::string name, source<byte_vector> parts) override {
    PutResults results{.name = std::string(std::stoul(name), 'x')};
    while (const auto part = co_await parts.next()) results.bytes += part->size();
    co_return results;
  }
};

struct remote_replica {
  remote_replica() : replica(lab::options_of("replica")), proxy(proxy_options(replica)) {
    lab::host_bench(replica, handler_state);
    replica.host<sized_items>();
    replica.host<sized_receipts>();
    replica.mark_ready();
    proxy.mark_ready();
    const auto first = proxy.client<lab::Bench>().echo("x").result().wait();
    REQUIRE(first);
  }
  static node_options proxy_options(const node& seed) {
    auto config = lab::options_of("proxy", {lab::address_of(seed)});
    config.gateway.listen = "127.0.0.1:0";
    config.max_memory_bytes = 72u << 20;
    return config;
  }
  /// Sends a POST to the gateway from the client IP address `source`, and returns the raw response.
  std::string post(const std::string& source, const std::string& path, const std::string& type,
                   const std::string& body) const {
    raw_http::connection client(*proxy.gateway_address(), source);
    client.send("POST " + path +
                " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/" + type +
                "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
    return client.read_all();
  }
  std::uint64_t received_bytes() const {
    const auto reply = proxy.client<admin::Admin>().connections().to_node(proxy.self().node).result().wait();
    REQUIRE(reply);
    std::uint64_t bytes = 0;
    for (const auto link : reply->getConnections()) bytes += link.getReceivedBytes();
    return bytes;
  }

  std::shared_ptr<lab::bench_state> handler_state = std::make_shared<lab::bench_state>();
  node replica;
  node proxy;
};

}  // namespace

TEST_CASE_FIXTURE(remote_replica,
                  "a message that exceeds the budget is dropped before most of it has arrived") {
  const auto bulk = [&](const std::string& source, unsigned bytes) {
    return post(source, "/lab.Bench/bulk", "json", R"({"bytes": )" + std::to_string(bytes) + "}");
  };
  const auto stream = [&](const std::string& source, unsigned bytes) {
    return post(source, "/test.Post/parcels", "json", R"({"after": ")" + std::to_string(bytes) + "\"}");
  };
  const auto upload = [&](const std::string& source, unsigned bytes) {
    return post(source, "/store.Store/put?message=%7B%22name%22:%22" + std::to_string(bytes) + "%22%7D",
                "octet-stream", "x");
  };
  const auto is_dropped = [](const std::string& response) {
    return response.find("raise max_memory_bytes") != std::string::npos;
  };
  raw_http::connection stalled(*proxy.gateway_address(), "127.0.0.2");
  stalled.send("GET /lab.Bench/bulk?message=%7B%22bytes%22:8000000%7D HTTP/1.1\r\nHost: localhost\r\n\r\n");
  REQUIRE(raw_http::parse_response(stalled.read_until("\r\n\r\n")).status == 200);
  const auto before = received_bytes();

  raw_http::connection download(*proxy.gateway_address(), "127.0.0.2");
  download.send("GET /lab.Bench/bulk?message=%7B%22bytes%22:" + std::to_string(huge_bytes) +
                "%7D HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(raw_http::parse_response(download.read_until("\r\n\r\n")).status == 429);
  CHECK(is_dropped(stream("127.0.0.2", huge_bytes)));
  CHECK(is_dropped(upload("127.0.0.2", huge_bytes)));
  CHECK(raw_http::parse_response(bulk("127.0.0.2", 10)).status == 200);
  CHECK(received_bytes() - before < huge_bytes);

  // Exceeding one client's memory budget does not affect clients with other IP addresses. They still get
  // large messages, although these cross the same connection between the nodes.
  CHECK(bulk("127.0.0.3", 2'000'000).size() > 2'000'000);
  CHECK(stream("127.0.0.4", 2'000'000).size() > 2'000'000);
  CHECK(upload("127.0.0.5", 2'000'000).size() > 2'000'000);
}

TEST_CASE_FIXTURE(remote_replica,
                  "a call fails with the error from its memory limit callback unless the response is small") {
  const auto call = [&](unsigned bytes) {
    return proxy.client<lab::Bench>()
        .bulk(bytes, {})
        .limit_memory([](std::size_t) -> result<void> {
          return error{code::resource_exhausted, "too large"};
        })
        .result()
        .wait();
  };
  const auto large = call(1'000'000);
  REQUIRE_FALSE(large);
  CHECK(large.error().code == code::resource_exhausted);
  CHECK(large.error().message.starts_with("too large"));
  CHECK(large.error().may_have_executed);
  CHECK(large.error().attempts.size() == 1);
  const auto small = call(1'000);
  CHECK(static_cast<bool>(small));
}
