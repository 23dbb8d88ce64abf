#include <algorithm>
#include <atomic>
#include <iostream>
#include <latch>
#include <stdexcept>

#include <unistd.h>

#include <troupe/testing/cluster.hpp>

#include "base/strings.hpp"
#include "net/network_fault_injector.hpp"
#include "node/node_access.hpp"
#include "node/node_impl.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"
#include "testing/kept_readers.hpp"
#include "testing/test_log.hpp"

namespace troupe::testing {

namespace {

constexpr std::size_t max_nodes = 250;
constexpr duration discovery_timeout = 60s;

}  // namespace

/// A scope guard for functions that access the nodes. While it exists, a simulation postpones its random
/// faults. It also allows blocking calls such as `node::members`, even inside a coroutine started by `run`.
class cluster::operation {
 public:
  explicit operation(cluster& owner) : cluster_(owner) {
    if (std::this_thread::get_id() != owner.owner_thread_)
      throw std::logic_error(
          "a test cluster must be used from the thread that created it, and not from a handler");
    // This call does not block. It only throws if a handler in a simulated node is running.
    net::os_interface::current().before_blocking([] { return true; });
    ++cluster_.operations_;
  }
  ~operation() { allow_faults(); }

  /// Allows random faults again before this guard is destroyed. Afterwards, the operation may access only a
  /// node that is starting or stopping, because faults never target such a node.
  void allow_faults() { cluster_.operations_ -= std::exchange(is_counted_, false); }

 private:
  cluster& cluster_;
  bool is_counted_ = true;
  runtime::run_queue::scope outside_actor_{nullptr};
};

// Each process uses its own loopback subnet, so that no other process can take a node's port while the node
// is down.
cluster::cluster(std::uint64_t seed)
    : random(seed),
      subnet(fmt::format("127.{}.{}.", 1 + ::getpid() / 256 % 254, ::getpid() % 256)),
      log_(std::make_shared<test_log>()) {
  options.allow_faults = true;
  start_detecting_kept_readers();
}

cluster::~cluster() {
  if (client_node_ && (std::uncaught_exceptions() > exceptions_before_ || (has_failed && has_failed())))
    std::cerr << *this;
  kill_all();
  stop_detecting_kept_readers();
}

void cluster::kill_all() {
  for (std::size_t index = 0; index < size(); ++index)
    if (is_running(index)) kill(index);
  if (client_node_)
    node_access(*std::exchange(client_node_, nullptr)).impl().stop(node_impl::stop_mode::abrupt);
}

// --- Nodes ---------------------------------------------------------------------------------------------

std::string cluster::default_group(std::string_view service) {
  return strings::to_lower(service.substr(service.rfind('.') + 1));
}

std::size_t cluster::checked_index(std::size_t index) const {
  if (index < size()) return index;
  throw std::out_of_range(
      fmt::format("node index {} is out of range: the cluster has {} nodes, indexed from 0", index, size()));
}

const std::string& cluster::name(std::size_t index) const { return slots_[checked_index(index)].name; }
bool cluster::is_running(std::size_t index) const { return slots_[checked_index(index)].running != nullptr; }
bool cluster::is_up(std::size_t index) const {
  return is_running(index) && slots_[index].is_set_up && !slots_[index].is_frozen;
}

void cluster::require_running(std::size_t index) const {
  if (!is_running(index)) throw std::logic_error(name(index) + " is not running; restart it first");
}

node& cluster::operator[](std::size_t index) {
  require_running(index);
  if (slots_[index].is_frozen)
    throw std::logic_error(name(index) + " is frozen and cannot respond; thaw it first");
  return *slots_[index].running;
}

node& cluster::client_node() {
  if (!client_node_) {
    auto node_config = make_options("test", options);
    node_config.role = node_role::observer;
    node_config.listen = subnet + "254:0";
    client_node_ = make_node(node_config);
  }
  return *client_node_;
}

node_options cluster::make_options(const std::string& own_name, node_options node_config) const {
  node_config.name = own_name;
  node_config.log.sink = log_;
  node_config.connections.unix_sockets = false;
  for (const auto& other : slots_)
    if (other.address && other.name != own_name) node_config.join.push_back(to_string(other.address));
  return node_config;
}

std::unique_ptr<node> cluster::make_node(const node_options& node_config) {
  return std::make_unique<node>(node_config);
}

cluster::nodes cluster::add(const std::string& group, std::size_t count,
                            const std::function<void(node&)>& setup) {
  if (count > max_nodes - size())
    throw std::length_error(fmt::format("a test cluster can have at most {} nodes", max_nodes));
  auto number = std::ranges::count(slots_, group, &node_slot::group);
  nodes added;
  while (added.size() < count) {
    added.push_back(size());
    slots_.push_back({fmt::format("{}-{}", group, ++number), group, setup,
                      parse_endpoint(fmt::format("{}{}:0", subnet, size() + 1)).value(), options});
    start(added.back());
    if (client_node_) node_access(*client_node_).impl().gossip().join({to_string(slots_.back().address)});
  }
  wait_for_discovery();
  return added;
}

void cluster::start(std::size_t index) {
  operation guard(*this);
  auto& slot = slots_[index];
  auto node_config = make_options(slot.name, slot.options);
  node_config.listen = to_string(slot.address);
  // If network faults are configured for the node, let it join the cluster only after they are in effect.
  const auto seeds = slot.faults.empty() ? std::vector<std::string>() : std::exchange(node_config.join, {});
  slot.is_set_up = false;
  slot.running = make_node(node_config);
  slot.address = slot.running->address();
  for (std::size_t from = 0; from < size() && !slot.faults.empty(); ++from) apply_faults(from, index);
  if (!seeds.empty()) node_access(*slot.running).impl().gossip().join(seeds);
  // A node whose seeds have all stopped must be its own seed, or it would serve no calls.
  if (size() > 1 &&
      std::ranges::count_if(slots_, [](const node_slot& other) { return other.running != nullptr; }) == 1)
    node_access(*slot.running).impl().gossip().join({to_string(slot.address)});
  guard.allow_faults();
  try {
    slot.setup(*slot.running);
  } catch (...) {
    drain(index);
    throw;
  }
  slot.running->mark_ready();
  slot.is_set_up = true;
}

bool cluster::views_agree(down_nodes requirement) {
  const operation guard(*this);
  const auto is_active = [](const node_slot& slot) { return slot.running && !slot.is_frozen; };
  const auto has_current_view = [&](const node& observer) {
    const auto members = observer.members();
    return std::ranges::all_of(slots_, [&](const node_slot& slot) {
      const auto entry = std::ranges::find(members, slot.name, &member_info::name);
      if (entry == members.end()) return !is_active(slot);
      if (!is_active(slot))
        return requirement == down_nodes::ignored || entry->state == member_state::dead ||
               entry->state == member_state::left;
      return entry->id == slot.running->self() && entry->state == member_state::alive &&
             entry->mode == member_mode::ready && !node_access(*slot.running).impl().health.is_starting() &&
             std::none_of(entry->services.begin(), entry->services.end(),
                          [](const auto& service) { return service.readiness == ready_state::starting; });
    });
  };
  return has_current_view(client_node()) && std::ranges::all_of(slots_, [&](const node_slot& slot) {
           return !is_active(slot) || has_current_view(*slot.running);
         });
}

bool cluster::has_converged() { return views_agree(down_nodes::detected); }

bool cluster::has_network_faults() const {
  return std::ranges::any_of(slots_, [](const node_slot& slot) { return !slot.faults.empty(); });
}

void cluster::wait_for_discovery() {
  const operation guard(*this);
  if (has_network_faults()) return;
  if (poll([this] { return views_agree(down_nodes::ignored); }, discovery_timeout)) return;
  for (const auto& slot : slots_) {
    if (!slot.running || slot.is_frozen) continue;
    if (const auto started = node_access(*slot.running).impl().health.check_started(); !started)
      throw start_error(
          {code::unavailable,
           fmt::format("{} did not start within {} ({}); if an on_start() calls another "
                       "service, add that service first",
                       slot.name, format_duration(discovery_timeout), started.error().message)});
  }
  throw start_error({code::unavailable, "the nodes did not discover each other within " +
                                            format_duration(discovery_timeout) + "; see the cluster's log"});
}

void cluster::apply_traffic_policy(std::string_view text, std::optional<std::size_t> index) {
  const operation guard(*this);
  for (std::size_t candidate = 0; !index && candidate < size(); ++candidate)
    if (is_up(candidate)) index = candidate;
  if (!index) throw std::logic_error("a traffic policy needs a running node to store it; add a node first");
  const auto applied = node_access((*this)[*index]).apply_traffic_policies(text);
  if (!applied && applied.error().code == code::invalid_argument)
    throw std::invalid_argument(applied.error().message);
  if (!applied) throw std::runtime_error(applied.error().message);
  const auto has_policies = [&](const node& member) {
    const auto known = node_access(member).traffic_policies();
    return std::ranges::all_of(*applied, [&](const auto& revision) {
      return std::ranges::any_of(known, [&](const auto& newest) {
        return newest.service == revision.service && newest.version >= revision.version;
      });
    });
  };
  const auto have_spread = [&] {
    for (std::size_t other = 0; other < size(); ++other)
      if (is_up(other) && !has_policies(*slots_[other].running)) return false;
    return has_policies(client_node());
  };
  if (!has_network_faults() && !poll(have_spread, discovery_timeout))
    throw std::runtime_error("the traffic policy did not reach all nodes within " +
                             format_duration(discovery_timeout) + "; see the cluster's log");
}

// --- Faults --------------------------------------------------------------------------------------------

void cluster::kill(std::size_t index) {
  const operation guard(*this);
  require_running(index);
  log_event(index, "killed");
  halt(index, halt_mode::killed);
  slots_[index].is_frozen = false;
  node_access(*std::exchange(slots_[index].running, nullptr)).impl().stop(node_impl::stop_mode::abrupt);
}

void cluster::drain(std::size_t index) {
  operation guard(*this);
  thaw(index);
  log_event(index, "draining");
  guard.allow_faults();
  std::exchange(slots_[index].running, nullptr)->stop();
}

void cluster::restart(std::size_t index) {
  if (is_running(index)) drain(index);
  start(index);
  wait_for_discovery();
}

void cluster::freeze(std::size_t index) {
  const operation guard(*this);
  require_running(index);
  if (slots_[index].is_frozen) return;
  halt(index, halt_mode::paused);
  slots_[index].is_frozen = true;
  log_event(index, "frozen");
}

void cluster::thaw(std::size_t index) {
  const operation guard(*this);
  require_running(index);
  if (!slots_[index].is_frozen) return;
  log_event(index, "thawed");
  halt(index, halt_mode::running);
  slots_[index].is_frozen = false;
}

void cluster::halt(std::size_t index, halt_mode mode) {
  auto& slot = slots_[index];
  if (node_access(*slot.running).impl().stopped()) return;
  auto& engine = node_access(*slot.running).engine();
  if (!slot.is_frozen) {
    slot.thaw_signal = {};
    const auto paused = std::make_shared<std::latch>(engine.loop_count());
    engine.post_to_each_loop([paused, thawed = slot.thaw_signal.get_future().share()](net::event_loop&) {
      paused->count_down();
      thawed.wait();
    });
    paused->wait();
  }
  if (mode == halt_mode::paused) return;
  // A killed node discards the traffic that arrived while it was paused.
  for (std::size_t i = 0; mode == halt_mode::killed && i < engine.loop_count(); ++i) {
    auto& loop = engine.loop(i);
    for (const auto& other : slots_) loop.faults().set(other.name, other.address, {.drop_percent = 100});
    if (client_node_) loop.faults().set(client_node_->name(), client_node_->address(), {.drop_percent = 100});
  }
  slot.thaw_signal.set_value();
}

network_fault cluster::apply_faults(std::size_t from, std::size_t to) {
  const auto& slot = slots_[to];
  network_fault worst;
  for (const auto& [key, layer_fault] : slot.faults)
    if (key.first == from)
      worst = {std::max(worst.delay, layer_fault.delay),
               std::max(worst.drop_percent, layer_fault.drop_percent)};
  if (!slot.running || node_access(*slot.running).impl().stopped()) return worst;
  node_access(*slot.running)
      .engine()
      .post_to_each_loop([sender = name(from), address = slots_[from].address, worst](net::event_loop& loop) {
        loop.faults().set(sender, address, worst);
      });
  if (!slot.is_frozen) node_access(*slot.running).await_loops();
  return worst;
}

void cluster::set_fault_layer(std::size_t from, std::size_t to, std::size_t layer,
                              const network_fault& injected) {
  const operation guard(*this);
  auto& faults = slots_[checked_index(to)].faults;
  faults.erase({checked_index(from), layer});
  if (injected != network_fault{}) faults[{from, layer}] = injected;
  const auto combined = apply_faults(from, to);
  if (combined == network_fault{}) return log_event(to, "traffic from " + name(from) + " restored");
  if (combined.is_cut()) return log_event(to, "traffic from " + name(from) + " dropped");
  log_event(to, fmt::format("traffic from {} delayed by {} with {}% loss", name(from),
                            format_duration(combined.delay), combined.drop_percent));
}

void cluster::partition(const nodes& first_side, const nodes& second_side) {
  for (const auto first : first_side)
    for (const auto second : second_side) {
      cut(first, second);
      cut(second, first);
    }
}

void cluster::heal() {
  for (std::size_t to = 0; to < size(); ++to)
    for (std::size_t from = 0; from < size(); ++from)
      if (slots_[to].faults.contains({from, 0})) impair(from, to, {});
}

// --- Time ----------------------------------------------------------------------------------------------

time_point cluster::now() const { return runtime::now(); }

void cluster::wait(duration time) { runtime::sleep_for(time); }

bool cluster::poll(const std::function<bool()>& condition, duration timeout) {
  const runtime::run_queue::scope outside_actor(nullptr);
  return runtime::poll_until(condition, timeout, 10ms);
}

void cluster::run(std::size_t users, const std::function<task<>(std::size_t)>& user) {
  const auto queue = runtime::run_queue::make(node_access(client_node()).engine().loop());
  std::vector<task<>> tasks;
  KJ_DEFER({
    const runtime::run_queue::scope queue_scope(queue);
    queue->items().close();
    tasks.clear();
  });
  for (std::size_t i = 0; i < users; ++i) {
    tasks.push_back(user(i));
    queue->post([&tasks, i] { tasks[i].start(); });
  }
  std::exception_ptr exception;
  if (users > 0)
    drive_queue(*queue, [&] {
      const runtime::run_queue::scope queue_scope(queue);
      std::vector<runtime::run_queue::item> pending;
      queue->items().take(pending);
      for (auto& continuation : pending) runtime::run_queue::run_continuation(continuation);
      for (const auto& user_task : tasks)
        if (!exception) exception = user_task.failure();
      return exception || std::ranges::all_of(tasks, &task<>::done);
    });
  if (exception) std::rethrow_exception(exception);
}

void cluster::drive_queue(runtime::run_queue& queue, const std::function<bool()>& run_pending) {
  const auto wakeups = std::make_shared<std::atomic<int>>();
  queue.items().open([wakeups] {
    ++*wakeups;
    wakeups->notify_one();
  });
  for (int seen_wakeups = *wakeups; !run_pending(); seen_wakeups = *wakeups) wakeups->wait(seen_wakeups);
}

// --- Log -----------------------------------------------------------------------------------------------

void cluster::log_event(std::size_t index, std::string message) {
  log_->add(name(index), "--- " + std::move(message));
}

std::string cluster::log(std::string_view name_pattern) const { return log_->format(name_pattern); }

std::ostream& operator<<(std::ostream& out, const cluster& test_cluster) {
  return out << "cluster log:\n" << test_cluster.log();
}

}  // namespace troupe::testing
