#include "server/server_group.hpp"

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>

#include "server/messages.hpp"

namespace troupe::server {

namespace {

std::shared_ptr<admission::rate_limiter> make_rate_limiter(const server_group::rate_limit& limit) {
  return limit.per_second > 0 ? std::make_shared<admission::rate_limiter>(limit.per_second, limit.burst)
                              : nullptr;
}

}  // namespace

server_group::server_group(const runtime::node_context& shared, const server::options& options,
                           net::owned_fd listen_socket, collaborators callbacks)
    : engine_(shared.engine),
      log_(*shared.log),
      usage_{{shared.memory}},
      registry_(options, shared.connection_limits.frames.max_message_size, engine_.loop_count(),
                usage_.memory),
      health_listener_(std::move(callbacks.on_health_changed)) {
  callbacks.membership.post_to_loop = [this](std::size_t loop, std::function<void(ingress&)> action) {
    runtime::send(addresses_[loop], messages::use_ingress{std::move(action)});
  };
  const std::function<void(time_point)> check_node = [this](time_point now) {
    registry_.prune();
    check_other_loops(now);
  };
  for (std::size_t loop = 0; loop < engine_.loop_count(); ++loop)
    actors_.push_back(std::make_shared<server_actor>(
        shared, engine_.loop(loop), options, registry_, usage_,
        server_actor::collaborators{callbacks.membership, callbacks.send_local,
                                    std::bind_front(&server_group::on_health_changed, this, loop),
                                    loop == 0 ? check_node : nullptr}));
  actors_.front()->listen(std::move(listen_socket));
}

void server_group::start() {
  for (const auto& actor : actors_) {
    engine_.start(actor, engine_.loop(actor->loop_index()));
    addresses_.push_back(actor->address());
  }
}

template <class Message>
void server_group::send_to_all(const Message& message) {
  for (const auto& address : addresses_) runtime::send(address, message);
}

void server_group::start_accepting() { send_to_all(messages::start_accepting{}); }

void server_group::set_joining(bool is_joining) { send_to_all(messages::set_joining{is_joining}); }

// --- Services ------------------------------------------------------------------------------------------

std::vector<std::shared_ptr<hosted_service>> server_group::make_records(const service_spec& spec) const {
  if (spec.config.runs_on != placement::per_loop || actors_.size() == 1) {
    std::vector shared_record(actors_.size(), std::make_shared<hosted_service>(spec, actors_.size()));
    return shared_record;
  }
  const auto rate_limiter_mutex = std::make_shared<runtime::adaptive_mutex>();
  std::vector<std::shared_ptr<hosted_service>> records;
  while (records.size() < actors_.size())
    records.emplace_back(std::make_shared<hosted_service>(spec))->rate_limiter_mutex = rate_limiter_mutex;
  return records;
}

void server_group::host(const service_spec& spec, std::function<void(result<void>)> on_ready) {
  if (!reserve_name(spec.name)) return on_ready(duplicate_service_error(spec.name));
  const auto records = make_records(spec);
  const std::lock_guard lock(rate_limit_mutex_);
  configured_limits_[spec.name] = {spec.config.rate_limit, spec.config.rate_limit_burst};
  const auto limiter = make_rate_limiter(effective_rate_limit(spec.name));
  for (const auto& record : records) record->admission.set_rate_limiter(limiter);
  // All loops learn of the service first, so that they treat its requests alike while it starts.
  std::vector<messages::attach> attachments;
  for (const auto& record : records) attachments.push_back({record});
  runtime::request_each(
      addresses_, attachments, [this, records, on_ready = std::move(on_ready)](const auto&) {
        runtime::request(addresses_.front(), messages::host{records.front()},
                         std::bind_front(&server_group::finish_hosting, this, records, on_ready));
      });
}

bool server_group::reserve_name(const std::string& service) {
  const std::lock_guard lock(health_mutex_);
  return health_by_loop_.try_emplace(service, actors_.size()).second;
}

void server_group::finish_hosting(const std::vector<std::shared_ptr<hosted_service>>& records,
                                  const std::function<void(result<void>)>& on_ready,
                                  const result<void>& started) {
  if (!started) {
    for (std::size_t loop = 0; loop < records.size(); ++loop)
      runtime::send(addresses_[loop], messages::detach{records[loop]});
    const std::scoped_lock lock(rate_limit_mutex_, health_mutex_);
    configured_limits_.erase(records.front()->spec.name);
    health_by_loop_.erase(records.front()->spec.name);
  }
  if (!started || records.back() == records.front()) return on_ready(started);
  std::vector<messages::host> others;
  for (const auto& record : std::span(records).subspan(1)) others.push_back({record});
  // These fail only if the node is stopping, which also stops the first instance.
  runtime::request_each({addresses_.begin() + 1, addresses_.end()}, others,
                        [on_ready](const auto&) { on_ready({}); });
}

void server_group::set_methods(const service_spec& spec, std::function<void()> on_applied) {
  if (!on_applied) return send_to_all(messages::set_methods{spec});
  runtime::request_all(addresses_, messages::set_methods{spec},
                       [on_applied = std::move(on_applied)](const auto&) { on_applied(); });
}

void server_group::set_fault(const std::string& service, admission::injected_fault fault,
                             std::function<void(result<void>)> on_applied) {
  runtime::request_all(
      addresses_, messages::set_fault{service, fault},
      [on_applied = std::move(on_applied)](const auto& results) { on_applied(results.front()); });
}

void server_group::find_instances(const std::string& service,
                                  std::function<void(std::vector<runtime::actor_address>)> on_result) {
  runtime::request_all(addresses_, messages::find_instances{service},
                       [on_result = std::move(on_result)](const auto& by_loop) {
                         std::vector<runtime::actor_address> instances;
                         for (const auto& part : by_loop)
                           instances.insert(instances.end(), part.begin(), part.end());
                         on_result(std::move(instances));
                       });
}

void server_group::on_health_changed(std::size_t loop, const std::string& service,
                                     const service_health& health) {
  const std::lock_guard lock(health_mutex_);
  health_by_loop_.try_emplace(service, actors_.size()).first->second[loop] = health;
  report_health(service);
}

void server_group::check_other_loops(time_point now) {
  const std::lock_guard lock(health_mutex_);
  // Judge by the time of the previous check. After the whole process was paused, the other loops may not have
  // run yet.
  const auto previous_check = std::exchange(last_check_, now);
  std::string blocked;
  for (std::size_t loop = 1; loop < actors_.size(); ++loop) {
    const bool is_blocked = actors_[loop]->stuck_at() < previous_check;
    registry_.set_blocked(loop, is_blocked);
    if (is_blocked) blocked = "event loop " + std::to_string(loop) + " is blocked";
  }
  if (blocked == std::exchange(blocked_loop_, blocked)) return;
  if (blocked.empty())
    log_.info("all event loops are running again");
  else
    log_.error(
        "{} (server.stuck_timeout), so this node's services are not ready; look for a per_loop handler or a "
        "custom policy that blocks",
        blocked);
  for (const auto& [service, reports] : health_by_loop_) report_health(service);
}

void server_group::report_health(const std::string& service) const {
  if (!blocked_loop_.empty())
    return health_listener_(service, {{ready_state::not_ready, blocked_loop_}, true});
  service_health worst;
  for (const auto& report : health_by_loop_.at(service)) {
    worst.stuck |= report.stuck;
    if (worst.status.state == ready_state::ready || report.status.state == ready_state::not_ready)
      worst.status = report.status;
  }
  health_listener_(service, worst);
}

// --- Rate limits ---------------------------------------------------------------------------------------

server_group::rate_limit server_group::effective_rate_limit(const std::string& service) const {
  const auto found = policies_->find(service);
  if (found == policies_->end() || !found->second->rate_limit) return configured_limits_.at(service);
  return {*found->second->rate_limit, found->second->rate_limit_burst.value_or(0)};
}

void server_group::set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies) {
  const std::lock_guard lock(rate_limit_mutex_);
  auto previous_limits = configured_limits_;
  for (auto& [service, limit] : previous_limits) limit = effective_rate_limit(service);
  policies_ = std::move(policies);
  for (const auto& [service, previous_limit] : previous_limits) {
    const auto limit = effective_rate_limit(service);
    if (limit != previous_limit) send_to_all(messages::set_rate_limiter{service, make_rate_limiter(limit)});
  }
}

std::optional<server_group::rate_limit> server_group::configured_rate_limit(const std::string& service) {
  const std::lock_guard lock(rate_limit_mutex_);
  const auto found = configured_limits_.find(service);
  return found == configured_limits_.end() ? std::nullopt : std::optional(found->second);
}

// --- Shutdown ------------------------------------------------------------------------------------------

void server_group::drain(const std::string& reason, duration timeout,
                         std::function<void(std::size_t)> on_drained) {
  runtime::request_all(addresses_, messages::drain{reason, timeout},
                       [on_drained = std::move(on_drained)](const auto& unfinished) {
                         on_drained(std::reduce(unfinished.begin(), unfinished.end()));
                       });
}

void server_group::wind_down(time_point until, const std::shared_ptr<void>& pending) {
  send_to_all(messages::wind_down{until, pending});
}

void server_group::close_connections() { send_to_all(messages::close_connections{}); }

void server_group::stop() {
  // A stopping service returns its requests to all loops, so the actors must outlive all services.
  runtime::request_all(addresses_, messages::stop_services{}, [addresses = addresses_](const auto&) {
    for (const auto& address : addresses) runtime::send(address, messages::stop{});
  });
  for (const auto& actor : actors_) actor->wait_for_exit();
}

// --- Introspection -------------------------------------------------------------------------------------

time_point server_group::stuck_at() const {
  auto earliest = never;
  for (const auto& actor : actors_) earliest = std::min(earliest, actor->stuck_at());
  return earliest;
}

void server_group::inspect(std::function<void(std::vector<server_actor::report>)> on_result) {
  runtime::request_all(addresses_, messages::inspect{}, std::move(on_result));
}

void server_group::enable_request_log(const std::shared_ptr<runtime::batch_signal>& export_signal) {
  send_to_all(messages::enable_request_log{export_signal});
}

void server_group::read_request_logs(
    const std::vector<std::uint64_t>& since, std::size_t max_count,
    std::function<void(std::vector<std::vector<served_request>>)> on_result) {
  std::vector<messages::read_request_log> requests;
  for (const auto position : since) requests.push_back({position, max_count});
  runtime::request_each(addresses_, requests, std::move(on_result));
}

}  // namespace troupe::server
