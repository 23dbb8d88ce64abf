#include "local_cluster.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <set>
#include <thread>

#include "base/did_you_mean.hpp"
#include "base/name_validation.hpp"
#include "free_ports.hpp"
#include "node/config/toml.hpp"
#include "secrets.hpp"

namespace troupe::local {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_seeds = 3;
// How long to wait for a process to exit after SIGKILL, which is usually but not always immediate.
constexpr duration kill_timeout = std::chrono::seconds(5);
constexpr auto exit_poll_interval = std::chrono::milliseconds(5);

std::string address_of(const node_record& node) { return "127.0.0.1:" + std::to_string(node.port); }

std::int64_t wall_micros() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

bool has_exited(const node_record& node) {
  return inspect_process(node.process).state == process_state::exited;
}

/// Returns the process state. Saves any exit reason in `node`, because reaping the process discards it.
process_view refresh_process(node_record& node) {
  auto view = inspect_process(node.process);
  if (view.state != process_state::exited) return view;
  if (node.exit_reason.empty()) node.exit_reason = view.exit_reason;
  view.exit_reason = node.exit_reason;
  return view;
}

void wait_for_exit(std::vector<node_record*> nodes, duration timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (;;) {
    std::erase_if(nodes, [](auto* node) { return refresh_process(*node).state == process_state::exited; });
    if (nodes.empty() || std::chrono::steady_clock::now() >= deadline) return;
    std::this_thread::sleep_for(exit_poll_interval);
  }
}

/// Sends SIGTERM, then SIGKILL to the nodes still running after `timeout`. Returns the killed nodes.
std::vector<node_record*> stop_all(const std::vector<node_record*>& nodes, duration timeout) {
  // Send SIGCONT as well, because a paused process cannot handle SIGTERM until it is resumed.
  for (const auto* node : nodes) (void)send_signal(node->process, SIGTERM);
  for (const auto* node : nodes) (void)send_signal(node->process, SIGCONT);
  wait_for_exit(nodes, timeout);
  std::vector<node_record*> forced;
  for (auto* node : nodes)
    if (send_signal(node->process, SIGKILL)) forced.push_back(node);
  wait_for_exit(forced, kill_timeout);
  return forced;
}

local_cluster::stop_result stop_node(node_record& node, duration timeout) {
  if (has_exited(node)) return local_cluster::stop_result::already_exited;
  return stop_all({&node}, timeout).empty() ? local_cluster::stop_result::clean
                                            : local_cluster::stop_result::forced;
}

/// Returns the error for an unknown node `name`. The elements of `nodes` need the members `name` and `group`.
template <class Nodes>
error unknown_node_error(const std::string& cluster, std::string_view name, const Nodes& nodes) {
  std::string names;
  std::vector<std::string_view> candidates;
  std::string members;
  for (const auto& node : nodes) {
    names += (names.empty() ? "" : ", ") + node.name;
    candidates.push_back(node.name);
    if (node.group == name) members += (members.empty() ? "" : ", ") + node.name;
  }
  if (!members.empty())
    return {code::not_found, std::string(name) + " is a node group; specify one of its nodes: " + members};
  return {code::not_found, "cluster " + cluster + " has no node '" + std::string(name) + "'; its nodes are " +
                               names + did_you_mean(name, candidates)};
}

result<node_record*> find_record(cluster_state& state, std::string_view name) {
  for (auto& node : state.nodes)
    if (node.name == name) return &node;
  return unknown_node_error(state.cluster, name, state.nodes);
}

/// Returns true if the nodes of `group` already get `option` from their arguments or from their --config
/// file. In that case, `troupe up` does not pass its own default.
bool sets_option(const node_group& group, std::string_view option) {
  const auto matches_option = [normalized = normalize_option_name(option)](std::string_view name) {
    return normalize_option_name(name) == normalized;
  };
  for (std::size_t i = 0; i < group.arguments.size() && group.arguments[i] != "--"; ++i) {
    const std::string_view argument = group.arguments[i];
    if (argument.starts_with("--") && matches_option(argument.substr(2, argument.find('=') - 2))) return true;
    const bool has_value = argument.starts_with("--config=");
    if (!has_value && (argument != "--config" || i + 1 == group.arguments.size())) continue;
    const auto file = parse_options_file(
        has_value ? std::string(argument.substr(argument.find('=') + 1)) : group.arguments[i + 1], nullptr);
    if (file && std::any_of(file->node_assignments.begin(), file->node_assignments.end(),
                            [&](const option_assignment& setting) { return matches_option(setting.name); }))
      return true;
  }
  return false;
}

bool configures_authentication(const node_group& group) {
  return sets_option(group, "gateway.tokens") || sets_option(group, "gateway.client_ca");
}

node_group* find_group(cluster_state& state, std::string_view name) {
  const auto found = std::find_if(state.groups.begin(), state.groups.end(),
                                  [&](const auto& group) { return group.name == name; });
  return found == state.groups.end() ? nullptr : &*found;
}

error unknown_group_error(const cluster_state& state, std::string_view name) {
  std::string names;
  std::vector<std::string_view> candidates;
  for (const auto& group : state.groups) {
    names += (names.empty() ? "" : ", ") + group.name;
    candidates.push_back(group.name);
  }
  return {code::not_found, "cluster " + state.cluster + " has no group '" + std::string(name) +
                               "'; its groups are " + names + did_you_mean(name, candidates)};
}

/// Returns true if `local_cluster::up` may keep a cluster's state in the directory, which must either have a
/// state file or contain nothing but the lock file.
bool is_state_directory(const fs::path& directory) {
  if (const auto state = load_state(directory); state || state.error().code != code::not_found) return true;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(directory, ignored))
    if (entry.path().filename() != "lock") return false;
  return true;
}

/// Returns the replica's configured port, or `free_port` if the group has none.
std::uint16_t port_of(const node_group& group, unsigned number, std::uint16_t free_port) {
  return group.first_port != 0 ? static_cast<std::uint16_t>(group.first_port + number - 1) : free_port;
}

/// Removes the cluster's own files, then the directory and its parent .troupe if they are empty.
void remove_state_directory(const fs::path& directory) {
  std::error_code ignored;
  for (const auto* subdirectory : {"logs", "nodes"}) fs::remove_all(directory / subdirectory, ignored);
  remove_secrets(directory);
  for (const auto* file : {"state.json", "state.json.new", "lock"}) fs::remove(directory / file, ignored);
  fs::remove(directory, ignored);
  const auto parent = directory.parent_path();
  if (parent.filename() == ".troupe") fs::remove(parent, ignored);
}

}  // namespace

fs::path default_directory(std::string_view cluster) { return fs::current_path() / ".troupe" / cluster; }

// --- Starting and stopping ----------------------------------------------------------------------------

local_cluster::local_cluster(local_cluster&& other) noexcept
    : name_(std::move(other.name_)),
      directory_(std::move(other.directory_)),
      owns_cluster_(std::exchange(other.owns_cluster_, false)) {}

local_cluster::~local_cluster() {
  if (owns_cluster_) (void)down();
}

result<local_cluster> local_cluster::up(const cluster_file& file, const launch_options& options) {
  if (!is_valid_name(file.name, max_cluster_name_bytes))
    return error{code::invalid_argument, "'" + file.name + "' is not a valid cluster name; use 1 to " +
                                             std::to_string(max_cluster_name_bytes) + " characters from " +
                                             std::string(name_characters)};
  std::error_code failure;
  const auto directory = fs::absolute(options.directory, failure).lexically_normal();
  fs::create_directories(directory, failure);
  if (failure)
    return error{code::unavailable, "cannot create " + directory.string() + ": " + failure.message()};
  const auto lock = state_lock::acquire(directory);
  if (!lock) return lock.error();
  if (const auto old = load_state(directory);
      old && !std::all_of(old->nodes.begin(), old->nodes.end(), has_exited))
    return error{code::already_exists, "cluster " + old->cluster + " is already running in " +
                                           directory.string() +
                                           "; stop it with troupe down, or add replicas with troupe scale"};
  if (!is_state_directory(directory))
    return error{code::already_exists, directory.string() + " contains unrelated files; " +
                                           "move them, or start the cluster in another directory"};
  // Save the state first, because state.json marks the directory as belonging to a cluster.
  cluster_state state{file.name, options.log_level, options.lifetime, file.groups, file.services, {}};
  if (const auto saved = save_state(directory, state); !saved) return saved.error();
  fs::remove_all(directory / "logs", failure);
  remove_secrets(directory);
  fs::create_directories(directory / "logs", failure);
  local_cluster cluster(file.name, directory);
  if (const auto started = cluster.start_all(file, std::move(state)); !started) {
    remove_state_directory(directory);
    return started.error();
  }
  cluster.owns_cluster_ = options.lifetime == lifetime::bound;
  return cluster;
}

result<void> local_cluster::start_all(const cluster_file& file, cluster_state state) {
  for (const auto& group : file.groups)
    for (unsigned number = 1; number <= group.replicas; ++number)
      state.nodes.push_back({group.name + "-" + std::to_string(number), group.name, number, 0, {}, 0, {}});
  std::set<std::string> names;
  for (const auto& node : state.nodes)
    if (!names.insert(node.name).second)
      return error{code::invalid_argument,
                   "duplicate node name " + node.name + "; rename one of the node groups"};
  if (const auto created = create_secrets(directory_, file, state.nodes.front().name); !created)
    return created.error();
  const auto ports = find_free_ports(state.nodes.size());
  if (!ports) return ports.error();
  for (std::size_t i = 0; i < ports->size(); ++i)
    state.nodes[i].port =
        port_of(*find_group(state, state.nodes[i].group), state.nodes[i].number, (*ports)[i]);

  const auto roll_back = [&](const error& failure) {
    std::vector<node_record*> started;
    for (auto& node : state.nodes)
      if (node.process.pid != 0) started.push_back(&node);
    (void)stop_all(started, std::chrono::seconds(1));
    return failure;
  };
  for (auto& node : state.nodes)
    if (const auto started = start(state, node); !started) return roll_back(started.error());
  return {};
}

result<local_cluster> local_cluster::open(fs::path directory) {
  std::error_code ignored;
  directory = fs::absolute(directory, ignored).lexically_normal();
  const auto state = load_state(directory);
  if (!state) return state.error();
  return local_cluster(state->cluster, directory);
}

result<std::vector<std::string>> local_cluster::down(duration timeout) {
  owns_cluster_ = false;
  const auto lock = state_lock::acquire(directory_);
  if (!lock) return lock.error();
  auto state = load_state(directory_);
  if (!state) return state.error();
  std::vector<node_record*> records;
  for (auto& node : state->nodes) records.push_back(&node);
  std::vector<std::string> forced;
  for (const auto* node : stop_all(records, timeout)) forced.push_back(node->name);
  remove_state_directory(directory_);
  return forced;
}

// --- Queries ------------------------------------------------------------------------------------------

std::vector<node_status> local_cluster::nodes() const {
  std::vector<node_status> statuses;
  auto state = load_state(directory_);
  if (!state) return statuses;
  bool has_new_exit_reason = false;
  for (auto& node : state->nodes) {
    const bool had_exit_reason = !node.exit_reason.empty();
    const auto view = refresh_process(node);
    has_new_exit_reason |= !had_exit_reason && !node.exit_reason.empty();
    statuses.push_back({node.name, node.group, node.number, address_of(node), node.process, view.state,
                        view.exit_reason, node.started_micros, log_of(node)});
  }
  if (has_new_exit_reason) save_exit_reasons(statuses);
  return statuses;
}

void local_cluster::save_exit_reasons(const std::vector<node_status>& statuses) const {
  // Give up if the lock is taken, because a status query must not wait for another command to finish.
  const auto lock = state_lock::acquire(directory_, duration::zero());
  if (!lock) return;
  auto state = load_state(directory_);
  if (!state) return;
  for (auto& node : state->nodes)
    for (const auto& status : statuses)
      if (node.process == status.process && node.exit_reason.empty()) node.exit_reason = status.exit_reason;
  (void)save_state(directory_, *state);
}

std::vector<node_group> local_cluster::groups() const {
  const auto state = load_state(directory_);
  return state ? state->groups : std::vector<node_group>{};
}

result<node_status> local_cluster::find(std::string_view node) const {
  const auto statuses = nodes();
  for (const auto& status : statuses)
    if (status.name == node) return status;
  return unknown_node_error(name_, node, statuses);
}

std::vector<std::string> local_cluster::addresses() const {
  std::vector<std::string> found;
  const auto statuses = nodes();
  for (const auto desired_state : {process_state::running, process_state::paused})
    for (const auto& node : statuses)
      if (node.state == desired_state) found.push_back(node.address);
  return found;
}

std::string local_cluster::keyring() const {
  const auto statuses = nodes();
  for (const auto running : {true, false})
    for (const auto& node : statuses)
      if (auto file = keyring_of(directory_, node.name);
          !file.empty() && (node.state == process_state::running) == running)
        return file;
  return {};
}

std::string local_cluster::certificate() const { return certificate_in(directory_); }

fs::path local_cluster::log_of(const node_record& node) const {
  return directory_ / "logs" / (node.name + ".log");
}

// --- Modifications ------------------------------------------------------------------------------------

result<void> local_cluster::modify_state(const std::function<result<void>(cluster_state&)>& update) const {
  const auto lock = state_lock::acquire(directory_);
  if (!lock) return lock.error();
  auto state = load_state(directory_);
  if (!state) return state.error();
  auto updated = update(*state);
  // Save even after a failure, because processes may already have been started or stopped.
  if (auto saved = save_state(directory_, *state); updated && !saved) return saved;
  return updated;
}

std::vector<std::string> local_cluster::seeds_for(const cluster_state& state, const node_record& node) const {
  // Never give a node its own address as a seed node: after reaching itself, it would not try the others.
  std::vector<std::string> seeds;
  for (const auto& other : state.nodes)
    if (other.name != node.name && seeds.size() < max_seeds &&
        (other.process.pid == 0 || inspect_process(other.process).state == process_state::running))
      seeds.push_back(address_of(other));
  return seeds;
}

result<void> local_cluster::start(const cluster_state& state, node_record& node) const {
  const auto group = std::find_if(state.groups.begin(), state.groups.end(),
                                  [&](const auto& candidate) { return candidate.name == node.group; });
  TROUPE_INVARIANT(group != state.groups.end());
  process_spec spec{
      .program = group->program,
      .arguments = {"--name", node.name, "--cluster", state.cluster, "--listen", address_of(node)},
      .log = log_of(node),
      .lifetime = state.lifetime};
  if (!group->subcommand.empty()) spec.arguments.insert(spec.arguments.begin(), group->subcommand);
  for (const auto& seed : seeds_for(state, node)) {
    spec.arguments.emplace_back("--join");
    spec.arguments.push_back(seed);
  }
  const auto secrets = prepare_node_secrets(directory_, state, node);
  if (!secrets) return secrets.error();
  auto defaults = *secrets;
  defaults.insert(defaults.end(), {{"log-level", state.log_level},
                                   {"allow-faults", "true"},
                                   {"state-directory", (directory_ / "nodes" / node.name).string()}});
  // A gateway without its own tokens or client CA gets this cluster's generated token file, so that the user
  // can authenticate as the operator. Requests without a token stay allowed, unless the gateway expects JWTs.
  const auto* const anonymous = sets_option(*group, "gateway.jwt.jwks") ? "false" : "true";
  if (const auto tokens = tokens_in(directory_);
      !tokens.empty() && group->subcommand == "gateway" && !configures_authentication(*group))
    defaults.insert(defaults.end(), {{"gateway.tokens", tokens}, {"gateway.allow_anonymous", anonymous}});
  for (const auto& [option, value] : defaults)
    if (!sets_option(*group, option)) spec.arguments.insert(spec.arguments.end(), {"--" + option, value});
  for (const auto& service : state.services)
    for (const auto& text : {std::string("--service"), service}) spec.arguments.push_back(text);
  const auto expand_placeholders = [&](std::string text) {
    text = replace_all(std::move(text), "{name}", node.name);
    text = replace_all(std::move(text), "{n}", std::to_string(node.number));
    return replace_all(std::move(text), "{replicas}", std::to_string(group->replicas));
  };
  for (const auto& argument : group->arguments) spec.arguments.push_back(expand_placeholders(argument));
  for (const auto& variable : group->environment) spec.environment.push_back(expand_placeholders(variable));
  // Nodes must not inherit the user's credentials for another cluster.
  spec.environment = without_credentials(std::move(spec.environment));
  spec.working_directory = expand_placeholders(group->working_directory.string());
  node.started_micros = wall_micros();
  node.exit_reason.clear();
  // Save the process id before the program runs, so that `down` finds the process even if this command is
  // interrupted.
  const auto started = start_process(spec, [&](process_id process) {
    node.process = process;
    return save_state(directory_, state);
  });
  if (started) return {};
  node.process = {};
  return started.error();
}

result<void> local_cluster::kill(std::string_view node, int signal) {
  return modify_state([&](cluster_state& state) -> result<void> {
    const auto record = find_record(state, node);
    if (!record) return record.error();
    if (!send_signal((*record)->process, signal)) {
      const auto view = refresh_process(**record);
      return error{code::failed_precondition,
                   std::string(node) + " is not running" +
                       (view.exit_reason.empty() ? "" : " (" + view.exit_reason + ")") +
                       "; start it with troupe restart " + std::string(node)};
    }
    if (signal != SIGKILL) return {};
    wait_for_exit({*record}, kill_timeout);
    if ((*record)->exit_reason.empty()) (*record)->exit_reason = "killed by SIGKILL";
    return {};
  });
}

result<void> local_cluster::pause(std::string_view node) { return kill(node, SIGSTOP); }

result<void> local_cluster::resume(std::string_view node) { return kill(node, SIGCONT); }

result<local_cluster::stop_result> local_cluster::restart(std::string_view node, duration timeout) {
  auto outcome = stop_result::already_exited;
  const auto status = modify_state([&](cluster_state& state) -> result<void> {
    const auto record = find_record(state, node);
    if (!record) return record.error();
    // Check the program first, so that a node that cannot be started again keeps running.
    if (const auto& program = find_group(state, (*record)->group)->program;
        ::access(program.c_str(), X_OK) != 0)
      return error{code::not_found, "node " + std::string(node) + " was not restarted: its program " +
                                        program.string() + " is not executable: " + std::strerror(errno)};
    outcome = stop_node(**record, timeout);
    return start(state, **record);
  });
  if (!status) return status.error();
  return outcome;
}

result<std::string> local_cluster::add(std::string_view group, unsigned replicas) {
  std::string name;
  const auto status = modify_state([&](cluster_state& state) -> result<void> {
    auto* const spec = find_group(state, group);
    if (spec == nullptr) return unknown_group_error(state, group);
    unsigned highest = 0;
    unsigned count = 0;
    auto position = state.nodes.end();
    for (auto node = state.nodes.begin(); node != state.nodes.end(); ++node) {
      if (node->group != group) continue;
      highest = std::max(highest, node->number);
      ++count;
      position = node + 1;
    }
    spec->replicas = replicas != 0 ? replicas : count + 1;
    name = std::string(group) + "-" + std::to_string(highest + 1);
    const auto port = find_free_ports(1);
    if (!port) return port.error();
    const auto added = state.nodes.insert(
        position, {name, spec->name, highest + 1, port_of(*spec, highest + 1, port->front()), {}, 0, {}});
    auto started = start(state, *added);
    if (!started) state.nodes.erase(added);
    return started;
  });
  if (!status) return status.error();
  return name;
}

result<local_cluster::stop_result> local_cluster::remove(std::string_view node, duration timeout) {
  auto outcome = stop_result::already_exited;
  const auto status = modify_state([&](cluster_state& state) -> result<void> {
    const auto record = find_record(state, node);
    if (!record) return record.error();
    outcome = stop_node(**record, timeout);
    if (auto* const group = find_group(state, (*record)->group); group != nullptr)
      group->replicas = std::max(1u, group->replicas - 1);
    state.nodes.erase(state.nodes.begin() + (*record - state.nodes.data()));
    return {};
  });
  if (!status) return status.error();
  return outcome;
}

}  // namespace troupe::local
