// Counts the sleeps of threads and the TCP packets for one call, at about 400 calls a second and with TLS. A
// service calls two replicas of another, on real nodes with default options.
//
//   budget_wake_ups plain|on_thread
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <string>

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/resource.h>

#include <troupe/testing/cluster.hpp>
#include <troupe/troupe.hpp>

#include "echo.troupe.hpp"
#include "wire/reader_guard.hpp"

namespace {

using namespace std::chrono_literals;

constexpr int calls_per_round = 400, rounds = 5;

class echo_service final : public budget::EchoService {
 public:
  explicit echo_service(bool uses_thread) : uses_thread_(uses_thread) {}

  troupe::task<troupe::byte_vector> echo(troupe::context&, troupe::byte_vector body) override {
    if (uses_thread_) co_await troupe::on_thread([] {});
    co_return body;
  }

 private:
  bool uses_thread_;
};

class caller_service final : public budget::CallerService {
 public:
  explicit caller_service(troupe::client<budget::Echo> echo) : echo_(std::move(echo)) {}

  troupe::task<> runRound(troupe::context& ctx) override {
    const troupe::byte_vector body(64);
    for (int i = 0; i < calls_per_round; ++i) {
      co_await ctx.sleep(2ms);
      (void)co_await echo_.echo(ctx, body);
    }
  }

 private:
  troupe::client<budget::Echo> echo_;
};

double count_sleeps() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_nvcsw);
}

double count_packets() {
  double sent = 0;
  for (const auto& descriptor : std::filesystem::directory_iterator("/proc/self/fd")) {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (::getsockopt(std::stoi(descriptor.path().filename()), IPPROTO_TCP, TCP_INFO, &info, &size) == 0)
      sent += info.tcpi_segs_out;
  }
  return sent;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string handler = argc == 2 ? argv[1] : "";
  if (handler != "plain" && handler != "on_thread") {
    std::cerr << "usage: budget_wake_ups plain|on_thread\n";
    return 2;
  }
  troupe::testing::cluster cluster;
  troupe::wire::installed_reader_guard = nullptr;  // only tests pay for detecting kept Readers
  cluster.options.cluster_key = "Z7yd4h/AGyWAY4no2JsuK+kWPUWKTb6eJKMdK7Zg/4w=";  // for this test only
  cluster.host<echo_service>(2, handler == "on_thread");
  const auto caller = cluster.host<caller_service>(1, troupe::testing::client_of<budget::Echo>);
  // Warm-up and a busy machine only add to the counts, so the best round is reported.
  double sleeps = 1e9, packets = 1e9;
  for (int round = 0; round < rounds; ++round) {
    const double sleeps_before = count_sleeps(), packets_before = count_packets();
    caller.runRound().timeout(1min).wait();
    sleeps = std::min(sleeps, count_sleeps() - sleeps_before);
    packets = std::min(packets, count_packets() - packets_before);
  }
  std::cout << sleeps / calls_per_round << ' ' << packets / calls_per_round << '\n';
}
