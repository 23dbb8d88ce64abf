// Tests that a misbehaving peer cannot make a node stop serving on any port or exceed its memory limit.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <local_cluster/process.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <troupe/node.hpp>

#include "end_to_end/cluster/running_example.hpp"
#include "hello.troupe.hpp"
#include "net/unix_socket.hpp"
#include "support/raw_http.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::net::owned_fd;

std::string read_file(const std::filesystem::path& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

owned_fd connect_tcp(const troupe::endpoint& endpoint) {
  owned_fd socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto address = troupe::net::to_socket_address(endpoint);
  REQUIRE(::connect(socket.get(), address.get(), address.size) == 0);
  return socket;
}

/// A process of the hello example's service with the default limits and every kind of listener enabled.
class exposed_node {
 public:
  explicit exposed_node(bool uses_tls) : uses_tls_(uses_tls) {
    std::vector<std::string> arguments = {"--name=exposed",       "--cluster=exposed",
                                          "--listen=127.0.0.1:0", "--gateway.listen=127.0.0.1:0",
                                          "--gateway.expose=*",   "--metrics-listen=127.0.0.1:0"};
    if (uses_tls) {
      const auto command =
          "cd " + directory_.path().string() +
          " && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=web"
          " -keyout key -out crt 2>/dev/null && (umask 077 && cat key crt >web.pem)";
      REQUIRE(std::system(command.c_str()) == 0);
      arguments.push_back("--gateway.certificate=" + (directory_.path() / "web.pem").string());
    }
    const auto* const bin_directory = std::getenv("TROUPE_BIN_DIR");
    REQUIRE_MESSAGE(bin_directory != nullptr, "run this test with ctest, or set TROUPE_BIN_DIR");
    troupe::local::process_spec spec;
    spec.program = std::filesystem::path(bin_directory) / "troupe_greeter_with_gateway";
    spec.arguments = arguments;
    spec.log = directory_.path() / "log";
    spec.lifetime = troupe::local::lifetime::bound;
    process = troupe::test::required(troupe::local::start_process(spec));
    metrics = logged_address("metrics");
    link = logged_address("is listening on");
    web = logged_address("HTTP");
    for (int i = 0; i < 2000 && raw_http::get(metrics, "/ready/hello.Greeter").status != 200; ++i)
      std::this_thread::sleep_for(10ms);
  }
  exposed_node(const exposed_node&) = delete;
  ~exposed_node() { troupe::local::send_signal(process, SIGKILL); }

  /// Opens one connection to each TCP port and one to the Unix socket.
  std::vector<owned_fd> connect_to_all() const {
    std::vector<owned_fd> sockets;
    for (const auto& port : {web, metrics, link}) sockets.push_back(connect_tcp(port));
    sockets.push_back(troupe::net::connect_unix(link).value_or(owned_fd()));
    REQUIRE(sockets.back().get() >= 0);
    return sockets;
  }

  void check_all_ports_serve() const {
    CHECK(raw_http::get(metrics, "/metrics").status == 200);
    const auto curl = std::string("curl -skf -m 20 -o /dev/null ") + (uses_tls_ ? "https://" : "http://") +
                      to_string(web) + "/live";
    CHECK(std::system(curl.c_str()) == 0);
    for (const bool use_unix_socket : {false, true}) {
      troupe::node_options options;
      options.role = troupe::node_role::observer;
      options.join = {to_string(link)};
      options.connections.unix_sockets = use_unix_socket;
      options.log.level = "off";
      const troupe::node caller(options);
      CHECK(caller.client<hello::Greeter>().greet("ann").timeout(20s).result().wait());
    }
  }

  std::string log() const { return read_file(directory_.path() / "log"); }
  std::string proc_file(const std::string& name) const {
    return read_file("/proc/" + std::to_string(process.pid) + "/" + name);
  }
  long cpu_millis() const {
    clockid_t clock = 0;
    timespec used{};
    REQUIRE(::clock_getcpuclockid(process.pid, &clock) == 0);
    REQUIRE(::clock_gettime(clock, &used) == 0);
    return used.tv_sec * 1000 + used.tv_nsec / 1'000'000;
  }
  std::size_t peak_mebibytes() const {
    const auto status = proc_file("status");
    return std::stoul(status.substr(status.find("VmHWM:") + 6)) / 1024;
  }

  troupe::local::process_id process;
  troupe::endpoint link, web, metrics;

 private:
  // Waits for `keyword` to appear in the node's log, and returns the first address after it.
  troupe::endpoint logged_address(const std::string& keyword) const {
    for (int i = 0; i < 2000; ++i, std::this_thread::sleep_for(10ms)) {
      const auto text = log();
      const auto start = text.find("127.0.0.1:", text.find(keyword));
      if (start == std::string::npos) continue;
      return troupe::parse_endpoint(text.substr(start, text.find_first_not_of("0123456789.:", start) - start))
          .value();
    }
    FAIL("no address after '", keyword, "' in: ", log());
    return {};
  }

  const bool uses_tls_;
  scratch_directory directory_;
};

void reset_and_half_close(const exposed_node& node) {
  for (const std::string bytes : {"", "GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n", "\x16\x03"}) {
    for (const auto& socket : node.connect_to_all()) {
      (void)::send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      const linger reset{.l_onoff = 1, .l_linger = 0};
      ::setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    }
    for (const auto& socket : node.connect_to_all()) {
      (void)::send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      ::shutdown(socket.get(), SHUT_WR);
    }
  }
}

void exhaust_descriptors(const exposed_node& node) {
  rlimit original_limit{};
  REQUIRE(::prlimit(node.process.pid, RLIMIT_NOFILE, nullptr, &original_limit) == 0);
  const rlimit exhausted_limit{.rlim_cur = 3, .rlim_max = original_limit.rlim_max};
  REQUIRE(::prlimit(node.process.pid, RLIMIT_NOFILE, &exhausted_limit, nullptr) == 0);
  const auto logged_before = node.log().size();
  const auto pending = node.connect_to_all();
  const auto cpu_before = node.cpu_millis();
  std::this_thread::sleep_for(1s);
  CHECK_MESSAGE(node.cpu_millis() - cpu_before < 400, "a listener is busy-looping");
  const auto logged = node.log().substr(logged_before);
  CHECK_MESSAGE(logged.find("gateway: cannot accept connections") != std::string::npos, logged);
  CHECK_MESSAGE(logged.find("has run out of file descriptors") != std::string::npos, logged);
  CHECK_MESSAGE(std::count(logged.begin(), logged.end(), '\n') < 15, logged);
  REQUIRE(::prlimit(node.process.pid, RLIMIT_NOFILE, &original_limit, nullptr) == 0);
}

}  // namespace

TEST_CASE("every port keeps serving after resets and half-closes and file descriptor exhaustion" *
          doctest::test_suite("curl")) {
  SKIP_UNLESS(std::system("command -v curl > /dev/null && command -v openssl > /dev/null") == 0,
              "curl and openssl");
  for (const bool uses_tls : {false, true}) {
    CAPTURE(uses_tls);
    const exposed_node node(uses_tls);
    exhaust_descriptors(node);
    node.check_all_ports_serve();
    // Pause the node, so that the connections are reset before it can accept them.
    troupe::local::send_signal(node.process, SIGSTOP);
    reset_and_half_close(node);
    troupe::local::send_signal(node.process, SIGCONT);
    for (int i = 0; i < 10; ++i) reset_and_half_close(node);
    node.check_all_ports_serve();
  }
}

TEST_CASE("partial requests from one peer stay within the memory limit and do not block other peers") {
  const exposed_node node(false);
  const auto peak_before = node.peak_mebibytes();
  // Each of the 200 connections announces a message of about 4 MiB but sends only 3 MiB, 600 MiB in total.
  const std::string http_head =
      "POST /hello.Greeter/greet HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
      "Content-Length: 4000000\r\n\r\n";
  const std::string filler(3u << 20, ' ');
  std::vector<std::pair<owned_fd, std::size_t>> senders;
  for (int i = 0; i < 200; ++i) {
    senders.emplace_back(connect_tcp(node.web), 0);
    REQUIRE(::send(senders.back().first.get(), http_head.data(), http_head.size(), MSG_NOSIGNAL) > 0);
  }
  for (int round = 0; round < 20; ++round, std::this_thread::sleep_for(50ms))
    for (auto& [socket, sent] : senders)
      sent += static_cast<std::size_t>(std::max<ssize_t>(
          ::send(socket.get(), filler.data(), filler.size() - sent, MSG_NOSIGNAL | MSG_DONTWAIT), 0));
  CHECK(raw_http::post(node.web, "/hello.Greeter/greet", R"({"name": "ann"})").status == 200);
  const auto body = R"({"name": "ann")" + std::string(1u << 20, ' ') + "}";
  raw_http::connection other_peer(node.web, "127.0.0.2");
  other_peer.send(http_head.substr(0, http_head.find("4000000")) + std::to_string(body.size()) + "\r\n\r\n" +
                  body);
  CHECK(raw_http::parse_response(other_peer.read_until("\r\n\r\n")).status == 200);
  CHECK(node.peak_mebibytes() - peak_before < 256);
}
