// The Asio sections of framework/docs/guides/blocking-code.md.
#include <asio/any_io_executor.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/thread_pool.hpp>
#include <future>
#include <memory>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/testing/cluster.hpp>
#include <troupe/troupe.hpp>

#include "blocking_code.troupe.hpp"

namespace guides::blocking_code {

using asio::ip::tcp;

troupe::task<asio::error_code> try_connect(asio::any_io_executor executor, tcp::endpoint address) {
  const auto socket = std::make_shared<tcp::socket>(executor);
  const troupe::oneshot<asio::error_code> done;
  asio::post(executor, [socket, address, done] {
    socket->async_connect(address, [socket, done](asio::error_code error) { done.set(error); });
  });
  co_return co_await done;
}

class prober final : public ProberService {
 public:
  explicit prober(asio::any_io_executor executor) : executor_(std::move(executor)) {}

  troupe::task<bool> probe(troupe::context&, std::uint16_t port) override {
    const tcp::endpoint address(asio::ip::address_v4::loopback(), port);
    const auto error = co_await try_connect(executor_, address);
    co_return !error;
  }

 private:
  asio::any_io_executor executor_;
};

TEST_CASE("blocking code: a handler awaits Asio, and Asio code calls a service") {
  std::promise<bool> is_open;
  asio::thread_pool asio_thread(1);
  const asio::any_io_executor executor = asio_thread.get_executor();
  tcp::acceptor listener(executor, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  const auto port = listener.local_endpoint().port();
  troupe::testing::cluster cluster;
  const auto client = cluster.host<prober>(1, executor);
  const auto on_reply = [&is_open](const auto& reply) { is_open.set_value(reply.succeeded() && *reply); };
  auto outcome = is_open.get_future();

  client.probe(port).then([executor, on_reply](auto reply) {
    asio::post(executor, [on_reply, response = std::move(reply)] { on_reply(response); });
  });
  CHECK(outcome.get());

  listener.close();
  CHECK_FALSE(client.probe(port).wait());
}

}  // namespace guides::blocking_code
