// dev: keeps a cluster on this machine as its sources say.
//
// What has to be compiled is the build's to know, and what has to be restarted the programs tell: a node is
// stale when its program is younger than its process. So a round that fails leaves nothing to remember.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "../canary_load.hpp"
#include "../output.hpp"
#include "../processes.hpp"
#include "../subprocess.hpp"
#include "runtime/clock.hpp"
#include "until_interrupted.hpp"

namespace troupe::command {

namespace {

namespace fs = std::filesystem;
using json = nlohmann::ordered_json;

constexpr duration sources_every = 200ms;
constexpr double canary_per_second = 100;

/// $0 is this command. The project is built with the Troupe that it is of: installed around it, or, where it
/// still lies in its own build, installed for this project alone.
constexpr const char* build_by_cmake = R"sh(set -e
if [ ! -e build/cmake_install.cmake ]; then
  troupe=${0%/*/*}
  if [ -e "$troupe/cmake_install.cmake" ]; then
    for part in runtime development; do
      cmake --install "$troupe" --component $part --prefix "$PWD/build/troupe" >/dev/null
    done
    troupe=$PWD/build/troupe
  fi
  command -v ninja >/dev/null && export CMAKE_GENERATOR="${CMAKE_GENERATOR:-Ninja}"
  cmake -S . -B build -Dtroupe_ROOT="$troupe" -DCMAKE_EXPORT_COMPILE_COMMANDS=ON
fi
cmake --build build --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}")sh";

struct dev_options {
  std::string folder = ".";
  std::string build = build_by_cmake;
  std::vector<std::pair<std::string, std::string>> calls;  // method, parameters
  start_options start;
};

using source_times = std::map<fs::path, fs::file_time_type>;

/// By their endings, as what running nodes write must not cause builds. Files come and go meanwhile.
source_times sources_here() {
  static const std::set<fs::path> endings{".c", ".c++", ".capnp", ".cc",  ".cmake", ".cpp", ".cxx", ".def",
                                          ".h", ".hh",  ".hpp",   ".hxx", ".in",    ".inl", ".ipp", ".toml"};
  source_times found;
  std::error_code ignored;
  for (fs::recursive_directory_iterator each(".", fs::directory_options::skip_permission_denied, ignored),
       end;
       each != end; each.increment(ignored)) {
    const auto& path = each->path();
    const auto name = path.filename().string();
    if (name.starts_with('.') || name == "build" || fs::exists(path / "CMakeCache.txt", ignored))
      each.disable_recursion_pending();
    else if (endings.contains(path.extension()) || name == "CMakeLists.txt" || name == "Makefile")
      found[path] = each->last_write_time(ignored);
  }
  return found;
}

/// Whether its program, or its file of options, was written after it had started.
bool is_stale(const local::node_status& node, const local::node_group& of) {
  const auto is_younger = [&](const fs::path& file) {
    std::error_code missing;
    const auto written = fs::last_write_time(file, missing);
    return !missing && std::chrono::file_clock::to_sys(written).time_since_epoch() >
                           std::chrono::microseconds(node.started_micros);
  };
  for (std::size_t i = 1; i < of.arguments.size(); ++i)
    if (of.arguments[i - 1] == "--config" && is_younger(of.arguments[i])) return true;
  return is_younger(of.program);
}

/// Those that have ended come first: a program that cannot start costs one replica, however often it is
/// tried.
std::vector<std::string> nodes_to_restart(const local::local_cluster& here) {
  std::vector<std::string> ended, stale;
  const auto groups = here.groups();
  for (const auto& node : here.nodes()) {
    const auto is_outdated_in = [&](const auto& group) {
      return group.name == node.group && is_stale(node, group);
    };
    if (node.state == local::process_state::exited)
      ended.push_back(node.name);
    else if (std::any_of(groups.begin(), groups.end(), is_outdated_in))
      stale.push_back(node.name);
  }
  ended.insert(ended.end(), stale.begin(), stale.end());
  return ended;
}

class dev_loop {
 public:
  dev_loop(const common_options& common, const dev_options& options) : common_(common), options_(options) {}
  ~dev_loop() { end_cluster(); }

  void run() {
    for (source_times built, before; until_.goes_on(); until_.pause(sources_every)) {
      auto now = sources_here();
      // Twice the same: an editor, or git, has written all that it had to.
      if (now != built && now == before) {
        built = now;
        catch_up();
      }
      before = std::move(now);
      if (here_ && here_->nodes().empty()) return;  // troupe down
      tell_endings();
    }
  }

 private:
  void catch_up() {
    try {
      tell("building", "building");
      const auto begun = runtime::now();
      take(run_subprocess("/bin/sh", {"-c", options_.build, command_}, [this] { return until_.goes_on(); }));
      const auto built = "built in " + fixed(to_seconds(runtime::now() - begun), 1) + " s, ";
      const auto file = take(local::read_cluster_file("."));
      if (here_ && file == file_)
        restart_stale("re" + built);
      else
        start_anew(built, file);
    } catch (const stopped& problem) {
      if (until_.goes_on()) tell("failed", std::string(problem.what()) + "\nwaiting for a change");
    }
  }

  void start_anew(const std::string& built, const local::cluster_file& file) {
    end_cluster();
    here_.emplace(start_cluster(common_, file, options_.start));
    file_ = file;
    if (common_.format == format::table) print_nodes(common_, *here_);
    tell("started", built + here_->name() + " is up; watching the sources until Ctrl-C");
  }

  void restart_stale(const std::string& built) {
    const auto names = nodes_to_restart(*here_);
    if (names.empty()) return tell("unchanged", built + "no program has changed");
    std::optional<connection> to;
    std::optional<canary_load> calls;
    try {
      calls.emplace(to.emplace(common_options{.cluster = here_->name()}));
      for (const auto& [method, params] : options_.calls) calls->add(method, params);
      if (options_.calls.empty()) calls->add_harmless();
    } catch (const stopped& problem) {
      // The new programs may be what mends it.
      tell("warning", std::string("not all calls can be made: ") + problem.what());
    }
    const auto under_way = calls ? calls->start(canary_per_second) : nullptr;
    for (const auto& name : names) {
      if (!until_.goes_on()) return;
      (void)take(here_->restart(name));
      await_ready(*here_, {name});
    }
    const auto seen = under_way ? sum_up(*under_way) : load::summary{};
    auto line = built + joined(names) + " restarted, ";
    line += under_way ? std::to_string(seen.failed) + " of " + std::to_string(seen.calls) + " calls failed"
                      : "no calls were made (--call says which to make)";
    if (under_way && under_way->records().failed() > 0)
      line += "\n" + under_way->records().failures().front();
    tell("restarted", line, {{"nodes", names}, {"calls", seen.calls}, {"errors", seen.failed}});
  }

  void tell_endings() {
    if (!here_) return;
    for (const auto& node : here_->nodes())
      if (node.state == local::process_state::exited && told_ended_.insert(node.started_micros).second)
        tell("exited",
             node.name + " " + (node.ending.empty() ? "has ended" : node.ending) + ": see troupe logs " +
                 node.name,
             {{"node", node.name}});
  }

  void end_cluster() {
    if (here_) (void)here_->down();
    here_.reset();
  }

  void tell(const char* event, const std::string& line, const json& more = json::object()) const {
    json all = {{"event", event}, {"message", line}};
    all.update(more);
    // Not print_line: a compiler's colours are welcome.
    std::puts((common_.format == format::json ? json_text(all, layout::one_line) : line).c_str());
    std::fflush(stdout);
  }

  const common_options& common_;
  const dev_options& options_;
  const std::string command_ = fs::read_symlink("/proc/self/exe");
  const until_interrupted until_{duration::max()};
  std::optional<local::local_cluster> here_;
  local::cluster_file file_;           // that it was started from
  std::set<std::int64_t> told_ended_;  // processes, by when they started
};

void develop(const common_options& common, const dev_options& options) {
  if (!common.address.empty())
    throw stopped(usage_error, "dev starts processes on this machine: leave --address out");
  if (!fs::exists(fs::path(options.folder) / "cluster.toml"))
    throw stopped(not_started, "there is no cluster.toml in '" + options.folder +
                                   "': name a project's folder, or make one with troupe new NAME");
  fs::current_path(options.folder);
  outlive_terminal();
  dev_loop(common, options).run();
}

}  // namespace

void add_dev_command(command_line& to) {
  const auto options = std::make_shared<dev_options>();
  auto* command =
      to.add_command("dev", "Builds and starts a project; restarts what changes, one by one, under calls.",
                     "  troupe dev\n"
                     "  troupe dev --build 'cmake --build build --target cart'\n"
                     "  troupe dev --call shop.Cart.get '{\"user\": \"ann\"}'\n",
                     [&common = to.common, options] { develop(common, *options); });
  command->add_option("DIR", options->folder, "with a cluster.toml and the sources; without, this one");
  command->add_option("--build", options->build, "what builds it; without, CMake, into build")
      ->type_name("COMMAND");
  command
      ->add_option("--call", options->calls,
                   "made during restarts; without, readOnly methods without parameters")
      ->type_name("SERVICE.METHOD JSON")
      ->allow_extra_args(false);
  add_start_options(command, options->start);
}

}  // namespace troupe::command
