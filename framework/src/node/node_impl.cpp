#include "node/node_impl.hpp"

#include <algorithm>
#include <array>
#include <random>
#include <utility>

#include <unistd.h>

#include <troupe/detail/api/exception_message.hpp>
#include <troupe/membership/swim/member.hpp>

#include "admin/admin_service.hpp"
#include "api/coroutine_host.hpp"
#include "base/name_validation.hpp"
#include "net/os_interface.hpp"
#include "net/process.hpp"
#include "node/ask_actor.hpp"
#include "node/keyring_loader.hpp"
#include "router/node_change.hpp"
#include "runtime/clock.hpp"
#include "telemetry/logging/stderr_sink.hpp"

namespace troupe {

namespace {

constexpr const char* default_cluster = "troupe";

std::string random_name() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  std::random_device entropy;
  const auto tail = (std::uint64_t{entropy()} << 32) | entropy();
  auto name = std::string(host.data()).substr(0, 40);
  std::erase_if(name, [](char one) { return !is_name_character(one); });
  name.erase(0, name.find_first_not_of(".-"));
  name += (name.empty() ? "" : "-") + std::to_string(::getpid()) + "-" + to_hex(tail).substr(0, 6);
  return name;
}

node_id id_of(const node_options& options, const std::optional<security::credentials>& own) {
  if (options.role == membership::role::member) return node_id_of(options.cluster, options.name);
  // It may not know yet which cluster it looks at; its certificate does.
  return own ? wire::observer_id_of(own->who.cluster, options.name, &own->who)
             : wire::observer_id_of(options.cluster, options.name);
}

/// Translates a gossip member into the router's view of a node. Neither module depends on the other.
router::node_change node_change_of(const membership::member& who) {
  router::node_view view;
  view.self = who.id;
  view.name = who.name;
  view.address = to_string(who.address);
  view.zone = who.registration.zone;
  // Only what is certain excludes a node: a wrong suspicion must be cheap.
  const auto gone = who.state == membership::state::dead || who.state == membership::state::left;
  view.status = gone                                     ? router::node_status::gone
                : who.mode == membership::mode::draining ? router::node_status::draining
                                                         : router::node_status::serving;
  view.suspected = who.state == membership::state::suspect;
  view.degraded = who.degraded || who.worker_lag > 0;
  for (const auto& service : who.registration.services)
    view.services.push_back({service.name, service.weight, service.methods});
  return {std::move(view), who.address};
}

std::shared_ptr<spdlog::logger> make_log(const node_options& options) {
  auto log = std::make_shared<spdlog::logger>(
      options.name, options.log.sink ? options.log.sink : std::make_shared<stderr_sink>(options.log.format));
  log->set_level(spdlog::level::from_str(options.log.level));
  return log;
}

std::shared_ptr<spdlog::logger> also_to(spdlog::sink_ptr another, spdlog::logger& log) {
  auto both = log.clone(log.name());
  both->sinks().push_back(std::move(another));
  return both;
}

endpoint advertised_address(const node_options& options, const endpoint& bound) {
  if (options.advertise.empty()) return bound;
  auto address = parse_endpoint(options.advertise).value();
  if (address.port == 0) address.port = bound.port;
  return address;
}

/// None where no HTTP is wanted. Throws start_error.
std::vector<gateway::listening_port> listen_for_http(const gateway::options& wanted) {
  std::vector<gateway::listening_port> ports;
  const auto require_gateway = [](const std::string& option) {
    if (gateway::start_gateway != nullptr) return;
    throw start_error({code::unimplemented, "the option " + option +
                                                " needs the gateway, but this program was built without it; "
                                                "link it with troupe::gateway (pkg-config: troupe-gateway)"});
  };
  if (!wanted.otlp_endpoint.empty()) require_gateway("otlp_endpoint");
  const auto open = [&](const char* option, const std::string& where, gateway::route_set what) {
    if (where.empty()) return;
    require_gateway(option);
    auto made = net::listen_by_tcp(parse_endpoint(where).value());
    if (!made) throw start_error({made.error().code, std::string(option) + ": " + made.error().message});
    ports.push_back({std::move(*made), what});
  };
  open("gateway.listen", wanted.listen, gateway::route_set::calls);
  open("gateway.rpc_listen", wanted.rpc_listen, gateway::route_set::rpc);
  open("metrics_listen", wanted.metrics_listen, gateway::route_set::monitoring);
  return ports;
}

}  // namespace

node_impl::node_impl(node_options wanted) : managed_node(std::move(wanted)), started_(runtime::now()) {
  if (const auto sound = options.validate(); !sound) throw start_error(sound.error());
  net::occupy_standard_streams();
  auto keys = load_keys(options);
  if (!keys) throw start_error(keys.error());
  if (const auto may = may_listen(options, *keys); !may) throw start_error(may.error());
  auto own = load_certificate(options, *keys);
  if (!own) throw start_error(own.error());
  if (options.name.empty()) options.name = random_name();
  // Who only looks on learns the cluster's name from whom it asks.
  if (options.cluster.empty() && options.role == membership::role::member) options.cluster = default_cluster;
  const auto log = make_log(options);
  const auto certified = *own ? std::optional((*own)->who) : std::nullopt;
  authorization_ = std::make_unique<node_authorization>(options.trust, certified, log);
  auto sockets = net::os_interface::here().listen(parse_endpoint(options.listen).value());
  if (!sockets) throw start_error(sockets.error());
  auto ports = listen_for_http(options.gateway);
  tls_ = std::make_unique<net::tls>(*keys, *own, options.trust.tls);
  engine_ = std::make_unique<runtime::actor_runtime>(options.pool_threads, blocking_pool_options());
  shared = std::make_unique<runtime::node_context>(runtime::node_context{
      .engine = *engine_,
      .log = log,
      .cluster = options.cluster,
      .name = options.name,
      .zone = options.zone,
      .self = identity{id_of(options, *own), epoch{runtime::wall_micros()}},
      .address = advertised_address(options, sockets->bound),
      .links = options.connections,
      .connector = net::connector(engine_->loop(), options.connections,
                                  [tls = tls_.get()](int fd, net::side which, const endpoint& peer) {
                                    return tls->connect(fd, which, peer);
                                  }),
      .keep_alive = options.keepalive,
      .features = options.features,
      .is_private = (!keys->empty() || *own) && options.trust.tls != net::tls_mode::permissive,
      .certified = certified,
  });
  handlers_log_ = also_to(lines_of_calls, *shared->log);
  port = std::make_shared<router::channel_impl>();
  spawn_actors(std::move(*sockets), std::move(*keys));
  runtime::actor_runtime::let_go();
  install_interceptors();
  if (options.role == membership::role::member)
    if (const auto hosted = host(admin::AdminService::descriptor(), {.runs_on = placement::event_loop},
                                 [this] { return std::make_unique<admin_service>(*this); });
        !hosted) {
      (void)stop();
      throw start_error(hosted.error());
    }
  if (*own)
    certificate_ = std::make_unique<certificate_watch>(engine_->loop(), *tls_, *shared->log,
                                                       certificate_files_of(options.trust), **own);
  if (!ports.empty() || !options.gateway.otlp_endpoint.empty()) open_gateway(std::move(ports));
}

os::thread_pool::options node_impl::blocking_pool_options() {
  return {.threads_max = options.server.max_blocking_threads,
          .queue_max = options.server.max_blocking_queue_size,
          .log_error = [this](const std::string& message) { shared->log->error(message); }};
}

void node_impl::open_gateway(std::vector<gateway::listening_port> at) {
  if (!options.gateway.otlp_endpoint.empty()) server().remember();
  try {
    gateway_ = gateway::start_gateway(*this, std::move(at));
  } catch (const std::runtime_error& problem) {  // of a file that it was given, too
    (void)stop();
    throw start_error({code::unavailable, problem.what()});
  }
  if (const auto* const where = gateway_address(gateway::route_set::calls))
    shared->log->info("node {} answers HTTP at {}://{}", shared->name,
                      options.gateway.certificate.empty() ? "http" : "https", to_string(*where));
  if (const auto* const where = gateway_address(gateway::route_set::rpc))
    shared->log->info("node {} answers Cap'n Proto RPC at {}", shared->name, to_string(*where));
  if (const auto* const where = gateway_address(gateway::route_set::monitoring))
    shared->log->info("node {} tells its metrics at http://{}/metrics", shared->name, to_string(*where));
}

void node_impl::install_interceptors() {
  if (options.interceptors.empty()) return;
  port->ask_first([all = options.interceptors](router::outgoing_call& call) -> result<void> {
    intercepted_call seen(call);
    try {
      for (const auto& each : all)
        if (auto may = each->before_call(seen); !may) return may;
    } catch (...) {
      return error{code::internal, "an interceptor's before_call " + threw()};
    }
    return {};
  });
  router().tell_after([all = options.interceptors](router::outgoing_call& call) {
    const intercepted_call seen(call);
    const auto took = runtime::now() - call.started;
    for (const auto& each : all) each->after_call(seen, call.problem().get(), took);
  });
}

void node_impl::spawn_actors(net::listening_sockets sockets, security::keyring keys) {
  auto& system = engine_->system();
  auto* loop = engine_->loop_unit();
  router_ = runtime::spawn_pinned<router::router_actor>(system, loop, *shared, options.routing, port);
  membership::gossip_options gossip_settings;
  gossip_settings.role = options.role;
  gossip_settings.core = effective_membership_options(options);
  gossip_settings.periods = options.discovery;
  gossip_settings.seeds = options.join;
  gossip_settings.keys = std::move(keys);
  gossip_settings.keyring = options.keyring;
  gossip_settings.plainly_too = options.trust.tls == net::tls_mode::permissive;
  gossip_settings.ring_changed = [this](const security::keyring& now) { tls_->use(now); };
  gossip_ = runtime::spawn_pinned<membership::gossip_actor>(
      system, loop, *shared, gossip_settings, std::move(sockets.udp),
      membership::gossip_actor::collaborators{
          .members_changed =
              [this](const std::vector<membership::member>& members) {
                std::vector<router::node_change> changes;
                for (const auto& who : members) changes.push_back(node_change_of(who));
                router().nodes_changed(std::move(changes));
              },
          .renewed = [this](epoch own) { shared->self.renew(own); },
          .barred =
              [this](const std::string& why) {
                barred = true;
                ask_to_stop(why);
              },
          .filter_services =
              [this](membership::member& member) { authorization_->filter_services(member); }});
  server_ = runtime::spawn_pinned<server::server_actor>(
      system, loop, *shared, options.server, std::move(sockets.tcp),
      server::server_actor::collaborators{
          .membership = {.exchange =
                             [this](server::link_number link, const std::optional<principal>& shown,
                                    std::vector<std::byte> message,
                                    server::ingress::collaborators::sync_answer answer) {
                               gossip().exchange(link, shown, std::move(message), std::move(answer));
                             },
                         .exchange_cut = [this](server::link_number link) { gossip().exchange_cut(link); }},
          .local_answer = [door = port](wire::frame answer) { door->local_answer(std::move(answer)); },
          .on_stuck_changed = [this](const std::string& service,
                                     bool stuck) { gossip().set_stuck(service, stuck); }});
  router().serve_locally(server().local_requests());
  router().report_life([this](std::vector<identity> heard) { gossip().heard_from(std::move(heard)); });
  if (options.trust.tls == net::tls_mode::permissive)
    shared->log->warn(
        "this node is insecure while the option tls is permissive: whoever reaches it is let in");
  else if (options.trust.tls == net::tls_mode::keys)
    shared->log->warn(
        "who shows the cluster's key alone is let in, and may call everything, while the option tls is keys");
  // Whoever only connects learns the cluster's name from it.
  const auto of = shared->cluster.empty() ? "" : " of cluster " + shared->cluster;
  shared->log->info("node {}{} listens on {}", shared->name, of, to_string(shared->address));
}

result<void> node_impl::host(const interface_descriptor& interface, const service_config& wanted,
                             std::function<std::unique_ptr<service>()> make) {
  const auto name = wanted.name_for(interface.service);
  const auto how = effective_service_config(options, name, wanted);
  if (!is_name(name, service_name_bytes_max))
    return error{code::invalid_argument, "a service cannot be hosted as '" + name +
                                             "': a name is 1 to 128 characters of " +
                                             std::string(name_characters)};
  if (options.role == membership::role::observer)
    return error{code::failed_precondition, "an observer hosts no services: start the node as a member"};
  if (const auto sound = service_config::list().check(how); !sound)
    return error{code::invalid_argument, name + ": " + sound.error().message};
  if (auto room = has_room_for({name, interface.id, how.weight, interface.implemented()}); !room) return room;
  auto authorizer = authorization_->authorizer_for(name, interface);
  if (!authorizer) return authorizer.error();
  server::service_spec spec{
      name, interface.id, how,
      [make = std::move(make), door = port, log = handlers_log_, name, interceptors = options.interceptors] {
        return std::make_unique<coroutine_host>(make(), door, log, name, interceptors);
      },
      std::move(*authorizer)};
  auto started =
      ask_actor<result<void>>([&](auto ready) { server().host(std::move(spec), std::move(ready)); });
  if (!started) return started;
  {
    const std::lock_guard lock(services_mutex_);
    services_.emplace(name, std::make_pair(&interface, how.weight));
  }
  publish();
  return {};
}

std::vector<membership::service_entry> node_impl::offered() const {
  std::vector<membership::service_entry> all;
  const std::lock_guard lock(services_mutex_);
  for (const auto& [name, hosted] : services_)
    all.push_back({name, hosted.first->id, hosted.second, hosted.first->implemented()});
  return all;
}

/// Whether the members can be told of one more service.
result<void> node_impl::has_room_for(membership::service_entry another) const {
  membership::registration document{1, options.zone, offered()};
  document.services.push_back(std::move(another));
  const auto most = effective_membership_options(options).max_registration_bytes;
  const auto taken = membership::size_bound(document);
  if (taken <= most && document.services.size() <= membership::max_services) return {};
  return error{code::resource_exhausted, "a node cannot host so many services: the names of " +
                                             std::to_string(document.services.size()) + " take " +
                                             std::to_string(taken) + " bytes in gossip, of " +
                                             std::to_string(most) +
                                             " (membership.max_registration_bytes) and of " +
                                             std::to_string(membership::max_services) + " names"};
}

void node_impl::count(event_counts& into) const {
  if (certificate_)
    into.emplace_back("certificate_seconds_left", std::max<std::int64_t>(certificate_->seconds_left(), 0));
}

void node_impl::publish() { gossip().publish(offered()); }

const interface_descriptor* node_impl::interface_of(std::string_view service) const {
  const std::lock_guard lock(services_mutex_);
  const auto found = services_.find(service);
  return found == services_.end() ? nullptr : found->second.first;
}

void node_impl::ready() {
  std::map<std::string, const interface_descriptor*> hosted;
  {
    const std::lock_guard lock(services_mutex_);
    for (const auto& [name, service] : services_) hosted.emplace(name, service.first);
  }
  authorization_->warn_about_misspelled_rules(hosted);
  gossip().set_mode(membership::mode::ready);
}

void node_impl::ask_to_stop(const std::string& why) {
  std::function<void(const std::string&)> told;
  {
    const std::lock_guard lock(mutex);
    if (!stop_reason.empty()) return;
    stop_reason = why;
    told = stop_asked;
  }
  // Whoever only looks on is told by the call that connects it.
  shared->log->log(options.role == membership::role::observer ? spdlog::level::info : spdlog::level::warn,
                   "this node should stop: {}", why);
  if (told) told(why);
}

std::size_t node_impl::stop(ends how) {
  std::size_t left = 0;
  if (!port->is_in_this_process()) return left;
  // Whoever comes second waits for the end, too: it may be about to destroy the node.
  std::call_once(stopping_, [&] {
    stopped_ = true;
    if (how == ends::gracefully)
      left = take_leave();
    else
      server().hang_up();
    if (how == ends::abruptly && gateway_) gateway_->stop(0s);
    end_all();
  });
  return left;
}

std::size_t node_impl::take_leave() {
  shared->log->info("node {} stops", shared->name);
  gossip().set_mode(membership::mode::draining);
  const auto limit = runtime::now() + options.drain_timeout;
  if (gateway_) gateway_->drain(options.drain_timeout);
  const auto hand_over_limit = std::max(limit - runtime::now(), duration::zero()) / 2;
  if (!actors.hand_over(hand_over_limit))
    shared->log->warn("virtual actors are still here after {}: their handlers, or their store, take long",
                      format_duration(hand_over_limit));
  const auto left = ask_actor<std::size_t>(
      [&](auto idle) { server().drain("it is stopping", limit - runtime::now(), std::move(idle)); });
  if (left > 0)
    shared->log->warn("{} requests were still under way after {}", left,
                      format_duration(options.drain_timeout));
  actors.linger();
  wait_for_actor([this](auto ended) { gossip().leave(std::move(ended)); });
  // Last, so that probes, metrics and trace export work throughout the drain.
  if (gateway_) gateway_->stop(std::max<duration>(limit - runtime::now(), 0s));
  return left;
}

void node_impl::end_all() {
  // Services first: what they still wait for comes back through the router, which must be there.
  wait_for_actor([this](auto ended) { server().stop(std::move(ended)); });
  wait_for_actor([this](auto ended) { gossip().stop(std::move(ended)); });
  wait_for_actor([this](auto ended) { router().stop(std::move(ended)); });
  if (certificate_) wait_for_actor([this](auto ended) { certificate_->stop(std::move(ended)); });
  engine_->wait_for_end({server_, gossip_, router_});
  server_ = gossip_ = router_ = nullptr;
  engine_.reset();
}

node_impl::~node_impl() { (void)stop(); }

}  // namespace troupe
