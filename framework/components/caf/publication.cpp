// `troupe::publish`, apart from the generated service that passes the calls on.
#include "caf/publication.hpp"

#include <optional>
#include <stdexcept>
#include <utility>

#include <caf/actor_pool.hpp>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/synchronization.hpp>

#include "caf/status.hpp"
#include "node/node_access.hpp"
#include "runtime/run_queue.hpp"

namespace troupe::detail {

namespace {

/// An actor's exit and its last responses take different ways to a handler. The first waits this long for the
/// other.
constexpr duration exit_race_margin = 100ms;

std::string describe_exit(const caf::error& reason) {
  return "its CAF actor exited with the reason " + (reason ? caf_adapter::describe(reason) : "normal");
}

bool is_crash(const caf::error& reason) {
  return reason && reason != caf::exit_reason::user_shutdown && reason != caf::exit_reason::kill;
}

void check_publishable(const caf::actor& actor, const std::string& service) {
  if (!is_alive(actor))
    throw start_error({code::invalid_argument, "the CAF actor for " + service + " is null or has exited"});
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  if (dynamic_cast<caf::actor_pool*>(caf::actor_cast<caf::abstract_actor*>(actor)) != nullptr)
    throw start_error({code::invalid_argument, "a caf::actor_pool cannot be published as " + service +
                                                   ", because it reports success if it has no workers; "
                                                   "publish an actor that delegates to its workers"});
#pragma GCC diagnostic pop
}

struct published_entry final : node_extension {
  published_entry(std::string service_name, std::uint64_t id, publication_ptr published)
      : service(std::move(service_name)), interface_id(id), source(std::move(published)) {}

  void stop(duration) override { source->release(); }

  const std::string service;
  const std::uint64_t interface_id;
  const publication_ptr source;
};

const published_entry* find_entry(const managed_node& host, const std::string& service) {
  for (const auto* const extension : host.extensions())
    if (const auto* const entry = dynamic_cast<const published_entry*>(extension);
        entry != nullptr && entry->service == service)
      return entry;
  return nullptr;
}

task<> follow_actor(context& ctx, publication_ptr source) {
  for (;;) {
    const oneshot<bool> changed;
    const auto problem = source->watch(changed);
    if (!problem.empty() && source->is_supervised()) throw restart_service(problem);
    ctx.set_ready(problem.empty(), problem + "; publish a new actor, or restart the process");
    co_await changed;
  }
}

}  // namespace

// --- The published actor -------------------------------------------------------------------------------

caf::actor publication::actor() const {
  const std::lock_guard lock(mutex_);
  return is_alive(actor_) ? actor_ : nullptr;
}

caf::actor publication::latest_actor() const {
  const std::lock_guard lock(mutex_);
  return actor_;
}

bool publication::try_set_actor(const caf::actor& actor) {
  caf::actor previous;
  {
    const std::lock_guard lock(mutex_);
    if (is_alive(actor_)) return false;
    previous = std::exchange(actor_, actor);
    set_problem("");
  }
  actor->attach_functor([weak = weak_from_this(), address = actor.address()](const caf::error& reason) {
    if (const auto self = weak.lock()) self->on_exit(address, reason);
  });
  return true;
}

void publication::ensure_actor() {
  const std::lock_guard lock(spawn_mutex_);
  if (actor()) return;
  const auto spawned = spawn_();
  if (!spawned) throw std::logic_error("the function passed to publish() has returned a null actor");
  try_set_actor(spawned);
}

void publication::release() {
  std::unique_lock lock(mutex_);
  const auto released = std::move(actor_);
  lock.unlock();
}

std::string publication::watch(const oneshot<bool>& changed) {
  const std::lock_guard lock(mutex_);
  watchers_.push_back(changed);
  return problem_;
}

void publication::on_exit(const caf::actor_addr& exited, const caf::error& reason) {
  const std::lock_guard lock(mutex_);
  if (actor_ == exited) set_problem(describe_exit(reason));
}

void publication::set_problem(std::string problem) {
  problem_ = std::move(problem);
  for (const auto& watcher : std::exchange(watchers_, {})) watcher.set(true);
}

publication_ptr find_publication(const managed_node& host, const std::string& service) {
  const auto* const entry = find_entry(host, service);
  return entry != nullptr ? entry->source : nullptr;
}

void publish_actor(node& host, const std::string& service, std::uint64_t interface_id,
                   const caf::actor& actor, actor_factory respawn,
                   const std::function<void(const publication_ptr&)>& host_service) {
  check_publishable(actor, service);
  const node_access access(host);
  if (access.managed().stopped()) throw start_error({code::unavailable, "the node is stopping"});
  if (const auto* const entry = find_entry(access.managed(), service)) {
    if (entry->interface_id == interface_id && !respawn && !entry->source->is_supervised() &&
        entry->source->try_set_actor(actor))
      return;
    throw start_error({code::already_exists, "this node has already published an actor as " + service +
                                                 "; for more replicas, run more nodes"});
  }
  const auto source = std::make_shared<publication>(std::move(respawn));
  source->try_set_actor(actor);
  host_service(source);
  access.extend([&](node_impl& impl) {
    impl.add_extension(std::make_unique<published_entry>(service, interface_id, source));
    return result<void>();
  });
}

void follow_publication(context& ctx, const publication_ptr& source) {
  if (source->is_supervised()) source->ensure_actor();
  ctx.spawn([source](context& own) { return follow_actor(own, source); });
}

// --- Its requests --------------------------------------------------------------------------------------

struct exit_watch {
  explicit exit_watch(const caf::actor& watched) : actor(watched.address()) {}

  const caf::actor_addr actor;
  async_event has_exited;
  caf::error reason;
};

caf::actor actor_or_reject(context& ctx, const publication& source, exit_watch_ptr& watch) {
  auto actor = source.actor();
  if (!actor) ctx.reject(code::unavailable, "the replica's CAF actor has exited");
  if (!actor || (watch && watch->actor == actor.address())) return actor;
  watch = std::make_shared<exit_watch>(actor);
  actor->attach_functor([queue = runtime::run_queue::require_current("a published actor"),
                         weak = std::weak_ptr(watch)](const caf::error& reason) {
    queue->post([weak, reason] {
      const auto exited = weak.lock();
      if (!exited) return;
      exited->reason = reason;
      exited->has_exited.set();
    });
  });
  return actor;
}

task<> outlast_actor(exit_watch_ptr watch) {
  co_await watch->has_exited.wait();
  co_await sleep(exit_race_margin);
}

// A request that the actor has begun may be the cause of its crash. A retry would then crash the other
// replicas.
task<> fail_request(context& ctx, exit_watch_ptr watch, std::optional<call_error> failure) {
  if (!failure || is_lost_promise(*failure)) {
    (void)co_await uninterruptible(with_timeout(exit_race_margin, watch->has_exited.wait()).result());
    if (watch->has_exited.is_set()) {
      const auto message = "the replica failed the request, because " + describe_exit(watch->reason);
      if (is_crash(watch->reason)) throw private_error(code::internal, message);
      co_return ctx.fail(error{code::unavailable, message});
    }
  }
  const bool is_actors_own = failure->target.empty() && failure->is_message_public;
  is_actors_own ? ctx.fail(failure->code, failure->message, failure->details) : ctx.fail(*failure);
}

}  // namespace troupe::detail
