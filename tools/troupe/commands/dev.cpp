// `troupe dev` watches a project's sources, rebuilds them on change, and does a rolling restart of the
// affected nodes of a local cluster.
//
// The build system decides what to recompile. A node is restarted if it is stale, meaning that its executable
// or configuration file was modified after the node started. Because this depends only on timestamps, the
// next successful build also picks up any nodes that a failed build or restart left stale.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "../caller_options.hpp"
#include "../canary_load.hpp"
#include "../command_line.hpp"
#include "../local_clusters.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "../subprocess.hpp"
#include "runtime/clock.hpp"
#include "until_interrupted.hpp"

namespace troupe::command {

namespace {

namespace fs = std::filesystem;
using json = nlohmann::ordered_json;

constexpr duration source_poll_interval = 200ms;
constexpr double canary_calls_per_second = 100;

/// The shell script that builds the project unless --build is given. It runs CMake against the Troupe
/// installation that contains the `troupe` executable, whose path is in `$0`. If `troupe` runs from Troupe's
/// own build tree instead, the script first installs that build into the project's build/troupe. `$1` is the
/// value of TROUPE_SANITIZERS.
constexpr const char* default_build_script = R"sh(set -e
if [ ! -e build/cmake_install.cmake ]; then
  troupe=${0%/*/*}
  if [ -e "$troupe/cmake_install.cmake" ]; then
    for part in $(grep -ohE 'runtime_\w+' "$troupe/framework/cmake_install.cmake" | sort -u) development; do
      cmake --install "$troupe" --component $part --prefix "$PWD/build/troupe" >/dev/null
    done
    troupe=$PWD/build/troupe
  fi
  command -v ninja >/dev/null && export CMAKE_GENERATOR="${CMAKE_GENERATOR:-Ninja}"
  for file in "$troupe"/lib*/cmake/troupe/ChooseCompiler.cmake "$troupe"/lib/*/cmake/troupe/ChooseCompiler.cmake; do
    [ ! -e "$file" ] || choose_compiler=$file
  done
  cmake -S . -B build -Dtroupe_ROOT="$troupe" -DCMAKE_EXPORT_COMPILE_COMMANDS=ON \
    -DCMAKE_PROJECT_TOP_LEVEL_INCLUDES="$choose_compiler" -DTROUPE_SANITIZERS:BOOL="$1"
fi
grep -qx "TROUPE_SANITIZERS:BOOL=$1" build/CMakeCache.txt || cmake -S . -B build -DTROUPE_SANITIZERS:BOOL="$1"
cmake --build build --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}")sh";

struct dev_options {
  std::string directory = ".";
  std::string build_script = default_build_script;
  std::vector<std::pair<std::string, std::string>> calls;  // Pairs of method name and JSON parameters.
  bool omits_sanitizers = false;
  caller_options caller;
  start_options start;
};

using source_times = std::map<fs::path, fs::file_time_type>;

/// Returns the modification time of each source file under the current directory. Files are selected by
/// extension, so that files written by running nodes do not trigger builds. Errors are ignored because files
/// can disappear during the scan.
source_times scan_sources() {
  static const std::set<fs::path> extensions{".c",   ".c++", ".capnp", ".cc",  ".cmake", ".cpp",
                                             ".cxx", ".def", ".h",     ".hh",  ".hpp",   ".hxx",
                                             ".in",  ".inl", ".ipp",   ".toml"};
  source_times times;
  std::error_code ignored;
  for (fs::recursive_directory_iterator entry(".", fs::directory_options::skip_permission_denied, ignored),
       end;
       entry != end; entry.increment(ignored)) {
    const auto& path = entry->path();
    const auto name = path.filename().string();
    if (name.starts_with('.') || name == "build" || fs::exists(path / "CMakeCache.txt", ignored))
      entry.disable_recursion_pending();
    else if (extensions.contains(path.extension()) || name == "CMakeLists.txt" || name == "Makefile")
      times[path] = entry->last_write_time(ignored);
  }
  return times;
}

/// Returns true if the node's executable or `--config` file was modified after the node started.
bool is_stale(const local::node_status& node, const local::node_group& group) {
  const auto is_modified_after_start = [&](const fs::path& file) {
    std::error_code stat_error;
    const auto modified = fs::last_write_time(file, stat_error);
    return !stat_error && std::chrono::file_clock::to_sys(modified).time_since_epoch() >
                              std::chrono::microseconds(node.started_micros);
  };
  for (std::size_t i = 1; i < group.arguments.size(); ++i)
    if (group.arguments[i - 1] == "--config" && is_modified_after_start(group.arguments[i])) return true;
  return is_modified_after_start(group.program);
}

/// Returns the names of the nodes to restart: first those that have exited and `unready_node`, then those
/// running an outdated executable or configuration. If the new executable crashes at startup or does not
/// become ready, the next attempt thus retries the node that is already down instead of stopping another
/// healthy one.
std::vector<std::string> nodes_to_restart(const local::local_cluster& cluster,
                                          const std::string& unready_node) {
  std::vector<std::string> names, stale;
  const auto groups = cluster.groups();
  for (const auto& node : cluster.nodes()) {
    const auto is_stale_in = [&](const auto& group) {
      return group.name == node.group && is_stale(node, group);
    };
    if (node.state == local::process_state::exited || node.name == unready_node)
      names.push_back(node.name);
    else if (std::any_of(groups.begin(), groups.end(), is_stale_in))
      stale.push_back(node.name);
  }
  names.insert(names.end(), stale.begin(), stale.end());
  return names;
}

/// Returns the package that the default build lacks for the sanitizers, or an empty string.
std::string find_missing_sanitizer_package() {
  constexpr std::string_view prefix = "TROUPE_MISSING_SANITIZER_PACKAGE:INTERNAL=";
  std::ifstream cache("build/CMakeCache.txt");
  for (std::string line; std::getline(cache, line);)
    if (line.starts_with(prefix)) return line.substr(prefix.size());
  return "";
}

class dev_loop {
 public:
  dev_loop(const common_options& common, const dev_options& options) : common_(common), options_(options) {}
  ~dev_loop() { stop_cluster(); }

  void run() {
    for (source_times last_built, previous; interrupt_guard_.should_continue();
         interrupt_guard_.pause(source_poll_interval)) {
      auto current = scan_sources();
      // Debounce: build only once two consecutive scans agree, which indicates that the editor or git has
      // finished writing files.
      if (current != last_built && current == previous) {
        last_built = current;
        build_and_deploy();
      }
      previous = std::move(current);
      if (cluster_ && cluster_->nodes().empty()) return;  // The user ran `troupe down`.
      report_exited_nodes();
    }
  }

 private:
  void build_and_deploy() {
    try {
      report_event("building", "building");
      const auto start_time = runtime::now();
      value_or_throw(run_subprocess(
          "/bin/sh", {"-c", options_.build_script, self_path_, options_.omits_sanitizers ? "OFF" : "ON"},
          [this] { return interrupt_guard_.should_continue(); }));
      if (const auto package = find_missing_sanitizer_package(); !package.empty())
        report_event("warning", "built without AddressSanitizer and UBSan; install the package " + package +
                                    " and delete build/, or pass --no-sanitizers");
      const auto build_summary =
          "built in " + format_fixed(to_seconds(runtime::now() - start_time), 1) + " s, ";
      const auto file = value_or_throw(local::read_cluster_file("."));
      if (cluster_ && file == cluster_file_)
        restart_stale("re" + build_summary);
      else
        recreate_cluster(build_summary, file);
    } catch (const command_error& failure) {
      if (interrupt_guard_.should_continue())
        report_event("failed", std::string(failure.what()) + "\nwaiting for a change");
    }
  }

  void recreate_cluster(const std::string& build_summary, const local::cluster_file& file) {
    stop_cluster();
    cluster_.emplace(start_cluster(common_, file, options_.start));
    cluster_file_ = file;
    if (common_.format == format::table) print_nodes(common_, *cluster_);
    report_event("started", build_summary + cluster_->name() +
                                " is up; watching for source changes (press Ctrl-C to stop)");
  }

  void restart_stale(const std::string& build_summary) {
    const auto names = nodes_to_restart(*cluster_, unready_node_);
    if (names.empty()) return report_event("unchanged", build_summary + "no node needs a restart");
    std::optional<connection> client;
    std::optional<canary_load> canary;
    try {
      canary.emplace(client.emplace(common_options{.cluster = cluster_->name()}), options_.caller);
      for (const auto& [method, params] : options_.calls) canary->add_method(method, params);
      if (options_.calls.empty()) canary->add_read_only_methods();
    } catch (const command_error& failure) {
      // Restart the nodes even without canary calls, because the new executables may fix this error.
      report_event("warning", std::string("cannot prepare some of the canary calls that test the restart: ") +
                                  failure.what());
    }
    const auto running_load = canary ? canary->start(canary_calls_per_second) : nullptr;
    for (const auto& name : names) {
      if (!interrupt_guard_.should_continue()) return;
      (void)value_or_throw(cluster_->restart(name));
      unready_node_ = name;
      await_ready(*cluster_, {name},
                  "if the change is deliberate, restart troupe dev, which replaces all nodes at once");
      unready_node_.clear();
    }
    const auto report = running_load ? running_load->finish(canary_drain_timeout) : load::report{};
    auto line = build_summary + join_strings(names) + " restarted, ";
    line += running_load ? std::to_string(report.all.errors) + " of " + std::to_string(report.all.calls) +
                               " calls failed"
                         : "no canary calls were sent to test the restart (specify some with --call)";
    if (report.all.errors > 0) line += "\n" + report.first_error();
    report_event("restarted", line,
                 {{"nodes", names}, {"calls", report.all.calls}, {"errors", report.all.errors}});
  }

  void report_exited_nodes() {
    if (!cluster_) return;
    for (const auto& node : cluster_->nodes())
      if (node.state == local::process_state::exited && reported_exits_.insert(node.started_micros).second)
        report_event("exited",
                     node.name + " " + (node.exit_reason.empty() ? "exited" : node.exit_reason) +
                         "; see troupe logs " + node.name,
                     {{"node", node.name}});
  }

  void stop_cluster() {
    if (cluster_) (void)cluster_->down();
    cluster_.reset();
    unready_node_.clear();
  }

  void report_event(const char* event, const std::string& line,
                    const json& extra_fields = json::object()) const {
    json object = {{"event", event}, {"message", line}};
    object.update(extra_fields);
    // Avoid `print_line`, which would escape the compiler's color codes.
    std::puts((common_.format == format::json ? format_json(object, layout::one_line) : line).c_str());
    std::fflush(stdout);
  }

  const common_options& common_;
  const dev_options& options_;
  const std::string self_path_ = fs::read_symlink("/proc/self/exe");
  const until_interrupted interrupt_guard_{duration::max()};
  std::optional<local::local_cluster> cluster_;
  local::cluster_file cluster_file_;       // The cluster file that `cluster_` was started from.
  std::string unready_node_;               // The node at which the last rolling restart stopped, if any.
  std::set<std::int64_t> reported_exits_;  // Start times of the processes whose exit has been reported.
};

void run_dev(const common_options& common, const dev_options& options) {
  if (!common.address.empty())
    throw command_error(exit_usage, "--address cannot be used with troupe dev, which starts a local cluster");
  if (!fs::exists(fs::path(options.directory) / "cluster.toml"))
    throw command_error(exit_not_started,
                        "no cluster.toml found in '" + options.directory +
                            "'; specify a project directory, or create one with troupe new NAME");
  fs::current_path(options.directory);
  outlive_terminal();
  dev_loop(common, options).run();
}

}  // namespace

void add_dev_command(command_line& cli) {
  const auto options = std::make_shared<dev_options>();
  auto* command =
      cli.add_command("dev", "Build and run a project locally, with a rolling restart on every change",
                      "  troupe dev\n\n"
                      "  # Use a custom build command\n"
                      "  troupe dev --build 'cmake --build build --target cart'\n\n"
                      "  # Accept GCC, although it miscompiles co_await in conditional expressions\n"
                      "  TROUPE_ALLOW_MISCOMPILED_CO_AWAIT=ON troupe dev\n\n"
                      "  # Send this call during restarts and report how often it fails\n"
                      "  troupe dev --call shop.Cart.get '{\"user\": \"ann\"}'\n",
                      [&common = cli.common, options] { run_dev(common, *options); });
  command->add_option("DIR", options->directory,
                      "project directory, containing cluster.toml (default: the current directory)");
  command
      ->add_option("--build", options->build_script,
                   "shell command that builds the project (default: CMake, into ./build)")
      ->type_name("COMMAND");
  command->add_flag("--no-sanitizers", options->omits_sanitizers, "build without AddressSanitizer and UBSan")
      ->excludes("--build");
  command
      ->add_option("--call", options->calls,
                   "call to send repeatedly during restarts, to detect failures (default: readOnly methods, "
                   "with no parameters)")
      ->type_name("SERVICE.METHOD JSON")
      ->allow_extra_args(false);
  add_caller_options(command, options->caller);
  add_start_options(command, options->start);
}

}  // namespace troupe::command
