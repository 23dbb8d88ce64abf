// Driver of the echo benchmark. It runs every RPC system at every concurrency level for several rounds, then
// prints the medians and their ratios to gRPC. Runs are interleaved so that noise on the machine affects all
// systems alike.
//
// Each run starts one server process on an ephemeral loopback port, and one client process. Absolute numbers
// vary between machines and over time, so compare only results from the same invocation.
#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../lib/median.hpp"
#include "security/certificate_authority.hpp"
#include "security/private_file.hpp"

namespace {

namespace fs = std::filesystem;
using troupe::median;

struct candidate {
  std::string name;
  std::vector<std::string> server;
  std::vector<std::string> client;
  bool uses_unix_socket = false;  // If false, the client uses TCP over loopback.

  bool is_troupe() const { return name.starts_with("troupe"); }
  const char* transport() const { return uses_unix_socket ? "Unix" : "TCP"; }
};

// The systems to compare. "event loop" and "pool" say where the Troupe server runs its handlers. All
// candidates use TCP except "Unix socket", which is Troupe's default transport between nodes on the same
// machine.
const std::vector<candidate> candidates = {
    {"troupe, event loop", {"troupe_echo_server", "event_loop"}, {"troupe_echo_client"}},
    {"troupe, pool", {"troupe_echo_server", "pool"}, {"troupe_echo_client"}},
    {"troupe, co_await",
     {"troupe_echo_server", "event_loop"},
     {"troupe_echo_client", "--client-mode", "event_loop"}},
    {"troupe, Unix socket", {"troupe_echo_server", "event_loop"}, {"troupe_echo_client"}, true},
    {"grpc", {"grpc_echo_server"}, {"grpc_echo_client"}},
    {"capnp-rpc", {"capnp_rpc_echo_server"}, {"capnp_rpc_echo_client"}},
    {"tcp", {"tcp_echo_server"}, {"tcp_echo_client"}},
};
const std::string baseline_name = "grpc";

// The JSON keys that are read from a client's report. `print_table` depends on their order.
constexpr std::array metric_names = {
    "calls_per_s", "p50_us", "p99_us", "p999_us", "client_cpu_us_per_call", "server_cpu_us_per_call",
    "grown_mib"};
using measurements = std::array<double, metric_names.size()>;

struct settings {
  unsigned rounds = 5;
  double seconds = .7;
  double warm_up = .3;
  std::vector<unsigned> concurrency_levels = {1, 64, 1024};
  std::string bytes = "64";
  std::string mode = "both";
  std::string background_bytes = "0";
  std::string background_stream_bytes = "0";
  std::string name_filter;  // If not empty, only candidates whose name contains this string are run.
  bool json = false;
  bool tls = false;
};

/// A child process whose standard output is read through a pipe. The destructor sends SIGTERM, followed by
/// SIGKILL if the process has not exited within 2 s.
class child_process {
 public:
  explicit child_process(std::vector<std::string> arguments) {
    std::array<int, 2> pipe_ends{};
    if (pipe(pipe_ends.data()) != 0) std::perror("pipe"), std::exit(1);
    pid_ = fork();
    if (pid_ == 0) {
      dup2(pipe_ends[1], STDOUT_FILENO);
      close(pipe_ends[0]);
      close(pipe_ends[1]);
      std::vector<char*> argv;
      for (auto& argument : arguments) argv.push_back(argument.data());
      argv.push_back(nullptr);
      execv(argv[0], argv.data());
      std::perror(argv[0]);
      _exit(127);
    }
    close(pipe_ends[1]);
    stdout_fd_ = pipe_ends[0];
  }
  child_process(const child_process&) = delete;
  child_process& operator=(const child_process&) = delete;
  ~child_process() {
    close(stdout_fd_);
    if (pid_ <= 0) return;
    kill(pid_, SIGTERM);
    for (int waited_ms = 0; waited_ms < 2000; waited_ms += 5) {
      if (waitpid(pid_, nullptr, WNOHANG) != 0) return;
      usleep(5'000);
    }
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }

  pid_t pid() const { return pid_; }

  /// Returns the next line of output, or `nullopt` on end of file or timeout.
  std::optional<std::string> read_line(std::chrono::milliseconds timeout) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    std::string text;
    for (;;) {
      const auto remaining =
          std::chrono::duration_cast<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
      pollfd poll_fd{stdout_fd_, POLLIN, 0};
      if (remaining.count() <= 0 || poll(&poll_fd, 1, static_cast<int>(remaining.count())) <= 0) return {};
      char character = 0;
      if (read(stdout_fd_, &character, 1) != 1) return {};
      if (character == '\n') return text;
      text += character;
    }
  }

 private:
  pid_t pid_ = -1;
  int stdout_fd_ = -1;
};

std::vector<std::string> resolve_command(const fs::path& directory, std::vector<std::string> arguments) {
  arguments.front() = (directory / arguments.front()).string();
  return arguments;
}

double read_json_number(const std::string& json, const std::string& name) {
  const auto position = json.find("\"" + name + "\":");
  return position == std::string::npos ? 0 : std::strtod(json.c_str() + position + name.size() + 3, nullptr);
}

/// Runs the server and the client of `contender` once, and returns the client's measurements. Returns
/// `nullopt` on failure; the child processes print their own errors.
std::optional<measurements> run(const fs::path& directory, const candidate& contender, unsigned concurrency,
                                const settings& config) {
  using namespace std::chrono_literals;
  auto server_command = resolve_command(directory, contender.server);
  // Disable the server's Unix socket, which makes the Troupe client fall back to TCP.
  if (contender.is_troupe() && !contender.uses_unix_socket)
    server_command.emplace_back("--connections.unix-sockets=false");
  child_process server(server_command);
  const auto address = server.read_line(5s);
  if (!address) return {};
  auto client_command = resolve_command(directory, contender.client);
  client_command.insert(
      client_command.end(),
      {*address, "--concurrency", std::to_string(concurrency), "--bytes", config.bytes, "--mode", config.mode,
       "--background-bytes", config.background_bytes, "--background-stream-bytes",
       config.background_stream_bytes, "--seconds", std::to_string(config.seconds), "--warm-up",
       std::to_string(config.warm_up), "--server", std::to_string(server.pid())});
  child_process client(client_command);
  const auto report =
      client.read_line(10s + std::chrono::milliseconds(static_cast<int>(config.seconds * 1000)));
  if (!report || read_json_number(*report, "failed") > 0) return {};
  measurements values{};
  for (std::size_t i = 0; i < values.size(); ++i) values[i] = read_json_number(*report, metric_names[i]);
  return values;
}

measurements medians(const std::vector<measurements>& runs) {
  measurements median_values{};
  for (std::size_t i = 0; i < median_values.size(); ++i) {
    std::vector<double> values;
    for (const auto& sample : runs) values.push_back(sample[i]);
    median_values[i] = median(std::move(values));
  }
  return median_values;
}

// The measurements of all rounds, keyed by the number of calls in flight and the candidate's name.
using result_map = std::map<std::pair<unsigned, std::string>, std::vector<measurements>>;

void print_table(const result_map& results, const std::vector<candidate>& selected, const settings& config) {
  for (const auto concurrency : config.concurrency_levels) {
    std::printf("\n%s bytes, %s, %u in flight\n", config.bytes.c_str(),
                config.mode == "both" ? "both directions" : config.mode.c_str(), concurrency);
    std::printf("  %-20s %-9s %10s %9s %9s %9s %9s %9s  %s\n", "", "transport", "calls/s", "vs gRPC",
                "p50 us", "p99 us", "p999 us", "RSS +MiB", "CPU us/call, client + server");
    const auto baseline = results.find({concurrency, baseline_name});
    for (const auto& contender : selected) {
      const auto entry = results.find({concurrency, contender.name});
      if (entry == results.end()) {
        std::printf("  %-20s failed\n", contender.name.c_str());
        continue;
      }
      const auto values = medians(entry->second);
      char ratio[16] = "-";
      if (baseline != results.end())
        std::snprintf(ratio, sizeof ratio, "%.2f", values[0] / medians(baseline->second)[0]);
      std::printf("  %-20s %-9s %10.0f %9s %9.1f %9.1f %9.1f %9.1f  %.2f + %.2f\n", contender.name.c_str(),
                  contender.transport(), values[0], ratio, values[1], values[2], values[3], values[6],
                  values[4], values[5]);
    }
  }
}

void print_json(const result_map& results, const std::vector<candidate>& contenders) {
  std::printf("[");
  const char* separator = "";
  for (const auto& [key, runs] : results) {
    const auto values = medians(runs);
    const auto baseline = results.find({key.first, baseline_name});
    std::printf("%s\n  {\"system\": \"%s\", \"window\": %u, \"rounds\": %zu", separator, key.second.c_str(),
                key.first, runs.size());
    for (const auto& contender : contenders)
      if (contender.name == key.second) std::printf(", \"transport\": \"%s\"", contender.transport());
    for (std::size_t i = 0; i < values.size(); ++i) std::printf(", \"%s\": %.3f", metric_names[i], values[i]);
    if (baseline != results.end())
      std::printf(", \"to_grpc\": %.3f", values[0] / medians(baseline->second)[0]);
    std::printf("}");
    separator = ",";
  }
  std::printf("\n]\n");
}

/// Temporary TLS credentials for all runs: a cluster key for Troupe and a self-signed certificate for gRPC.
/// Child processes find them through environment variables. The destructor deletes the files.
class tls_credentials {
 public:
  tls_credentials() {
    std::string path = (fs::temp_directory_path() / "bench-echo-XXXXXX").string();
    if (mkdtemp(path.data()) == nullptr) std::perror("mkdtemp"), std::exit(1);
    directory_ = path;
    const auto status =
        std::system(("cd " + path +
                     " && openssl rand -base64 32 >secret && openssl req -x509 -newkey ec -pkeyopt "
                     "ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=localhost -addext "
                     "subjectAltName=DNS:localhost -keyout key.pem -out certificate.pem 2>errors "
                     "|| cat errors >&2")
                        .c_str());
    std::ifstream file(directory_ / "secret");
    std::string secret;
    if (status != 0 || !(file >> secret))
      std::fputs("openssl failed to generate the TLS credentials; is it installed?\n", stderr), std::exit(1);
    setenv("TROUPE_CLUSTER_KEY", secret.c_str(), 1);
    setenv("BENCH_ECHO_TLS", path.c_str(), 1);
  }
  /// Returns two more Troupe configurations to benchmark, both of which authenticate with certificates. The
  /// second also has 100 authorization rules, of which only the last matches the caller.
  std::vector<candidate> certificate_candidates() const {
    const std::vector<std::string> client = {"troupe_echo_client", "--certificate",
                                             issue_certificate_file("caller")};
    std::vector<std::string> server = {"troupe_echo_server",
                                       "event_loop",
                                       "--name",
                                       "server",
                                       "--certificate",
                                       issue_certificate_file("server")};
    const candidate without_rules{"troupe, certificates", server, client};
    constexpr int rules = 100;
    for (int i = 1; i < rules; ++i) server.push_back("--allow=bench.Echo.*: node:other-" + std::to_string(i));
    server.emplace_back("--allow=bench.Echo.*: node:caller");
    return {without_rules, {"troupe, 100 rules", server, client}};
  }
  tls_credentials(const tls_credentials&) = delete;
  tls_credentials& operator=(const tls_credentials&) = delete;
  ~tls_credentials() {
    std::error_code ignored;
    fs::remove_all(directory_, ignored);
  }

 private:
  std::string issue_certificate_file(const std::string& name) const {
    auto file = (directory_ / (name + ".pem")).string();
    const auto pem =
        troupe::security::issue_certificate(ca_, {"troupe", "node", name}, validity, std::time(nullptr));
    if (!pem || !troupe::security::write_private_file("the certificate", file, *pem))
      std::fputs("cannot issue or write a node certificate\n", stderr), std::exit(1);
    return file;
  }

  static constexpr troupe::duration validity = std::chrono::hours(48);
  fs::path directory_;
  std::string ca_ = troupe::security::create_ca("troupe", validity, std::time(nullptr));
};

/// Returns true for the systems whose benchmark programs support neither TLS nor background traffic.
bool lacks_tls_and_background_traffic(const std::string& name) {
  return name == "capnp-rpc" || name == "tcp";
}

/// Returns the candidates that match the name filter, support the requested options, and have been built.
std::vector<candidate> select_candidates(const std::vector<candidate>& all_candidates,
                                         const fs::path& directory, const settings& config) {
  std::vector<candidate> selected;
  for (const auto& contender : all_candidates) {
    if (contender.name.find(config.name_filter) == std::string::npos ||
        (config.mode == "stream" && contender.name == "capnp-rpc") ||
        (config.mode == "upload" && !contender.is_troupe()) ||
        ((config.tls || config.background_bytes != "0" || config.background_stream_bytes != "0") &&
         lacks_tls_and_background_traffic(contender.name)))
      continue;
    if (fs::exists(directory / contender.server.front()))
      selected.push_back(contender);
    else
      std::fprintf(stderr, "skipping %s: it was not built\n", contender.name.c_str());
  }
  return selected;
}

int print_usage(int exit_code) {
  std::fputs(
      "usage: bench_echo [OPTION]...\n"
      "Measure echo calls over loopback with Troupe, gRPC (if installed), Cap'n Proto RPC and plain TCP.\n\n"
      "  --rounds N                   number of rounds; medians are reported\n"
      "  --seconds S                  measurement time per run\n"
      "  --concurrency N              calls in flight; may be repeated\n"
      "  --bytes N                    payload size\n"
      "  --mode up|down|both          direction of the payload; the other direction carries one byte\n"
      "  --mode stream|upload         measure items of a server or client stream instead of calls\n"
      "  --background-bytes N         keep a response of N bytes in flight on the same connection\n"
      "  --background-stream-bytes N  stream items of N bytes at full speed on the same connection\n"
      "  --only TEXT                  run only the systems whose name contains TEXT\n"
      "  --tls                        use TLS (Troupe and gRPC only)\n"
      "  -o json                      print JSON instead of a table\n\n"
      "\"RSS +MiB\" is the peak growth in resident memory of client and server together.\n"
      "All rows use TCP, except \"troupe, Unix socket\" (service on the event loop).\n",
      exit_code == 0 ? stdout : stderr);
  return exit_code;
}

/// Parses the command line into `config`. Returns an exit code if the program should exit without running the
/// benchmark.
std::optional<int> parse_arguments(int argc, char** argv, settings& config) {
  bool has_concurrency_flag = false;
  for (int i = 1; i < argc; ++i) {
    const std::string flag = argv[i];
    if (flag == "-h" || flag == "--help") return print_usage(0);
    if (flag == "--tls") {
      config.tls = true;
      continue;
    }
    if (++i == argc) return print_usage(2);
    const std::string value = argv[i];
    if (flag == "--rounds") {
      config.rounds = static_cast<unsigned>(std::clamp(std::atoi(argv[i]), 1, 1000));
    } else if (flag == "--seconds") {
      config.seconds = std::clamp(std::atof(argv[i]), .05, 3600.);
    } else if (flag == "--concurrency") {
      if (!std::exchange(has_concurrency_flag, true)) config.concurrency_levels.clear();
      config.concurrency_levels.push_back(static_cast<unsigned>(std::clamp(std::atoi(argv[i]), 1, 1024)));
    } else if (flag == "--bytes") {
      config.bytes = std::to_string(std::clamp(std::atoll(argv[i]), 1ll, 32ll << 20));
    } else if (flag == "--mode" && (value == "up" || value == "down" || value == "both" ||
                                    value == "stream" || value == "upload")) {
      config.mode = value;
    } else if (flag == "--background-bytes" || flag == "--background-stream-bytes") {
      const auto bytes = std::to_string(std::clamp(std::atoll(argv[i]), 0ll, 32ll << 20));
      (flag == "--background-bytes" ? config.background_bytes : config.background_stream_bytes) = bytes;
    } else if (flag == "--only") {
      config.name_filter = value;
    } else if (flag == "-o" && value == "json") {
      config.json = true;
    } else {
      return print_usage(2);
    }
  }
  return std::nullopt;
}

}  // namespace

int main(int argc, char** argv) {
  settings config;
  if (const auto exit_code = parse_arguments(argc, argv, config)) return *exit_code;
  const auto directory = fs::read_symlink("/proc/self/exe").parent_path();
  std::optional<tls_credentials> credentials;
  auto all_candidates = candidates;
  if (config.tls)
    for (auto& contender : credentials.emplace().certificate_candidates())
      all_candidates.push_back(std::move(contender));
  const auto selected = select_candidates(all_candidates, directory, config);
  result_map results;
  bool failed = false;
  for (unsigned round = 0; round < config.rounds; ++round)
    for (const auto concurrency : config.concurrency_levels)
      for (const auto& contender : selected) {
        std::fprintf(stderr, "\rround %u of %u: %u in flight, %-20s", round + 1, config.rounds, concurrency,
                     contender.name.c_str());
        if (const auto measured = run(directory, contender, concurrency, config))
          results[{concurrency, contender.name}].push_back(*measured);
        else
          failed = true;
      }
  std::fprintf(stderr, "\r%60s\r", "");
  if (config.json)
    print_json(results, selected);
  else
    print_table(results, selected, config);
  if (failed) std::fputs("at least one run failed; see the errors above\n", stderr);
  return failed ? 1 : 0;
}
