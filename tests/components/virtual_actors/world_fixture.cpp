#include "world_fixture.hpp"

#include "runtime/blocking.hpp"
#include "virtual_actors/storage/backends.hpp"
#include "wire/annotations.hpp"

namespace troupe::test {

namespace {

duration scaled(duration time, double factor) { return std::chrono::ceil<duration>(time * factor); }

task<> run_turn_and_report(virtual_actors::activation_manager& manager, virtual_actors::turn turn_request,
                           std::function<void(world_fixture::outcome)> on_outcome) {
  const auto owned_request = std::move(turn_request);
  const auto owned_callback = std::move(on_outcome);
  try {
    auto outcome = co_await manager.run_turn(owned_request, manager.runtime().now());
    owned_callback(std::move(outcome));
  } catch (const std::exception& failure) {
    owned_callback(failure.what());
  }
}

}  // namespace

// Forwards requests to the shared store with the latency and loss rate of one machine.
class world_fixture::remote_store final : public storage::store {
 public:
  remote_store(world_fixture& world, machine& host) : world_(world), host_(host) {}

  void load(storage::row cached, storage::callback<storage::row> done) override {
    send(&store::load, cached, done);
  }
  void save(storage::row_update update, storage::callback<storage::save_result> done) override {
    send(&store::save, update, done);
  }
  void read(storage::entry_query query, storage::callback<storage::entry_page> done) override {
    send(&store::read, query, done);
  }
  void scan_due(storage::due_query query, storage::callback<storage::entry_page> done) override {
    send(&store::scan_due, query, done);
  }
  void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> done) override {
    send(&store::scan, range, done);
  }

 private:
  template <class Request, class Response>
  void send(void (store::*method)(Request, storage::callback<Response>), const Request& request,
            const storage::callback<Response>& done) {
    const bool is_lost = world_.random.uniform() < host_.store_failure_rate;
    const auto request_delay = scaled(is_lost ? 2s : host_.store_delay, world_.random.uniform());
    const auto response_delay = scaled(host_.store_delay, world_.random.uniform());
    if (is_lost) world_.run_after(20ms, [done, failure = host_.store_failure] { done(failure); });
    // Half of the requests that are reported as failed never reach the store. The other half are still
    // executed, up to 2 s later.
    if (is_lost && world_.random.below(2) == 0) return;
    const auto hang_time = std::is_same_v<Response, storage::save_result>
                               ? std::max(host_.saves_hang_until, world_.now) - world_.now
                               : 0s;
    world_.run_after(request_delay + hang_time, [=, &world = world_] {
      const auto response = runtime::block_on_callback<result<Response>>(
          [&](auto on_response) { (*world.store.*method)(request, on_response); });
      if constexpr (std::is_same_v<Response, storage::save_result>)
        if (world.on_commit && response.value() == storage::save_result::ok) world.on_commit(request.new_row);
      if (!is_lost) world.run_after(response_delay, [done, response] { done(response); });
    });
  }

  world_fixture& world_;
  machine& host_;
};

world_fixture::world_fixture(std::size_t count, actor_options settings, actor_class hosted,
                             std::uint64_t seed)
    : random(seed),
      machines(count),
      actors(std::move(hosted)),
      store(storage::make_memory_store()),
      settings_(std::move(settings)) {
  for (std::size_t i = 0; i < count; ++i) machines[i].id = {i + 1};
}

world_fixture::~world_fixture() {
  for (auto& host : machines) kill(host);
}

time_point world_fixture::clock_of(const machine& host) const {
  return time_point(scaled(now.time_since_epoch(), host.clock_rate));
}

void world_fixture::start(machine& host) {
  ++host.current_epoch.value;
  host.readiness = ready_state::starting;
  set_member_state(host, host, member_state::alive);
  host.group = std::make_shared<virtual_actors::instance_group>(instance_count, total_shards);
  host.instances.resize(instance_count);
  for (std::size_t index = 0; index < instance_count; ++index) start_instance(host, index);
}

void world_fixture::start_instance(machine& host, std::size_t index) {
  const auto queue = host.instances[index].queue = std::make_shared<runtime::run_queue>();
  queue->items().open(
      [this, &host, index] { run_after(1us, [this, &host, index] { run_turns(host, index); }); });
  const runtime::run_queue::scope queue_scope(queue);
  virtual_actors::runtime_context host_context{
      service, host.id, actors, settings_, std::make_shared<remote_store>(*this, host), total_shards};
  host_context.cluster = cluster;
  host_context.group = host.group;
  host_context.memory = memory;
  host_context.instance = index;
  host_context.max_result_bytes = max_result_bytes;
  host_context.interface_id = interface_id;
  host_context.key_type = capnp::schema::Type::INT64;
  host_context.state_version = wire::state_version(actors.state);
  host_context.on_store_confirmed = [] {};
  host_context.now = [this, &host] { return clock_of(host); };
  host_context.wall_micros = [this, &host] {
    return to_micros(clock_of(host).time_since_epoch() + 1000h + host.wall_clock_offset);
  };
  host_context.run_after = [this, &host, index](duration wait, std::function<void()> callback) {
    run_after(
        scaled(std::max<duration>(wait, 0s), 1 / host.clock_rate),
        [target = host.instances[index].queue, callback = std::move(callback)] { target->post(callback); });
  };
  host_context.fetch_membership = [&host](const auto& on_view) { on_view(host.view); };
  host_context.probe_connection = [this](identity target, const auto& on_result) {
    on_result(machines.at(target.node.value - 1).is_running());
  };
  host_context.log_error = [this](const std::string& message) { logged_errors.push_back(message); };
  host_context.log_incident = host_context.log_error;
  host_context.set_unready_reason = [this, &host](const std::string& reason, bool) {
    if (reason.empty()) mark_ready(host);
  };
  host_context.make_context = [this](background_state& state) {
    return std::make_unique<context>(state, no_channel_, hook_host_);
  };
  queue->timers().set_scheduler(host_context.run_after);
  host.instances[index].manager = std::make_unique<virtual_actors::activation_manager>(host_context);
}

void world_fixture::start_all() {
  for (auto& host : machines) start(host);
  for (auto& host : machines)
    for (const auto& other : machines) set_member_state(host, other, member_state::alive);
  advance(1s);
}

void world_fixture::kill(machine& host) {
  for (std::size_t index = 0; index < host.instances.size(); ++index) kill_instance(host, index);
  host.instances.clear();
}

void world_fixture::kill_instance(machine& host, std::size_t index) {
  auto& target = host.instances[index];
  const runtime::run_queue::scope queue_scope(target.queue);
  target.queue->items().close();
  target.manager.reset();
}

void world_fixture::drain(machine& host, std::function<void()> on_drained) {
  const auto finish = [this, &host, on_drained = std::move(on_drained)] { kill(host), on_drained(); };
  host.group->post_to_coordinator([this, finish](virtual_actors::shard_coordinator& coordinator) {
    coordinator.leave([this, finish] { run_after(0s, finish); });
  });
}

void world_fixture::set_member_state(machine& observer, const machine& subject, member_state new_state) {
  observer.view.members[subject.id] = {subject.current_epoch, "n" + std::to_string(subject.id.value),
                                       new_state, 100, subject.readiness};
}

void world_fixture::mark_ready(machine& host) {
  host.readiness = ready_state::ready;
  for (auto& observer : machines)
    for (auto& [node, member] : observer.view.members)
      if (node == host.id && member.state == member_state::alive) member.readiness = host.readiness;
}

void world_fixture::advance(duration elapsed) {
  const auto end = now + elapsed;
  while (!events_.empty() && events_.begin()->first <= end) {
    const auto next = events_.extract(events_.begin());
    now = next.key();
    next.mapped()();
  }
  now = end;
}

world_fixture::instance* world_fixture::instance_for(machine& host, std::uint32_t key) {
  if (!host.is_running()) return nullptr;
  auto& target = host.instances[host.group->instance_of(key % total_shards)];
  return target.manager ? &target : nullptr;
}

void world_fixture::run_turns(machine& host, std::size_t index) {
  if (index >= host.instances.size()) return;
  const auto& target = host.instances[index];
  if (const auto thaw = std::max(host.frozen_until, target.frozen_until); now < thaw)
    return run_after(thaw - now, [this, &host, index] { run_turns(host, index); });
  const runtime::run_queue::scope queue_scope(target.queue);
  std::vector<runtime::run_queue::item> items;
  target.queue->items().take(items);
  for (const auto& item : items) std::get<std::function<void()>>(item)();
}

void world_fixture::call(machine& host, std::uint32_t key, work turn_work,
                         std::function<void(outcome)> on_outcome, time_point chain_started) {
  const virtual_actors::turn turn_request{
      actor_key_of(key),    key % total_shards,
      std::move(turn_work), [deadline = clock_of(host) + 10s](time_point until) { return until < deadline; },
      &mean_turn_duration_, chain_started};
  const auto* const target = instance_for(host, key);
  if (target == nullptr) return;
  target->queue->post([&manager = *target->manager, turn_request, on_outcome = std::move(on_outcome)] {
    manager.start_background_task(run_turn_and_report(manager, turn_request, on_outcome));
  });
}

std::vector<world_fixture::machine*> world_fixture::owners_of(std::uint32_t key) {
  std::vector<machine*> owners;
  for (auto& host : machines)
    if (const auto* const target = instance_for(host, key);
        target != nullptr && target->manager->ownership().serves(key % total_shards, clock_of(host)))
      owners.push_back(&host);
  return owners;
}

}  // namespace troupe::test
