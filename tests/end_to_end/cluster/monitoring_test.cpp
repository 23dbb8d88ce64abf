// A cluster as Prometheus sees it, through a kill; and what examples/monitoring asks of it.
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include "desk.hpp"
#include "gateway/http.hpp"
#include "local_cluster/free_ports.hpp"
#include "local_cluster/process.hpp"
#include "runtime/eventually.hpp"

namespace {

using namespace std::chrono_literals;
namespace local = troupe::local;
using troupe::test::eventually;

/// Debian's, which asks the gateway five times a second.
class prometheus {
 public:
  prometheus(const std::filesystem::path& folder, const std::string& target)
      : api_(troupe::parse_endpoint("127.0.0.1:" + std::to_string(local::find_free_ports(1).value().front()))
                 .value()) {
    std::ofstream(folder / "prometheus.yml")
        << "global: {scrape_interval: 200ms, evaluation_interval: 200ms}\nrule_files: ["
        << from_environment("TROUPE_SOURCE_DIR") << "/examples/monitoring/rules.yml]\n"
        << "scrape_configs: [{job_name: troupe, static_configs: [{targets: ['" << target << "']}]}]\n";
    const auto started =
        local::start_process({.program = "/usr/bin/prometheus",
                              .arguments = {"--config.file=" + (folder / "prometheus.yml").string(),
                                            "--storage.tsdb.path=" + (folder / "data").string(),
                                            "--web.listen-address=" + to_string(api_)},
                              .log = folder / "prometheus.log",
                              .lifetime = local::lifetime::bound});
    REQUIRE(started);
    process_ = *started;
  }
  ~prometheus() {
    local::send_signal(process_, SIGKILL);
    while (local::look_at(process_).state != local::process_state::exited) std::this_thread::sleep_for(1ms);
  }
  prometheus(const prometheus&) = delete;
  prometheus& operator=(const prometheus&) = delete;

  /// The values of what it finds, as texts.
  std::vector<std::string> ask(std::string_view query) const {
    std::string escaped;
    for (const unsigned char each : query) {
      char digits[4];
      std::snprintf(digits, sizeof digits, "%%%02X", each);
      escaped += digits;
    }
    http::connection with(api_);
    with.send("GET /api/v1/query?query=" + escaped +
              " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    const auto said = json::parse(http::parsed(with.read_all()).body, nullptr, false);
    REQUIRE_MESSAGE((said.is_object() && said.value("status", "") == "success"), query);
    std::vector<std::string> values;
    for (const auto& each : said.at("data").at("result"))
      values.push_back(each.at("value").at(1).get<std::string>());
    return values;
  }
  bool is_up() const {
    const auto fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const troupe::net::owned_fd held(fd);
    const auto address = troupe::net::to_kernel(api_);
    return ::connect(fd, address.get(), address.size) == 0;
  }

 private:
  troupe::endpoint api_;
  local::process_id process_;
};

}  // namespace

TEST_CASE("Prometheus scrapes a cluster through a kill, and the dashboard's queries have answers") {
  if (std::system("test -x /usr/bin/prometheus") != 0) {
    MESSAGE("skipped: prometheus is not installed; ./tools/test --all does it");
    return;
  }
  const desk at;
  const auto url = at.succeeds("up " + at.hello() + " -o json").read().at("http").get<std::string>();
  const auto target = url.substr(std::string("http://").size());
  const auto where = troupe::parse_endpoint(target).value();
  const prometheus watching(at.folder().path(), target);
  REQUIRE(eventually([&] { return watching.is_up(); }));
  for (int i = 0; i < 40; ++i) {
    if (i == 20) at.succeeds("kill greeter-1");
    CHECK(http::post(where, "/hello.Greeter/greet", R"({"name": "Ann"})").status == 200);
    std::this_thread::sleep_for(20ms);
  }
  const auto tells = [&](const char* query, const char* value) {
    return eventually([&] { return watching.ask(query) == std::vector<std::string>{value}; });
  };
  CHECK(tells(R"(sum(troupe_client_calls_total{service="hello.Greeter",code="OK"}))", "40"));
  CHECK(tells(R"(sum(troupe_client_calls_total{service="hello.Greeter"}))", "40"));
  CHECK(eventually(
      [&] { return !watching.ask("sum by (service, code) (rate(troupe_client_calls_total[1m]))").empty(); }));
  // One that is refused, one that fails, and one that the gateway's node serves: so each panel has something
  // to show.
  at.succeeds("fault greeter-2 hello.Greeter --reject 100");
  CHECK(http::post(where, "/hello.Greeter/greet", "{}").status != 200);
  at.succeeds("fault greeter-2 hello.Greeter --fail 100");
  CHECK(http::post(where, "/hello.Greeter/greet", "{}").status == 500);
  at.succeeds("stats gateway-1");
  CHECK(tells(R"(troupe_members{state="alive"})", "2"));
  CHECK(tells(R"(count(ALERTS{alertname="TroupeNodeDied"}))", "1"));

  std::ifstream file(from_environment("TROUPE_SOURCE_DIR") + "/examples/monitoring/dashboard.json");
  const auto dashboard = json::parse(file);
  for (const auto& panel : dashboard.at("panels"))
    for (const auto& each : panel.at("targets")) {
      const auto query = each.at("expr").get<std::string>();
      CHECK_MESSAGE(eventually([&] { return !watching.ask(query).empty(); }), query);
    }
}
