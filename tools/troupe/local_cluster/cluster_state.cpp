#include "cluster_state.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <thread>
#include <type_traits>
#include <utility>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "net/security/private_file.hpp"

namespace troupe::local {

namespace {

namespace fs = std::filesystem;
using json = nlohmann::ordered_json;

constexpr auto lock_poll_interval = std::chrono::milliseconds(20);

json to_json(const cluster_state& state) {
  json groups = json::array();
  for (const auto& group : state.groups)
    groups.push_back(json::object({{"name", group.name},
                                   {"program", group.program.string()},
                                   {"replicas", group.replicas},
                                   {"arguments", group.arguments},
                                   {"environment", group.environment},
                                   {"workingDirectory", group.working_directory.string()},
                                   {"firstPort", group.first_port},
                                   {"subcommand", group.subcommand}}));
  json nodes = json::array();
  for (const auto& node : state.nodes)
    nodes.push_back(json::object({{"name", node.name},
                                  {"group", node.group},
                                  {"number", node.number},
                                  {"port", node.port},
                                  {"pid", node.process.pid},
                                  {"startTicks", node.process.start_ticks},
                                  {"startedMicros", node.started_micros},
                                  {"ending", node.exit_reason}}));
  return json::object({{"cluster", state.cluster},
                       {"logLevel", state.log_level},
                       {"bound", state.lifetime == lifetime::bound},
                       {"groups", std::move(groups)},
                       {"services", state.services},
                       {"nodes", std::move(nodes)}});
}

/// Returns true if `value` has exactly the type `Value`. The JSON library's own conversions are more lenient.
template <class Value>
bool has_type(const json& value) {
  if constexpr (std::is_same_v<Value, json>)
    return true;
  else if constexpr (std::is_same_v<Value, bool>)
    return value.is_boolean();
  else if constexpr (std::is_integral_v<Value>)
    return value.is_number_unsigned()
               ? std::in_range<Value>(value.get<std::uint64_t>())
               : value.is_number_integer() && std::in_range<Value>(value.get<std::int64_t>());
  else if constexpr (std::is_same_v<Value, std::string>)
    return value.is_string();
  else
    return value.is_array() && std::all_of(value.begin(), value.end(), has_type<typename Value::value_type>);
}

/// Reads the fields of a JSON object. A missing or mistyped field yields a default value, and the first such
/// problem is stored in `first_error`.
class field_reader {
 public:
  field_reader(const json& object, std::string prefix, std::string& first_error)
      : object_(object), prefix_(std::move(prefix)), first_error_(first_error) {}

  template <class Value>
  Value read(const char* name) {
    const auto found = object_.find(name);
    if (found != object_.end() && has_type<Value>(*found)) return found->template get<Value>();
    if (first_error_.empty())
      first_error_ = prefix_ + name +
                     (found == object_.end() ? " is missing" : " has the wrong type or is out of range");
    return {};
  }

  /// Calls `visit` with a `field_reader` for each object in the list `name`.
  template <class Visitor>
  void read_list(const char* name, Visitor&& visit) {
    const auto elements = read<std::vector<json>>(name);
    for (std::size_t i = 0; i < elements.size(); ++i)
      visit(field_reader(elements[i], prefix_ + name + "[" + std::to_string(i) + "].", first_error_));
  }

 private:
  const json& object_;
  std::string prefix_;
  std::string& first_error_;
};

/// Converts the parsed state.json to a `cluster_state`. Fails with `data_loss` and names the first missing or
/// mistyped field.
result<cluster_state> from_json(const json& document) {
  std::string first_error;
  field_reader root(document, "", first_error);
  cluster_state state;
  state.cluster = root.read<std::string>("cluster");
  state.log_level = root.read<std::string>("logLevel");
  state.lifetime = root.read<bool>("bound") ? lifetime::bound : lifetime::independent;
  root.read_list("groups", [&](field_reader group) {
    state.groups.push_back(
        {group.read<std::string>("name"), group.read<std::string>("program"),
         group.read<unsigned>("replicas"), group.read<std::vector<std::string>>("arguments"),
         group.read<std::vector<std::string>>("environment"), group.read<std::string>("workingDirectory"),
         group.read<std::uint16_t>("firstPort"), group.read<std::string>("subcommand")});
  });
  state.services = root.read<std::vector<std::string>>("services");
  root.read_list("nodes", [&](field_reader fields) {
    node_record node;
    node.name = fields.read<std::string>("name");
    node.group = fields.read<std::string>("group");
    node.number = fields.read<unsigned>("number");
    node.port = fields.read<std::uint16_t>("port");
    node.process = {fields.read<pid_t>("pid"), fields.read<std::uint64_t>("startTicks")};
    node.started_micros = fields.read<std::int64_t>("startedMicros");
    node.exit_reason = fields.read<std::string>("ending");
    state.nodes.push_back(std::move(node));
  });
  if (!first_error.empty()) return error{code::data_loss, first_error};
  return state;
}

/// Parses the contents of state.json. Fails with `data_loss` and the location of the problem.
result<cluster_state> parse_state(const std::string& text) {
  try {
    return from_json(json::parse(text));
  } catch (const json::parse_error& parse_error) {
    return error{code::data_loss, parse_error.what()};
  }
}

error no_cluster_error(const fs::path& directory) {
  return {code::not_found,
          "no cluster is running in " + directory.string() + "; start one with troupe up PATH"};
}

}  // namespace

result<cluster_state> load_state(const fs::path& directory) {
  std::ifstream file(directory / "state.json");
  if (!file) return no_cluster_error(directory);
  // The file determines which processes are killed and which programs are run, so only the current user's
  // file is trusted.
  if (!security::is_owned_by_current_user((directory / "state.json").string()))
    return error{code::permission_denied,
                 "the cluster in " + directory.string() +
                     " belongs to another user; use a different directory, or run the command as that user"};
  std::ostringstream text;
  text << file.rdbuf();
  auto state = parse_state(text.str());
  if (!state)
    return error{code::data_loss, (directory / "state.json").string() + " is corrupt (" +
                                      state.error().message +
                                      "); stop the cluster's processes manually, then remove the directory"};
  return state;
}

result<void> save_state(const fs::path& directory, const cluster_state& state) {
  const auto target = directory / "state.json";
  const auto temporary = directory / "state.json.new";
  std::string text;
  try {
    text = to_json(state).dump(2);
  } catch (const json::type_error&) {
    return error{code::invalid_argument,
                 "cannot write " + temporary.string() + ": a path, argument or name is not valid UTF-8"};
  }
  {
    // Create the file with mode 0600, because arguments and environment variables may contain secrets.
    std::error_code ignored;
    fs::remove(temporary, ignored);
    ::close(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    std::ofstream file(temporary, std::ios::trunc);
    file << text << "\n";
    file.close();
    if (!file) return error{code::unavailable, "cannot write " + temporary.string()};
  }
  std::error_code failure;
  fs::rename(temporary, target, failure);
  if (failure) return error{code::unavailable, "cannot write " + target.string() + ": " + failure.message()};
  return {};
}

result<state_lock> state_lock::acquire(const fs::path& directory, duration timeout) {
  const auto path = directory / "lock";
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (;;) {
    state_lock lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
    if (lock.fd_ < 0) {
      if (errno == ENOENT) return no_cluster_error(directory);
      return error{code::unavailable, "cannot open " + path.string() + ": " + std::strerror(errno)};
    }
    if (::flock(lock.fd_, LOCK_EX | LOCK_NB) == 0) {
      struct stat locked_file {};
      struct stat current_file {};
      // Check that the locked file still exists. The previous lock holder may have deleted it along with the
      // state directory, in which case the loop tries again.
      if (::fstat(lock.fd_, &locked_file) == 0 && ::stat(path.c_str(), &current_file) == 0 &&
          locked_file.st_ino == current_file.st_ino)
        return lock;
      continue;
    }
    if (std::chrono::steady_clock::now() > deadline)
      return error{code::unavailable,
                   "another troupe command is modifying this cluster; try again when it ends. Gave up "
                   "waiting for its lock after " +
                       format_duration(timeout) + " (" + path.string() + ")"};
    std::this_thread::sleep_for(lock_poll_interval);
  }
}

state_lock::~state_lock() {
  if (fd_ >= 0) ::close(fd_);
}

}  // namespace troupe::local
