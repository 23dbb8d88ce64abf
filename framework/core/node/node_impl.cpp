#include "node/node_impl.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <unistd.h>

#include "api/client_interceptors.hpp"
#include "api/coroutine_host.hpp"
#include "base/admin_services.hpp"
#include "base/did_you_mean.hpp"
#include "base/format_bytes.hpp"
#include "base/name_validation.hpp"
#include "base/os/resource_limits.hpp"
#include "base/strings.hpp"
#include "membership/swim/member.hpp"
#include "net/os_interface.hpp"
#include "net/process.hpp"
#include "node/admin/admin_service.hpp"
#include "node/config/missing_component.hpp"
#include "node/config/options.hpp"
#include "node/keyring_loader.hpp"
#include "node/logging/stderr_sink.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

constexpr const char* default_cluster = "troupe";

template <class Value>
Value or_start_error(result<Value> outcome) {
  if (!outcome) throw start_error(outcome.error());
  if constexpr (!std::is_void_v<Value>) return *std::move(outcome);
}

std::string random_name() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  std::random_device entropy;
  const auto suffix = (std::uint64_t{entropy()} << 32) | entropy();
  auto name = std::string(host.data()).substr(0, 40);
  std::erase_if(name, [](char character) { return !is_name_character(character); });
  name.erase(0, name.find_first_not_of(".-"));
  name += (name.empty() ? "" : "-") + std::to_string(::getpid()) + "-" + to_hex(suffix).substr(0, 6);
  return name;
}

void set_default_names(node_options& options) {
  if (options.name.empty()) options.name = random_name();
  // Only members get the default cluster name. A client-only node (observer) learns the name from the member
  // that it connects to.
  if (options.cluster.empty() && options.role == node_role::member) options.cluster = default_cluster;
}

node_id id_of(const node_options& options, const std::optional<security::credentials>& credentials) {
  if (options.role == node_role::member) return node_id_of(options.cluster, options.name);
  // A client-only node (observer) may not know the cluster's name yet, so prefer the one in its certificate.
  return credentials ? wire::observer_id_of(credentials->subject.cluster, options.name, &credentials->subject)
                     : wire::observer_id_of(options.cluster, options.name);
}

/// Converts a gossip member to the router's view of a node, so that neither module depends on the other.
router::node_change node_change_of(const membership::member& member) {
  router::node_view view{member.id, member.name, to_string(member.address), member.registration.zone};
  // A node that is only suspected of having failed still gets calls, so a false suspicion does little harm.
  view.status = !membership::is_live(member.state)          ? router::node_status::gone
                : member.mode == membership::mode::draining ? router::node_status::draining
                                                            : router::node_status::serving;
  view.suspected = member.state == membership::state::suspect;
  view.version = member.registration.version_label;
  for (const auto& service : member.registration.services)
    view.services.push_back({service.name, service.weight, service.methods,
                             service.readiness == ready_state::ready, service.schema_digest});
  return {std::move(view), member.address};
}

std::shared_ptr<spdlog::logger> make_log(const node_options& options) {
  auto log = std::make_shared<spdlog::logger>(
      options.name, options.log.sink ? options.log.sink : std::make_shared<stderr_sink>(options.log.format));
  log->set_level(spdlog::level::from_str(options.log.level));
  return log;
}

node_telemetry make_telemetry(const node_options& options, const runtime::node_context& shared) {
  const auto seed = mix(mix(shared.self.node().value) ^ shared.self.epoch().value);
  auto export_signal =
      options.gateway.otlp_endpoint.empty() ? nullptr : std::make_shared<runtime::batch_signal>();
  return {metrics::registry(shared.log),
          std::make_shared<tracer>(seed, options.tracing.sample_ratio, std::move(export_signal))};
}

/// Replaces unset and automatic values of `event_loops` and `pool_threads` with those for this process.
result<void> resolve_thread_counts(node_options& options) {
  auto& loops = options.event_loops;
  const auto text = getenv_or_empty("TROUPE_EVENT_LOOPS");
  if (!loops) loops = strings::parse_number<std::size_t>(text.empty() ? "1" : text);
  if (!loops || *loops > runtime::max_event_loops)
    return {code::invalid_argument, "the environment variable TROUPE_EVENT_LOOPS is '" + text +
                                        "': it must be an integer, 0 to " +
                                        std::to_string(runtime::max_event_loops)};
  // A simulation must give the same result on every machine.
  const std::size_t cores = runtime::current_simulation() != nullptr ? 2 : os::usable_cores();
  if (*loops == 0) loops = std::min(cores, runtime::max_event_loops);
  // With one thread, a single long handler would delay all other services of the node.
  if (options.pool_threads == 0) options.pool_threads = std::max<std::size_t>(cores, 2);
  return {};
}

/// Replaces the default of `max_memory_bytes` by its value.
result<void> resolve_memory_budget(node_options& options) {
  const auto usable = os::usable_memory();
  auto& bytes = options.max_memory_bytes;
  if (bytes == 0) bytes = usable / 4 * 3;
  if (bytes >= 1u << 20 && bytes <= usable) return {};
  return {code::invalid_argument, "option max_memory_bytes is " + format_bytes(bytes) +
                                      ", but must be between 1 MiB and the " + format_bytes(usable) +
                                      " that this process may use; remove the option to use 75% of that"};
}

router::options make_router_options(const node_options& options, const tracer& spans) {
  router::options routing{options.routing, tuning_of(options).routing};
  routing.max_pending_bytes =
      std::min(routing.max_pending_bytes, options.max_memory_bytes / 3 / *options.event_loops);
  if (const auto& signal = spans.export_signal())
    routing.on_call_recorded = [signal] { signal->count_entry(); };
  return routing;
}

endpoint advertised_address(const node_options& options, const endpoint& bound) {
  if (options.advertise.empty()) return bound;
  auto address = parse_endpoint(options.advertise).value();
  if (address.port == 0) address.port = bound.port;
  return address;
}

/// Throws `start_error` if `option` has a value, but the program does not link the `component` that
/// implements it.
void require_component(const char* option, const std::string& value, const char* component, bool is_linked) {
  if (!value.empty() && !is_linked)
    throw start_error(
        {code::unimplemented, missing_component_message(std::string("the option ") + option, component)});
}

/// Listens on `address`, which is the value of `option`, unless it is empty. Throws `start_error`.
std::optional<net::listening_socket> listen_if_set(const std::string& option, const std::string& address) {
  if (address.empty()) return std::nullopt;
  auto listener = net::listen_tcp(parse_endpoint(address).value());
  if (!listener) throw start_error({listener.error().code, option + ": " + listener.error().message});
  return *std::move(listener);
}

duration time_until(time_point deadline) { return std::max<duration>(deadline - runtime::now(), 0s); }

void warn_about_tls_mode(tls_mode mode, spdlog::logger& log) {
  if (mode == tls_mode::permissive)
    log.warn(
        "this node is insecure while its 'tls' option is 'permissive': it accepts unauthenticated peers");
  else if (mode == tls_mode::keys)
    log.warn(
        "while the 'tls' option is 'keys', peers that have only the cluster key are accepted and may call "
        "every method");
}

}  // namespace

node_impl::node_impl(node_options config) : managed_node(std::move(config)), started_(runtime::now()) {
  or_start_error(options.validate());
  or_start_error(resolve_thread_counts(options));
  or_start_error(resolve_memory_budget(options));
  net::occupy_standard_streams();
  auto keys = or_start_error(load_keys(options));
  or_start_error(check_may_listen(options, keys));
  auto credentials = or_start_error(load_certificate(options, keys));
  set_default_names(options);
  const auto log = make_log(options);
  policies_ = or_start_error(policy_manager::create(*this, log, credentials));
  const auto certified = credentials ? std::optional(credentials->subject) : std::nullopt;
  authorization_ = std::make_unique<node_authorization>(options.trust, certified, log);
  hosted_ = std::make_unique<local_replicas>(*this, *authorization_, policies_->file_texts());
  auto sockets = or_start_error(net::os_interface::current().listen(parse_endpoint(options.listen).value()));
  auto http = listen_for_http(options.gateway);
  runtime_ = std::make_unique<runtime::actor_runtime>(runtime::runtime_options{
      .event_loops = *options.event_loops,
      .pool_threads = options.pool_threads,
      .blocking = {.max_threads = options.server.max_blocking_threads,
                   .log_error = [log](const std::string& message) { log->error(message); }},
      .max_blocking_queue_size = tuning_of(options).server.max_blocking_queue_size,
      .configure_caf = options.configure_caf});
  tls_ = std::make_unique<tls_contexts>(*runtime_, keys, credentials, options.trust.tls);
  shared = std::make_unique<runtime::node_context>(runtime::node_context{
      .engine = *runtime_,
      .log = log,
      .cluster = options.cluster,
      .name = options.name,
      .zone = options.zone,
      .self = identity{id_of(options, credentials), epoch{runtime::wall_micros()}},
      .address = advertised_address(options, sockets.bound),
      .connection_limits = effective_connection_limits(options),
      .make_transport = [this](int fd, net::side role,
                               const endpoint& peer) { return tls_->current().connect(fd, role, peer); },
      .keepalive = net::keepalive_timing::of(options.keepalive),
      .is_encrypted = (!keys.empty() || credentials) && options.trust.tls != tls_mode::permissive,
      .certificate_principal = certified,
      .trace_sample_ratio = options.tracing.sample_ratio,
      .memory = std::make_shared<runtime::budget>(options.max_memory_bytes),
  });
  handler_log_ = log->clone(log->name());
  handler_log_->sinks().push_back(call_logs);
  telemetry = make_telemetry(options, *shared);
  router_ = std::make_unique<router::router_group>(*shared, make_router_options(options, *telemetry.spans));
  port = router_->call_channel();
  port->node_name = shared->name;
  port->log = shared->log;
  for (const auto& key : options.inherited_metadata)
    port->inherited_metadata.push_back(strings::to_lower(key));
  create_gossip(std::move(sockets.udp), std::move(keys));
  create_server(std::move(sockets.tcp));
  if (credentials) certificate_watch_ = std::make_unique<certificate_watch>(*this, *tls_, *credentials);
  start_actors();
  if (options.role == node_role::member) host_admin_service();
  start_http(std::move(http));
}

void node_impl::host_admin_service() {
  const auto hosted = host(admin::AdminService::descriptor(), {.runs_on = placement::event_loop},
                           [this](std::size_t) { return std::make_unique<admin_service>(*this); });
  if (hosted) return;
  (void)stop();
  throw start_error(hosted.error());
}

node_impl::http_sockets node_impl::listen_for_http(const gateway_options& config) {
  require_component("otlp_endpoint", config.otlp_endpoint, "monitoring", start_monitoring != nullptr);
  require_component("metrics_listen", config.metrics_listen, "monitoring", start_monitoring != nullptr);
  require_component("gateway.listen", config.listen, "gateway", start_gateway != nullptr);
  return {.calls = listen_if_set("gateway.listen", config.listen),
          .metrics = listen_if_set("metrics_listen", config.metrics_listen)};
}

void node_impl::start_http(http_sockets sockets) {
  if (const auto& signal = telemetry.spans->export_signal()) server().enable_request_log(signal);
  if (sockets.calls) gateway_address = sockets.calls->bound;
  if (sockets.metrics) metrics_address = sockets.metrics->bound;
  const gateway::options config{options.gateway, tuning_of(options).gateway};
  try {
    // Monitoring is the first extension, so that it is the first to report a drain and the last to stop.
    if (sockets.metrics || !config.otlp_endpoint.empty())
      add_extension(start_monitoring(*this, std::move(sockets.metrics), config));
    if (sockets.calls) add_extension(start_gateway(*this, *std::move(sockets.calls), config));
  } catch (const std::runtime_error& failure) {  // includes errors in the gateway's configuration files
    (void)stop();
    throw start_error({code::unavailable, failure.what()});
  }
  if (gateway_address)
    shared->log->info("node {} is serving HTTP at {}://{}", shared->name,
                      config.certificate.empty() ? "http" : "https", to_string(*gateway_address));
  if (metrics_address)
    shared->log->info("node {} is serving metrics at http://{}/metrics", shared->name,
                      to_string(*metrics_address));
}

void node_impl::create_gossip(net::owned_fd socket, security::keyring keys) {
  membership::gossip_options gossip_settings;
  gossip_settings.role = options.role;
  gossip_settings.protocol = effective_membership_options(options);
  gossip_settings.discovery = options.discovery;
  gossip_settings.version_label = options.version_label;
  gossip_settings.seeds = options.join;
  gossip_settings.keys = std::move(keys);
  gossip_settings.value = policies_->store();
  gossip_settings.keyring_path = options.keyring;
  gossip_settings.allow_plaintext = options.trust.tls == tls_mode::permissive;
  gossip_settings.requires_certificates =
      shared->certificate_principal && options.trust.tls == tls_mode::strict;
  gossip_settings.on_keyring_changed = [this](const security::keyring& new_keys) {
    tls_->update([new_keys](net::tls& tls) { tls.set_keyring(new_keys, runtime::wall_time() / 1s); });
  };
  gossip_ = std::make_shared<membership::gossip_actor>(
      *shared, gossip_settings, std::move(socket),
      membership::gossip_actor::collaborators{
          .on_members_changed = std::bind_front(&node_impl::on_members_changed, this),
          .on_new_epoch = [this](epoch new_epoch) { shared->self.set_epoch(new_epoch); },
          .on_fatal_error =
              [this](const std::string& reason) {
                membership_denied = true;
                request_shutdown(reason);
              },
          .filter_services = [this](membership::member& member) { authorization_->filter_services(member); },
          .on_joined =
              [this] {
                hosted_->on_joined();
                server().set_joining(false);
              }});
}

void node_impl::on_members_changed(const std::vector<membership::member>& members) {
  const auto changed_services = replicas.update(members);
  policies_->on_replicas_changed(changed_services);  // before the router calls a new replica
  replicas.notify(changed_services);
  std::vector<router::node_change> changes;
  for (const auto& member : members) changes.push_back(node_change_of(member));
  router().update_nodes(changes);
}

void node_impl::create_server(net::owned_fd socket) {
  server_ = std::make_unique<server::server_group>(
      *shared, server::options{options.server, tuning_of(options).server}, std::move(socket),
      server::server_group::collaborators{
          .membership =
              {.on_sync_message = [this](auto... parts) { gossip().on_sync_message(std::move(parts)...); },
               .on_sync_closed = [this](server::connection_id link) { gossip().on_sync_closed(link); }},
          .send_local =
              [channel = port](wire::frame response) { channel->post_local_response(std::move(response)); },
          .on_health_changed =
              [this](const std::string& service, const server::service_health& latest) {
                health.set(service, latest, runtime::now());
                hosted_->refresh(service);
              }});
}

void node_impl::start_actors() {
  for (const auto& actor : router().actors())
    actor->attach_to_node(server().actors()[actor->loop_index()]->local_requests(),
                          [this](std::vector<identity> peers) { gossip().report_alive(std::move(peers)); });
  router().start();
  server().start();
  if (!options.join.empty()) server().set_joining(true);
  runtime_->loop().post(
      [this] { policies_->start(std::bind_front(&local_replicas::set_policy_files, hosted_.get())); });
  runtime_->start(gossip_, runtime_->loop());
  server().start_accepting();
  const auto task_queue = runtime_->make_run_queue();
  task_runner_ = std::make_shared<task_runner>(task_queue, port, handler_log_, telemetry);
  runtime_->start_on_pool(task_runner_, *task_queue);
  start_client_interceptors();
  warn_about_tls_mode(options.trust.tls, *shared->log);
  // A node that only watches the cluster without joining it may not know the cluster's name yet.
  const auto cluster_suffix = shared->cluster.empty() ? "" : " of cluster " + shared->cluster;
  shared->log->info("node {}{} is listening on {}", shared->name, cluster_suffix, to_string(shared->address));
}

result<void> node_impl::host(const interface_descriptor& interface, const service_config& base_config,
                             std::function<std::unique_ptr<service>(std::size_t)> factory,
                             detail::overridden_hooks hooks, server::instance_chooser choose_instance) {
  const auto name = base_config.name_for(interface.service);
  const auto config = effective_service_config(options, name, base_config);
  if (!is_valid_name(name, max_service_name_bytes))
    return error{code::invalid_argument, "invalid service name '" + name +
                                             "'; a name must have 1 to 128 characters from " +
                                             std::string(name_characters)};
  if (options.role == node_role::observer)
    return error{code::failed_precondition,
                 "this node cannot host services, because it is an observer (it only makes calls); set its "
                 "'role' option to 'member'"};
  if (const auto status = server::hosting_option_list().check(config); !status)
    return error{code::invalid_argument, name + ": " + status.error().message};
  auto chain = interceptors_of(name, config);
  if (!chain) return chain.error();
  server::service_spec spec{
      name, interface.id, config,
      [factory = std::move(factory), channel = port, log = handler_log_, destinations = telemetry, name,
       interceptors = std::move(*chain)](std::size_t instance) {
        return std::make_unique<coroutine_host>(factory(instance), channel, log, destinations, name,
                                                interceptors);
      }};
  if (auto added = hosted_->add(interface, spec); !added) return added;
  spec.tuning = tuning_of(options).hosting;
  spec.has_start_hook = hooks.on_start;
  spec.choose_instance = std::move(choose_instance);
  if (hooks.on_start || hooks.on_stop) has_hooks_ = true;
  auto started = runtime::block_on_callback<result<void>>(
      [&](auto respond) { server().host(spec, std::move(respond)); });
  if (started)
    hosted_->announce(name);
  else
    hosted_->remove(name);
  return started;
}

void node_impl::set_store_problem(const std::string& service, const std::string& reason, bool is_refused) {
  const auto previous = health.get(service).status.state;
  health.set_store_problem(service, reason, is_refused);
  const auto status = health.get(service).status;
  if (status.state == previous) return;
  shared->log->log(status.state == ready_state::not_ready ? spdlog::level::warn : spdlog::level::info,
                   "service {} is {}", service, status.describe());
  hosted_->refresh(service);
}

void node_impl::confirm_store(const std::string& service) {
  health.confirm_store(service);
  hosted_->refresh(service);
}

void node_impl::mark_ready() {
  authorization_->warn_about_misspelled_rules(hosted_->interfaces());
  gossip().set_mode(membership::mode::ready);
}

membership::gossip_actor::report node_impl::inspect_membership() {
  return runtime::block_on_callback<membership::gossip_actor::report>(
      [this](auto respond) { gossip().inspect(respond); });
}

void node_impl::warn_about_unknown_services() {
  std::set<std::string> configured, provided;
  for (const auto& entry : options.hosting) configured.insert(entry.first);
  for (const auto& entry : options.routing.services) configured.insert(entry.first);
  if (configured.empty() || blocking_call_error()) return;
  for (const auto& member : inspect_membership().members)
    for (const auto& service : member.registration.services) provided.insert(service.name);
  for (const auto& name : configured)
    if (!provided.contains(name))
      shared->log->warn("options are set for the service '{}', which no member of the cluster provides{}",
                        name, did_you_mean(name, {provided.begin(), provided.end()}));
}

bool node_impl::is_on_actor_thread() const {
  return port->is_on_event_loop() || runtime::run_queue::current() != nullptr;
}

std::optional<error> node_impl::hosting_error() const {
  if (auto problem = blocking_call_error()) return problem;
  if (!runtime::actor_system::is_on_pool_thread()) return std::nullopt;
  return error{code::failed_precondition,
               "hosting or publishing a service waits for the worker pool, so an event-based CAF actor or a "
               "job of on_pool cannot do it; do it where the node is set up"};
}

std::optional<error> node_impl::blocking_call_error() const {
  if (!port->is_in_this_process())
    return error{code::failed_precondition,
                 "this node belongs to the parent process, so a forked child cannot use it; create a node "
                 "after fork()"};
  if (stopped()) return error{code::unavailable, "this node has stopped"};
  if (is_on_actor_thread())
    return error{code::failed_precondition,
                 "this function waits for the node's own threads, so it cannot be called from a handler or "
                 "the event loop; call it from another thread"};
  return std::nullopt;
}

std::vector<node_extension*> node_impl::extensions() const {
  std::vector<node_extension*> listed;
  const std::lock_guard lock(extensions_mutex_);
  for (const auto& extension : extensions_) listed.push_back(extension.get());
  return listed;
}

caf::actor_system& node_impl::share_system() {
  if (!runtime_) throw start_error({code::unavailable, "this node has stopped"});
  if (!runtime_->has_threads())
    throw start_error({code::failed_precondition,
                       "node::system() is not available in a simulation, which cannot control the "
                       "application's CAF actors; test them with troupe::testing::cluster"});
  return runtime_->share_system();
}

// --- Interceptors --------------------------------------------------------------------------------------

void node_impl::start_client_interceptors() {
  if (options.interceptors.client.empty() && options.interceptors.client_by_service.empty()) return;
  // The actors run on the event loops, so that calls and their deadlines do not depend on a free pool thread.
  std::vector<std::unique_ptr<router::call_interception>> hooks;
  for (std::size_t i = 0; i < runtime_->loop_count(); ++i) {
    auto& loop = runtime_->loop(i);
    const auto queue = runtime_->make_run_queue(&loop);
    const auto& runner = interceptor_runners_.emplace_back(
        runtime_->spawn<task_runner>(loop, queue, port, handler_log_, telemetry));
    hooks.push_back(std::make_unique<client_interceptors>(options.interceptors, *port, queue, runner->tasks(),
                                                          shared->log));
  }
  port->set_interception(std::move(hooks));
}

result<std::vector<std::shared_ptr<server_interceptor>>> node_impl::interceptors_of(
    const std::string& service, const service_config& config) const {
  const auto& own = config.interceptors;
  if (std::find(own.begin(), own.end(), nullptr) != own.end())
    return error{code::invalid_argument, service + ": service_config::interceptors contains a null pointer"};
  auto combined = is_admin_service(service) ? options.interceptors.admin : options.interceptors.server;
  combined.insert(combined.end(), own.begin(), own.end());
  return combined;
}

// --- Shutdown ------------------------------------------------------------------------------------------

void node_impl::request_shutdown(const std::string& reason) {
  std::unique_lock lock(mutex);
  if (!stop_reason.empty()) return;
  stop_reason = reason;
  const auto callback = on_stop_request;
  lock.unlock();
  // If this node is only a client of the cluster (an observer), `connect` already reports the reason as an
  // error, so log it only at info level.
  shared->log->log(options.role == node_role::observer ? spdlog::level::info : spdlog::level::warn,
                   "shutdown requested: {}", reason);
  if (callback) callback(reason);
}

std::size_t node_impl::stop(stop_mode mode) {
  std::size_t unfinished = 0;
  if (!port->is_in_this_process()) return unfinished;
  // A concurrent caller also blocks until shutdown is complete, because it may be about to destroy the node.
  std::call_once(stop_once_, [&] {
    {
      const std::scoped_lock lock(hosting_mutex, running_mutex);
      stopped_ = true;
    }
    if (mode == stop_mode::graceful) {
      unfinished = drain_and_leave();
    } else {
      server().close_connections();
      stop_extensions(runtime::now());
    }
    stop_actors();
  });
  return unfinished;
}

std::size_t node_impl::drain_and_leave() {
  shared->log->info("node {} is shutting down", shared->name);
  gossip().set_mode(membership::mode::draining);
  const auto stop_deadline = runtime::now() + options.drain_timeout;
  // An endless stream would use up the whole timeout, so reserve some of it for `wind_down_services`.
  const auto drain_time = has_hooks_ ? options.drain_timeout * 3 / 4 : options.drain_timeout;
  const auto deadline = runtime::now() + drain_time;
  for (const auto& extension : extensions_) extension->drain(time_until(deadline));
  const auto unfinished = runtime::block_on_callback<std::size_t>([&](auto on_drained) {
    server().drain("the node is shutting down", deadline - runtime::now(), std::move(on_drained));
  });
  if (unfinished > 0)
    shared->log->warn("{} requests were still in flight after the drain timeout of {}", unfinished,
                      format_duration(drain_time));
  wind_down_services(stop_deadline);
  for (const auto& extension : extensions_) extension->before_leaving();
  runtime::block_until_called([this](auto on_done) { gossip().leave(std::move(on_done)); });
  // The extensions stop last, so that health checks, metrics and trace export work throughout the drain.
  stop_extensions(stop_deadline);
  return unfinished;
}

void node_impl::stop_extensions(time_point deadline) {
  std::for_each(extensions_.rbegin(), extensions_.rend(),
                [&](const auto& extension) { extension->stop(time_until(deadline)); });
}

void node_impl::wind_down_services(time_point deadline) {
  constexpr duration margin = 50ms;  // lets a service log that its hook has timed out
  auto pending = std::make_shared<std::monostate>();
  const std::weak_ptr unfinished = pending;
  server().wind_down(deadline, std::exchange(pending, nullptr));
  (void)runtime::poll_until([&] { return unfinished.expired(); }, time_until(deadline) + margin);
}

void node_impl::stop_actors() {
  // The servers stop before the routers, because the hosted services may still be waiting for outgoing
  // calls.
  server().stop();
  auto runners = std::exchange(interceptor_runners_, {});
  runners.insert(runners.begin(), task_runner_);
  for (const auto& runner : runners) {
    if (!runner) continue;
    runner->request_exit();
    runner->wait_for_exit();
  }
  runtime::block_until_called([this](auto on_done) {
    runtime_->loop().post([this, on_done] {
      policies_->stop();
      if (certificate_watch_) certificate_watch_->stop();
      on_done();
    });
  });
  gossip().stop();
  router().stop();
  server_ = nullptr;
  gossip_ = nullptr;
  router_ = nullptr;
  task_runner_ = nullptr;
  runners.clear();
  if (runtime_->is_shared())
    runtime_->stop_shared();
  else
    runtime_.reset();
}

node_impl::~node_impl() {
  (void)stop();
  if (!runtime_) return;
  if (const auto alive = runtime::actor_runtime::destroy_shared(std::move(runtime_)); alive > 0)
    shared->log->warn(
        "the CAF actor system stays in memory because {} of its actors are still alive; stop detached, "
        "blocking and scoped actors before destroying the node",
        alive);
}

}  // namespace troupe
