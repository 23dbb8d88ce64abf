#include <algorithm>
#include <atomic>
#include <cctype>
#include <iostream>
#include <stdexcept>

#include <unistd.h>

#include <troupe/detail/runtime/blocking.hpp>
#include <troupe/testing/cluster.hpp>

#include "api/callback_awaiter.hpp"
#include "net/network_fault_injector.hpp"
#include "node/node_test_peer.hpp"
#include "runtime/clock.hpp"
#include "testing/test_log.hpp"

namespace troupe::testing {

namespace {

constexpr std::size_t nodes_max = 250;
constexpr duration welcome_within = 60s;

}  // namespace

/// While it lives this thread may wait for nodes, also in a turn of one of `run`'s users.
class cluster::operation {
 public:
  explicit operation(cluster& on) : on_(on) {
    if (std::this_thread::get_id() != on.thread_)
      throw std::logic_error("a cluster is for the thread that made it, and not for handlers");
    net::os_interface::here().before_blocking([] { return true; });  // which refuses a simulated handler
    ++on_.operations_;
  }
  ~operation() { let_faults_come(); }

  /// What is left of it concerns one node, which is not up.
  void let_faults_come() { on_.operations_ -= std::exchange(is_counted_, false); }

 private:
  cluster& on_;
  bool is_counted_ = true;
  runtime::run_queue::scope no_turn_{nullptr};
};

// Addresses of its own on loopback, so that nobody takes a node's port while it is down.
cluster::cluster(std::uint64_t seed)
    : store(open_store("memory")),
      random(seed),
      subnet(fmt::format("127.{}.{}.", 1 + ::getpid() / 256 % 254, ::getpid() % 256)),
      journal_(std::make_shared<test_log>()) {
  options.allow_faults = true;
}

cluster::~cluster() {
  if (caller_ && (std::uncaught_exceptions() > exceptions_before_ || (has_failed && has_failed())))
    std::cerr << *this;
  kill_all();
}

void cluster::kill_all() {
  for (std::size_t which = 0; which < size(); ++which)
    if (is_running(which)) kill(which);
  if (caller_) node_test_peer(*std::exchange(caller_, nullptr)).kill();
}

// --- Nodes ---------------------------------------------------------------------------------------------

std::string cluster::group_for(std::string_view service) {
  std::string group(service.substr(service.rfind('.') + 1));
  for (auto& each : group) each = static_cast<char>(std::tolower(each));
  return group;
}

std::size_t cluster::checked(std::size_t which) const {
  if (which < size()) return which;
  throw std::out_of_range(
      fmt::format("there is no node {}: this cluster has {}, counted from 0", which, size()));
}

const std::string& cluster::name(std::size_t which) const { return places_[checked(which)].name; }
bool cluster::is_running(std::size_t which) const { return places_[checked(which)].running != nullptr; }
bool cluster::is_up(std::size_t which) const {
  return is_running(which) && places_[which].is_set_up && !places_[which].is_frozen;
}

void cluster::require_running(std::size_t which) const {
  if (!is_running(which)) throw std::logic_error(name(which) + " does not run: restart it first");
}

node& cluster::operator[](std::size_t which) {
  require_running(which);
  if (places_[which].is_frozen)
    throw std::logic_error(name(which) + " is frozen, and would not answer: thaw it first");
  return *places_[which].running;
}

node& cluster::caller() {
  if (!caller_) {
    auto wanted = options_of("test", options);
    wanted.role = membership::role::observer;
    wanted.listen = subnet + "254:0";
    caller_ = make_node(wanted);
  }
  return *caller_;
}

node_options cluster::options_of(const std::string& node_called, node_options wanted) const {
  wanted.name = node_called;
  wanted.log.sink = journal_->sink_of(node_called);
  wanted.connections.unix_sockets = false;
  for (const auto& other : places_)
    if (other.address && other.name != node_called) wanted.join.push_back(to_string(other.address));
  return wanted;
}

std::unique_ptr<node> cluster::make_node(const node_options& wanted) {
  return std::make_unique<node>(wanted);
}

cluster::nodes cluster::add(const std::string& group, std::size_t count,
                            const std::function<void(node&)>& setup) {
  if (count > nodes_max - size())
    throw std::length_error(fmt::format("a test has {} nodes at most", nodes_max));
  auto number =
      std::count_if(places_.begin(), places_.end(), [&](const place& each) { return each.group == group; });
  nodes added;
  while (added.size() < count) {
    added.push_back(size());
    places_.push_back({fmt::format("{}-{}", group, ++number), group, setup,
                       parse_endpoint(fmt::format("{}{}:0", subnet, size() + 1)).value(), options});
    start(added.back());
    if (caller_) node_test_peer(*caller_).join({to_string(places_.back().address)});
  }
  await_welcome();
  return added;
}

void cluster::start(std::size_t which) {
  operation busy(*this);
  auto& it = places_[which];
  auto wanted = options_of(it.name, it.options);
  wanted.listen = to_string(it.address);
  // It looks for the others once the faults of its ways are in place.
  const auto seeds = it.faults.empty() ? std::vector<std::string>() : std::exchange(wanted.join, {});
  it.is_set_up = false;
  it.running = make_node(wanted);
  it.address = it.running->address();
  for (std::size_t from = 0; from < size() && !it.faults.empty(); ++from) apply_faults(from, which);
  if (!seeds.empty()) node_test_peer(*it.running).join(seeds);
  busy.let_faults_come();
  try {
    it.setup(*it.running);
  } catch (...) {
    drain(which);
    throw;
  }
  it.running->mark_ready();
  it.is_set_up = true;
}

bool cluster::all_agree(absent those) {
  const operation busy(*this);
  const auto is_there = [](const place& it) { return it.running && !it.is_frozen; };
  const auto sees_all = [&](const node& observer) {
    const auto members = observer.members();
    return std::all_of(places_.begin(), places_.end(), [&](const place& it) {
      const auto seen = std::find_if(members.begin(), members.end(),
                                     [&](const auto& each) { return each.name == it.name; });
      if (seen == members.end()) return !is_there(it);
      if (!is_there(it))
        return those == absent::ignored || seen->state == membership::state::dead ||
               seen->state == membership::state::left;
      return seen->id == it.running->self() && seen->state == membership::state::alive &&
             seen->mode == membership::mode::ready;
    });
  };
  return sees_all(caller()) && std::all_of(places_.begin(), places_.end(), [&](const place& it) {
           return !is_there(it) || sees_all(*it.running);
         });
}

bool cluster::has_converged() { return all_agree(absent::noticed); }

void cluster::await_welcome() {
  const operation busy(*this);
  if (std::any_of(places_.begin(), places_.end(), [](const place& it) { return !it.faults.empty(); })) return;
  if (!poll([this] { return all_agree(absent::ignored); }, welcome_within))
    throw start_error({code::unavailable, "the nodes have not found each other within " +
                                              format_duration(welcome_within) + ": see their log"});
}

// --- Faults --------------------------------------------------------------------------------------------

void cluster::kill(std::size_t which) {
  const operation busy(*this);
  require_running(which);
  log_event(which, "is killed");
  halt(which, halt_mode::killed);
  places_[which].is_frozen = false;
  node_test_peer(*std::exchange(places_[which].running, nullptr)).kill();
}

void cluster::drain(std::size_t which) {
  operation busy(*this);
  thaw(which);
  log_event(which, "is drained");
  busy.let_faults_come();
  std::exchange(places_[which].running, nullptr)->stop();
}

void cluster::restart(std::size_t which) {
  if (is_running(which)) drain(which);
  start(which);
  await_welcome();
}

void cluster::freeze(std::size_t which) {
  const operation busy(*this);
  require_running(which);
  if (places_[which].is_frozen) return;
  halt(which, halt_mode::paused);
  places_[which].is_frozen = true;
  log_event(which, "is frozen");
}

void cluster::thaw(std::size_t which) {
  const operation busy(*this);
  require_running(which);
  if (!places_[which].is_frozen) return;
  log_event(which, "thaws");
  halt(which, halt_mode::running);
  places_[which].is_frozen = false;
}

void cluster::halt(std::size_t which, halt_mode how) {
  auto& it = places_[which];
  auto& loop = node_test_peer(*it.running).loop();
  if (!it.is_frozen) {
    it.thawed = {};
    std::promise<void> stands;
    const auto standing = stands.get_future();
    loop.post([stands = std::move(stands), thawed = it.thawed.get_future()]() mutable {
      stands.set_value();
      thawed.wait();
    });
    standing.wait();
  }
  if (how == halt_mode::paused) return;
  if (how == halt_mode::killed) {  // what has come meanwhile is not read any more
    for (const auto& other : places_) loop.faults().set(other.name, other.address, {.drop_percent = 100});
    if (caller_) loop.faults().set(caller_->name(), caller_->address(), {.drop_percent = 100});
  }
  it.thawed.set_value();
}

network_fault cluster::apply_faults(std::size_t from, std::size_t to) {
  const auto& it = places_[to];
  network_fault worst;
  for (const auto& [way, how] : it.faults)
    if (way.first == from)
      worst = {std::max(worst.delay, how.delay), std::max(worst.drop_percent, how.drop_percent)};
  if (!it.running) return worst;
  auto& loop = node_test_peer(*it.running).loop();
  loop.post([&loop, sender = name(from), address = places_[from].address, worst] {
    loop.faults().set(sender, address, worst);
  });
  if (!it.is_frozen) node_test_peer(*it.running).await_loop();
  return worst;
}

void cluster::set_fault_layer(std::size_t from, std::size_t to, std::size_t layer, const network_fault& how) {
  const operation busy(*this);
  auto& faults = places_[checked(to)].faults;
  faults.erase({checked(from), layer});
  if (how != network_fault{}) faults[{from, layer}] = how;
  const auto all = apply_faults(from, to);
  if (all == network_fault{}) return log_event(to, "hears " + name(from) + " again");
  if (all.is_cut()) return log_event(to, "is cut off from " + name(from));
  log_event(to, fmt::format("hears {} after {}, and loses {}%", name(from), format_duration(all.delay),
                            all.drop_percent));
}

void cluster::partition(const nodes& these, const nodes& those) {
  for (const auto one : these)
    for (const auto other : those) {
      cut(one, other);
      cut(other, one);
    }
}

void cluster::heal() {
  for (std::size_t to = 0; to < size(); ++to)
    for (std::size_t from = 0; from < size(); ++from)
      if (places_[to].faults.contains({from, 0})) impair(from, to, {});
}

// --- Time ----------------------------------------------------------------------------------------------

time_point cluster::now() const { return runtime::now(); }

void cluster::wait(duration time) { runtime::sleep_for(time); }

bool cluster::poll(const std::function<bool()>& is_so, duration limit) {
  const runtime::run_queue::scope no_turn(nullptr);
  return runtime::poll_until(is_so, limit, 10ms);
}

task<> cluster::sleep(duration time) {
  co_await ask<bool>([this, time](auto wake) {
    node_test_peer(caller()).port().after(time, nullptr, [wake] { wake(true); });
  });
}

void cluster::run(std::size_t users, const std::function<task<>(std::size_t)>& user) {
  (void)caller();
  const auto turns = std::make_shared<runtime::run_queue>();
  std::vector<task<>> all;
  KJ_DEFER({
    const runtime::run_queue::scope here(turns);
    turns->items().close();
    all.clear();
  });
  for (std::size_t i = 0; i < users; ++i) {
    all.push_back(user(i));
    turns->post([&all, i] { all[i].start(); });
  }
  std::exception_ptr thrown;
  if (users > 0)
    run_turns(*turns, [&] {
      const runtime::run_queue::scope here(turns);
      std::vector<runtime::run_queue::item> taken;
      turns->items().take(taken);
      for (auto& each : taken) runtime::run_queue::go_on(each);
      for (const auto& each : all)
        if (!thrown) thrown = each.failure();
      return thrown || std::all_of(all.begin(), all.end(), [](const task<>& each) { return each.done(); });
    });
  if (thrown) std::rethrow_exception(thrown);
}

void cluster::run_turns(runtime::run_queue& turns, const std::function<bool()>& take) {
  const auto bell = std::make_shared<std::atomic<int>>();
  turns.items().open([bell] {
    ++*bell;
    bell->notify_one();
  });
  for (int rung = *bell; !take(); rung = *bell) bell->wait(rung);
}

// --- The log -------------------------------------------------------------------------------------------

void cluster::log_event(std::size_t which, std::string what) {
  journal_->add(name(which), "--- " + std::move(what));
}

std::string cluster::log(std::string_view whose) const { return journal_->text(whose); }

std::ostream& operator<<(std::ostream& to, const cluster& of) {
  return to << "the log of its nodes:\n" << of.log();
}

}  // namespace troupe::testing
