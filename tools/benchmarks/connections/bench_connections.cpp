// What others notice when a node gets many links in one go, as after its restart: one process of
// examples/hello under a steady load, and this one, which dials it a thousand times at once.
//
//   tools/bench connections --connections 1000 --certificates
#include <cstdio>
#include <filesystem>
#include <functional>
#include <future>
#include <load_generator/steady_load.hpp>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include "hello.troupe.hpp"
#include "net/connector.hpp"
#include "net/tls.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "security/keyring_file.hpp"
#include "wire/control_frame_builder.hpp"
#include "wire/hello.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;

/// Dials all at once, says hello on each, and is done when the last one is welcome.
class crowd final : net::connection::owner {
 public:
  crowd(const local::local_cluster& to, std::size_t size)
      : keys_(security::read_ring_file(to.keyring()).value()),
        own_(to.certificate().empty()
                 ? std::nullopt
                 : std::optional(security::read_credentials_file(to.certificate()).value())),
        tls_(keys_, own_),
        connector_(
            engine_.loop(), {},
            [this](int fd, net::side which, const endpoint& peer) { return tls_.connect(fd, which, peer); }),
        cluster_(to.name()),
        address_(parse_endpoint(to.addresses().front()).value()),
        size_(size) {}
  ~crowd() override {
    std::promise<void> gone;
    engine_.loop().post([&] {
      for (auto& each : links_) {
        each->close("it is over");
        engine_.loop().dispose(std::move(each));
      }
      engine_.loop().post([&] { gone.set_value(); });
    });
    gone.get_future().wait();
  }

  /// Until all are welcome. Errors: what became of one that is not.
  result<duration> come() {
    const auto begun = runtime::now();
    engine_.loop().post([this] {
      for (std::size_t i = 0; i < size_; ++i) {
        auto dialled = connector_.dial(address_, *this);
        if (!dialled) return done_.set_value(dialled.error());
        links_.push_back(std::move(*dialled));
        links_.back()->tag = i + 1;
        links_.back()->start();
      }
    });
    const auto outcome = done_.get_future().get();
    if (!outcome) return outcome.error();
    return runtime::now() - begun;
  }

 private:
  void on_open(net::connection& which) override {
    const auto name = std::to_string(which.tag);
    const auto id = wire::observer_id_of(cluster_, name, own_ ? &own_->who : nullptr);
    const wire::hello who{.cluster = cluster_, .from = {id, {1}}, .name = name};
    (void)which.send(wire::control_frame_builder(who), net::connection::when_full::append);
  }
  void on_frames(net::connection&, std::vector<wire::frame>& frames) override {
    welcome_ += frames.size();
    if (welcome_ == size_) done_.set_value({});
  }
  void on_closed(net::connection&, const std::string& why) override {
    if (welcome_ < size_ && !std::exchange(failed_, true)) done_.set_value(error{code::unavailable, why});
  }
  void on_congestion(net::connection&, congestion) override {}

  runtime::actor_runtime engine_{1};
  security::keyring keys_;
  std::optional<security::credentials> own_;
  net::tls tls_;
  net::connector connector_;
  std::string cluster_;
  endpoint address_;
  std::size_t size_, welcome_ = 0;
  bool failed_ = false;
  std::vector<std::unique_ptr<net::connection>> links_;
  std::promise<result<void>> done_;
};

struct settings {
  std::size_t links = 1000;
  double rate = 2000;
  unsigned rounds = 5;
  bool certificates = false;
};

result<void> run_round(const settings& how, const std::filesystem::path& folder) {
  auto file = local::read_cluster_file(TROUPE_HELLO_EXAMPLE);
  if (!file) return file.error();
  for (auto& group : file->groups) group.replicas = 1;
  file->certificates = how.certificates;
  auto cluster = local::start_ready(*file, folder);
  if (!cluster) return cluster.error();
  auto caller = local::observe(*cluster);
  if (!caller) return caller.error();
  const auto greeter = caller->client<hello::Greeter>();
  load::steady_load load(how.rate, [&greeter](std::uint64_t, load::steady_load::done done) {
    greeter.greet("ann").then(load::tell(std::move(done)));
  });
  std::this_thread::sleep_for(1s);
  const auto struck = runtime::now();
  crowd all(*cluster, how.links);
  const auto took = all.come();
  const auto over = runtime::now();
  std::this_thread::sleep_for(200ms);
  load.stop_sending();
  (void)load.drained(5s);
  if (!took) return took.error();
  const auto before = load.records().over(struck - 500ms, struck);
  const auto during = load.records().over(struck, over);
  std::printf("%9s  %10s %10s  %10s %10s  %llu\n", format_duration(*took).c_str(),
              format_duration(before.p99).c_str(), format_duration(before.worst).c_str(),
              format_duration(during.p99).c_str(), format_duration(during.worst).c_str(),
              static_cast<unsigned long long>(load.records().failed()));
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  settings how;
  CLI::App app("A node gets many links at once: how long until all are served, and what its callers notice.");
  app.add_option("--connections", how.links, "how many")->check(CLI::Range(1, 10'000))->capture_default_str();
  app.add_option("--rate", how.rate, "calls a second meanwhile")->capture_default_str();
  app.add_option("--rounds", how.rounds, "how often")->capture_default_str();
  app.add_flag("--certificates", how.certificates, "by certificate instead of by the cluster's key");
  CLI11_PARSE(app, argc, argv);
  const auto folder =
      std::filesystem::temp_directory_path() / ("troupe-bench-connections-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%9s  %10s %10s  %10s %10s  %s\n", "all in", "p99 before", "worst", "p99 during", "worst",
              "failed calls");
  for (unsigned i = 0; i < how.rounds; ++i)
    if (const auto ran = run_round(how, folder); !ran)
      return std::fprintf(stderr, "bench_connections: %s\n", ran.error().message.c_str()), 1;
  return 0;
}
