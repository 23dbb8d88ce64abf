// Implements `troupe::run`, the main function of a service: it parses the command line, starts the node,
// calls the program's setup function, serves until a stop is requested, and shuts down gracefully.
#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cinttypes>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <exception>
#include <future>
#include <memory>
#include <utility>

#include <kj/common.h>
#include <malloc.h>
#include <semaphore.h>
#include <sys/resource.h>
#include <unistd.h>

#include <troupe/node.hpp>

#include "api/running_call.hpp"
#include "base/os/fatal.hpp"
#include "base/os/resource_limits.hpp"
#include "base/os/thread.hpp"
#include "base/redaction.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/admin/node_health.hpp"
#include "node/config/environment.hpp"
#include "node/config/missing_component.hpp"
#include "node/node_access.hpp"
#include "node/node_impl.hpp"
#include "node/stack_trace.hpp"
#include "node/systemd_notifier.hpp"
#include "runtime/blocking.hpp"

namespace troupe {

namespace {

// --- The crash report ----------------------------------------------------------------------------------

/// Lets the next owner of the running virtual actor know what has crashed. The store's threads still run.
void record_crash() {
  const auto record = running_crash_recorder();
  if (!record) return;
  const auto recorded = std::make_shared<std::promise<void>>();
  const auto completion = recorded->get_future();
  record([recorded] { recorded->set_value(); });
  if (completion.wait_for(std::chrono::seconds(2)) == std::future_status::timeout)
    os::write_fatal_line("  cannot record this crash in the actor store, so the work may crash more nodes\n");
}

/// Writes the signal, the call that this thread was working on, and a stack trace. Then records the crash.
void write_crash_report(int signal_number) {
  os::write_fatal_line("troupe: crashed with SIG%s (%s)\n", ::sigabbrev_np(signal_number),
                       ::sigdescr_np(signal_number));
  if (const auto label = running_call(); !label.method.empty())
    os::write_fatal_line("  while handling %.*s.%.*s, call %016" PRIx64 "-%" PRIx64 "\n",
                         static_cast<int>(label.service.size()), label.service.data(),
                         static_cast<int>(label.method.size()), label.method.data(), caller_tag(label.caller),
                         label.call.value);
  write_stack_trace(2);  // without this function and the signal handler
  record_crash();
}

// --- Running a node ------------------------------------------------------------------------------------

enum exit_code : int { exit_ok = 0, exit_failed = 1, exit_usage = 2 };

// Signals are caught with handlers instead of being blocked or ignored. exec resets handlers but keeps signal
// masks and SIG_IGN, so this way child processes start with the default signal behavior.

sem_t stop_requested;  // a semaphore, because sem_post is async-signal-safe
pid_t main_pid;
std::atomic<bool> next_signal_drains{false};

void restore_stop_signals() {
  for (const int signal_number : {SIGTERM, SIGINT}) std::signal(signal_number, SIG_DFL);
}

/// Terminates the process with the signal's default action. Async-signal-safe.
[[noreturn]] void die_by_signal(int signal_number) {
  std::signal(signal_number, SIG_DFL);
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, signal_number);
  ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  (void)std::raise(signal_number);
  // Reached only as PID 1, which ignores default signal actions. Exit with the status a shell would report.
  ::_exit(128 + signal_number);
}

/// The first signal to a ready node starts a graceful shutdown. A second signal, a signal during setup, or a
/// signal to a forked child terminates the process.
void on_stop_signal(int signal_number) {
  if (::getpid() != main_pid || !next_signal_drains.exchange(false)) die_by_signal(signal_number);
  ::sem_post(&stop_requested);
}

void handle_stop_signals() {
  for (const int signal_number : {SIGTERM, SIGINT}) std::signal(signal_number, on_stop_signal);
}

/// Raises the soft limit on file descriptors to the hard limit. The default of 1,024 exists for programs that
/// use select(), and is too low for a node's connections.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

/// Memory that is free in one of glibc's arenas is of no use to the threads of another. A gateway's clients
/// could exploit that to fill a small container, with connections on one thread and conversions on the
/// others.
void share_heap_in_small_container() {
  constexpr std::uint64_t max_container_bytes = 512u << 20;
  if (os::usable_memory() <= max_container_bytes && std::getenv("MALLOC_ARENA_MAX") == nullptr)
    (void)::mallopt(M_ARENA_MAX, 1);
}

/// Returns free heap memory to the kernel if it makes up most of the resident size. After a load spike, glibc
/// can otherwise retain hundreds of megabytes.
void trim_heap() {
  constexpr std::size_t min_excess_bytes = 64u << 20;
  if (os::resident_bytes() > 2 * ::mallinfo2().uordblks + min_excess_bytes) (void)::malloc_trim(0);
}

/// Blocks until a signal or a shutdown request arrives, or until the program has stopped the node itself.
/// Meanwhile it feeds the systemd watchdog and trims the heap.
void wait_for_stop_request(node_impl& running_node, systemd_notifier& notifier) {
  constexpr int trim_interval_seconds = 10, settling_seconds = 10;
  bool was_live = true;
  for (int seconds = 1; !running_node.stopped(); ++seconds) {
    const auto liveness = check_live(running_node);
    if (liveness) notifier.feed_watchdog();
    if (std::exchange(was_live, static_cast<bool>(liveness)) && !liveness)
      running_node.shared->log->error("failing the liveness probe and the watchdog: {}",
                                      liveness.error().message);
    // By then, the other members have had time to start.
    if (seconds == settling_seconds) running_node.warn_about_unknown_services();
    timespec deadline{};
    ::clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec += 1;
    if (::sem_clockwait(&stop_requested, CLOCK_MONOTONIC, &deadline) == 0) return;
    if (errno == ETIMEDOUT && seconds % trim_interval_seconds == 0) trim_heap();
  }
}

/// Blocks until `/ready` would succeed. Returns false if the node is asked to stop first, and leaves that
/// request pending.
bool wait_until_ready(node_impl& running_node) {
  const auto is_ready = std::make_shared<std::atomic<bool>>(false);
  for (; !*is_ready; runtime::sleep_for(20ms)) {
    int stop_requests = 0;
    ::sem_getvalue(&stop_requested, &stop_requests);
    const std::lock_guard lock(running_node.hosting_mutex);
    if (stop_requests > 0 || running_node.stopped()) return false;
    // Waiting for the reply would keep a node with a blocked event loop from stopping.
    running_node.gossip().inspect([&running_node, is_ready](const membership::gossip_actor::report& view) {
      *is_ready = static_cast<bool>(check_ready(running_node, view));
    });
  }
  return true;
}

int report_error(const char* program, const std::string& message, int code) {
  std::fprintf(stderr, "%s: %s\n", program, message.c_str());
  return code;
}

/// Exits the process if graceful shutdown takes too long. A thread that is stuck in user code cannot be
/// interrupted, so exiting is the only way to stop it.
class shutdown_watchdog {
 public:
  /// Starts the thread right away, because creating one may fail by the time of shutdown.
  explicit shutdown_watchdog(duration timeout) {
    const auto message = "shutdown did not finish within " + format_duration(timeout) +
                         " (drain_timeout), so the process exits now; look for a handler, on_thread job or "
                         "destructor that blocks";
    const auto watch = [=, armed = armed_.get_future().share(), finished = finished_.get_future().share()] {
      armed.wait();
      if (finished.wait_for(timeout) == std::future_status::timeout) os::exit_with(message.c_str());
    };
    thread_ = os::start_thread("shutdown watchdog", watch);
  }
  ~shutdown_watchdog() {
    finished_.set_value();
    arm();
    thread_.join();
  }

  /// The process exits with status 1 unless this object is destroyed within the timeout of the first call.
  void arm() {
    if (!std::exchange(is_armed_, true)) armed_.set_value();
  }

 private:
  bool is_armed_ = false;
  std::promise<void> armed_, finished_;
  std::thread thread_;
};

/// Runs a node until it has stopped, and returns the exit code. Throws if the node or `setup` fails.
int serve_until_stopped(const char* program, command_line parsed, const std::vector<std::string>& warnings,
                        const std::function<void(node&)>& setup) {
  // The last second is reserved for leaving the cluster.
  const auto exit_timeout = std::max<duration>(parsed.options.drain_timeout, 2s);
  parsed.options.drain_timeout = std::min(parsed.options.drain_timeout, exit_timeout - 1s);
  shutdown_watchdog watchdog(exit_timeout);
  node running_node(std::move(parsed.options));
  KJ_DEFER(watchdog.arm());  // If `setup` throws, this still puts a time limit on the shutdown in ~node.
  auto& impl = node_access(running_node).impl();
  for (const auto& warning : warnings) impl.shared->log->warn(warning);
  impl.arguments = parsed.arguments;
  running_node.on_shutdown_request([](const std::string&) { ::sem_post(&stop_requested); });
  systemd_notifier notifier([&impl](std::function<void()> job) {
    const std::lock_guard lock(impl.hosting_mutex);
    if (!impl.stopped()) impl.shared->engine.loop().post(std::move(job));
  });
  setup(running_node);
  if (!impl.port->is_in_this_process())
    os::exit_with(
        "a forked child returned from the setup function and exits because it cannot run its parent's "
        "node; fork before troupe::run");
  for (const auto& argument : parsed.arguments)
    if (argument.size() > 2 && argument.starts_with("--") && !impl.arguments_read)
      return report_error(
          program, "unknown option '" + without_option_value(argument) + "' (--help lists the options)",
          exit_usage);
  handle_stop_signals();  // again, in case setup has replaced the handlers
  next_signal_drains = true;
  running_node.mark_ready();
  if (systemd_notifier::is_enabled() && wait_until_ready(impl))
    if (const auto notified = systemd_notifier::notify_ready(); !notified)
      impl.shared->log->warn("{}; the service must be allowed to use that socket", notified.error().message);
  wait_for_stop_request(impl, notifier);
  watchdog.arm();
  systemd_notifier::notify_stopping();
  (void)running_node.stop();
  return impl.membership_denied ? report_error(program, impl.stop_reason, exit_failed) : exit_ok;
}

int run_program(int argc, char** argv, program_options* program_opts, node_options defaults,
                const std::function<void(node&)>& setup) {
  const char* const program = argc > 0 ? argv[0] : "troupe";
  const auto warnings = apply_otel_environment(defaults);
  const auto parsed = read_command_line(argc, argv, defaults, program_opts);
  if (!parsed) return report_error(program, parsed.error().message, exit_usage);
  if (!parsed->help.empty()) return std::fputs(parsed->help.c_str(), stdout), exit_ok;
  const os::crash_handler crash_reports(write_crash_report);
  raise_descriptor_limit();
  if (!parsed->options.gateway.listen.empty()) share_heap_in_small_container();
  ::sem_init(&stop_requested, 0, 0);
  main_pid = ::getpid();
  std::signal(SIGPIPE, [](int) {});  // writing to a closed connection then fails with EPIPE
  next_signal_drains = false;
  handle_stop_signals();
  KJ_DEFER(restore_stop_signals());
  try {
    return serve_until_stopped(program, *parsed, warnings, setup);
  } catch (const std::exception& failure) {
    return report_error(program, failure.what(), exit_failed);
  }
}

}  // namespace

std::vector<std::string> apply_otel_environment(node_options& options) {
  if (apply_otel_variables != nullptr) return apply_otel_variables(options, getenv_or_empty);
  for (const char* name : {"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT",
                           "OTEL_TRACES_EXPORTER", "OTEL_TRACES_SAMPLER"})
    if (const auto value = getenv_or_empty(name); !value.empty() && value != "none")
      return {"ignoring the OTEL variables: " + missing_component_message(name, "monitoring")};
  return {};
}

int run(int argc, char** argv, const node_options& defaults, const std::function<void(node&)>& setup) {
  return run_program(argc, argv, nullptr, defaults, setup);
}

int run(int argc, char** argv, const std::function<void(node&)>& setup) {
  return run(argc, argv, node_options{}, setup);
}

int run(int argc, char** argv, program_options& program, const node_options& defaults,
        const std::function<void(node&)>& setup) {
  return run_program(argc, argv, &program, defaults, setup);
}

int run(int argc, char** argv, program_options& program, const std::function<void(node&)>& setup) {
  return run(argc, argv, program, {}, setup);
}

}  // namespace troupe
