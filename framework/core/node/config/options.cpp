#include "node/config/options.hpp"

#include <algorithm>
#include <array>

#include <troupe/endpoint.hpp>

#include "base/key_value_list.hpp"
#include "base/name_validation.hpp"
#include "base/url.hpp"
#include "membership/gossip_options.hpp"
#include "membership/swim/message.hpp"
#include "net/security/key.hpp"
#include "node/config/registry.hpp"

namespace troupe {

namespace {

constexpr std::array log_levels = {option_choice{"trace"}, option_choice{"debug"}, option_choice{"info"},
                                   option_choice{"warn"},  option_choice{"error"}, option_choice{"off"}};
constexpr std::array log_formats = {option_choice{"text", log_format::text},
                                    option_choice{"json", log_format::json}};
constexpr std::array profiles = {
    option_choice{"automatic", membership_profile::automatic},
    option_choice{"local", membership_profile::local},
    option_choice{"lan", membership_profile::lan},
};
constexpr std::array roles = {option_choice{"member", node_role::member},
                              option_choice{"observer", node_role::observer}};

constexpr std::array tls_modes = {option_choice{"strict", tls_mode::strict},
                                  option_choice{"keys", tls_mode::keys},
                                  option_choice{"permissive", tls_mode::permissive}};

constexpr std::array node_option_table = {
    option_of<&node_options::join>("join", any_value(),
                                   "The seed addresses: HOST:PORT of one or more existing members of the "
                                   "cluster. If empty, this node starts a new cluster."),
    option_of<&node_options::name>("name", between(0, max_node_name_bytes),
                                   "The name of this node, which must be unique in the cluster. If empty, it "
                                   "is taken from the certificate, or, without a certificate, generated from "
                                   "the host name, the process ID and a random suffix."),
    option_of<&node_options::cluster>(
        "cluster", between(0, max_cluster_name_bytes),
        "The name of the cluster. Nodes reject peers from other clusters. If empty, a member uses the "
        "cluster name in its certificate, or 'troupe' if it has no certificate. A client-only node (role "
        "'observer') adopts the name of the cluster that it connects to."),
    option_of<&node_options::listen>(
        "listen", any_value(),
        "The ADDRESS:PORT on which this node listens, for both TCP and UDP. Port 0 selects a free port."),
    option_of<&node_options::advertise>(
        "advertise", any_value(),
        "The ADDRESS:PORT that other nodes use to reach this node. Set it if the node listens on 0.0.0.0 or "
        "is reached through NAT. If empty, the 'listen' address is used."),
    option_of<&node_options::zone>("zone", between(0, max_zone_bytes),
                                   "The locality of this node, such as its availability zone. Load balancing "
                                   "uses it to prefer replicas in the same zone."),
    option_of<&node_options::version_label>(
        "version_label", between(0, max_version_bytes),
        "The version label of the application that this node runs, such as 'v2'. A canary release sends a "
        "percentage of the calls to the replicas that have a given label."),
    option_of<&node_options::traffic_policy>(
        "traffic_policy", any_value(),
        "A file with traffic policies, which the node reloads when it changes. Callers also get the policies "
        "of the services that this node hosts. A policy that an operator applies overrides the file."),
    option_of<&node_options::state_directory>(
        "state_directory", any_value(),
        "A directory of this node's own, in which it saves the traffic policies that operators apply. If no "
        "node has one, those are lost when all nodes stop."),
    option_of<&node_options::keyring>(
        "keyring", any_value(),
        "The file that holds the cluster keys, which encrypt connections and gossip. The node rewrites the "
        "file when keys are rotated. Manage it with 'troupe keyring'."),
    option_of<&node_options::cluster_key>(
        "cluster_key", any_value(),
        "The cluster key, used if there is no keyring file yet. Prefer the environment variable "
        "TROUPE_CLUSTER_KEY, because other users can see a command line."),
    option_of<&node_options::trust, &trust_options::insecure>(
        "insecure", any_value(),
        "Allow a node without a cluster key to listen on a non-loopback address. Its traffic is then neither "
        "encrypted nor authenticated."),
    option_of<&node_options::trust, &trust_options::certificate>(
        "certificate", any_value(),
        "The PEM file with this node's certificate for mutual TLS. It may also contain the private key and "
        "the trusted CA certificates. It is reloaded when it changes. Create it with 'troupe certs'."),
    option_of<&node_options::trust, &trust_options::certificate_key>(
        "certificate_key", any_value(),
        "The PEM file with the certificate's private key, such as tls.key. If empty, the key is read from "
        "the certificate file."),
    option_of<&node_options::trust, &trust_options::certificate_authority>(
        "certificate_authority", any_value(),
        "The PEM file with the trusted CA certificates, such as ca.crt. If empty, the self-signed "
        "certificates in the certificate file are trusted."),
    option_of<&node_options::trust, &trust_options::tls>(
        "tls", one_of(tls_modes),
        "How peers must authenticate. 'strict' requires a certificate if this node has one, and the cluster "
        "key otherwise. 'keys' also accepts the cluster key alone. 'permissive' also accepts peers without "
        "TLS. Use 'keys' or 'permissive' only while rolling out certificates or the first key to a running "
        "cluster."),
    option_of<&node_options::trust, &trust_options::allow>(
        "allow", any_value(),
        "Authorization rules that restrict who may call this node's methods, as in 'shop.Payment.*: "
        "node:cart-* role:clerk'. A caller must be listed in every matching rule, and in the method's "
        "$Troupe.allow annotation. Rules from a file and from the command line are combined."),
    option_of<&node_options::trust, &trust_options::allow_override>(
        "allow_override", any_value(),
        "Rules in the form of 'allow' that replace the $Troupe.allow annotations of the methods that they "
        "match. They can widen access, so the node logs each replaced annotation when it starts."),
    option_of<&node_options::trust, &trust_options::roles>(
        "roles", any_value(),
        "The members of each role that an 'allow' rule refers to as role:NAME, as in 'clerk: client:ann "
        "client:bob'."),
    option_of<&node_options::trust, &trust_options::impersonate>(
        "impersonate", any_value(),
        "Which nodes may call this node on behalf of which principals, as in 'node:gateway-*: client:*' or "
        "'node:front-*: user:*'. Requires a certificate."),
    option_of<&node_options::trust, &trust_options::served_by>(
        "served_by", any_value(),
        "Which nodes may serve a service, as in 'shop.Payment: node:payment-*'. This node sends no calls for "
        "the service to any other node. Requires a certificate."),
    option_of<&node_options::gateway, &gateway_options::metrics_listen>(
        "metrics_listen", any_value(),
        "The ADDRESS:PORT of an unauthenticated HTTP listener that serves /metrics (Prometheus), /live and "
        "/ready. If empty, these paths are served only by the gateway, if it is enabled."),
    option_of<&node_options::gateway, &gateway_options::otlp_endpoint>(
        "otlp_endpoint", any_value(),
        "The URL of an OpenTelemetry collector to which spans are exported over OTLP/HTTP, such as "
        "http://HOST:4318. HTTPS is supported. If empty, spans are not exported."),
    option_of<&node_options::role>(
        "role", one_of(roles),
        "Whether this node is a cluster member or an observer. An observer can call services, but hosts none "
        "and takes no part in failure detection. Use it for short-lived clients."),
    option_of<&node_options::inherited_metadata>(
        "inherited_metadata", any_value(),
        "The metadata keys that a handler's outgoing calls inherit from its request, such as a tenant. "
        "Metadata that is set on the stub or on the call takes precedence."),
    option_of<&node_options::event_loops>(
        "event_loops", between(0, 64),
        "The number of threads for network I/O, TLS, routing and admission control. 0 means one for each "
        "usable core. If unset, the environment variable TROUPE_EVENT_LOOPS applies, or else 1."),
    option_of<&node_options::pool_threads>(
        "pool_threads", between(0, 256),
        "The number of threads shared by the services whose hosting.runs_on is 'pool', and the number of "
        "on_pool jobs that run at once. 0 means one for each "
        "usable core, but at least 2. The CPU affinity and the cgroup's CPU limit determine the usable "
        "cores."),
    option_of<&node_options::max_memory_bytes>(
        "max_memory_bytes", between(0, 1024.0 * (1 << 30)).with_unit("bytes"),
        "The memory budget that messages, streams, the gateway's connections and virtual actors share. Near "
        "it, the node applies backpressure, rejects requests and deactivates idle actors. 0 means 75% of the "
        "container's or the machine's memory."),
    option_of<&node_options::drain_timeout>(
        "drain_timeout", between(0s, 24h),
        "The graceful shutdown timeout. Under troupe::run, the process exits within this time or 2 s, "
        "whichever is longer. The last second is reserved for leaving the cluster."),
    option_of<&node_options::log, &log_options::level>(
        "log_level", one_of(log_levels), "The minimum severity of the messages that are logged."),
    option_of<&node_options::log, &log_options::format>(
        "log_format", one_of(log_formats),
        "The log format: human-readable text, or one JSON object per line for log collectors."),
    option_of<&node_options::allow_faults>(
        "allow_faults", any_value(),
        "Allow 'troupe fault' to inject latency and errors into this node. Enable it only for testing."),
    option_of<&node_options::profile>(
        "profile", one_of(profiles),
        "The preset for membership timing: 'local' for a cluster on one machine, or 'lan' for a network. "
        "'automatic' selects 'local' if this node has a loopback address, and 'lan' otherwise."),
    option_of<&node_options::routing, &routing_options::policy>(
        "policy", one_of(balancing::policy_names),
        "The default load-balancing policy, used for services that have no policy of their own."),
};

// Checks at compile time that no member of `node_options` was left out of the table above by mistake.
// - Ten members have no entry: `membership`, `discovery`, `server`, `connections`, `keepalive`, `tracing`
//   and `hosting` have their own tables, and `interceptors`, `configure_caf` and `tuning` are only for code.
// - Three members have several entries, which adds eleven: `trust` has ten, `gateway` two and `log` two.
constexpr std::size_t members_without_option = 10, additional_entries = 11;
static_assert(covers_all_members<node_options>(node_option_table,
                                               members_without_option - additional_entries));

constexpr std::array connection_option_table = {
    option_of<&connection_options::max_message_size>("max_message_size",
                                                     between(1 << 10, 4.0 * (1 << 30)).with_unit("bytes"),
                                                     "The maximum size of a message."),
    option_of<&connection_options::unix_sockets>(
        "unix_sockets", any_value(),
        "Whether nodes on the same machine connect through Unix sockets, which are faster than TCP."),
};
static_assert(covers_all_members<connection_options>(connection_option_table));

constexpr std::array keepalive_option_table = {
    option_of<&keepalive_options::timeout>(
        "timeout", between(10ms, 1min),
        "How long to wait for a response to a ping before the peer is considered unresponsive. A ping is "
        "sent within 5/8 of this time without incoming data, or later to an idle replica of a large service. "
        "Raising it tolerates longer pauses, but delays failover."),
};
static_assert(covers_all_members<keepalive_options>(keepalive_option_table));

constexpr std::array tracing_option_table = {
    option_of<&tracing_options::sample_ratio>(
        "sample_ratio", between(0, 1),
        "The share of the traces started by this node that are sampled. Other nodes follow its decision."),
    option_of<&tracing_options::service_name>(
        "service_name", any_value(),
        "The service.name of exported spans. If empty, it is taken from tracing.resource_attributes, or else "
        "it is the node's name without its numeric suffix."),
    option_of<&tracing_options::resource_attributes>("resource_attributes", any_value(),
                                                     "Attributes that describe this node in exported spans, "
                                                     "as KEY=VALUE,KEY=VALUE with percent-encoding."),
    option_of<&tracing_options::otlp_headers>(
        "otlp_headers", any_value(),
        "HTTP headers for the collector, such as an API key, as NAME=VALUE,NAME=VALUE with percent-encoding. "
        "Prefer the environment variable OTEL_EXPORTER_OTLP_HEADERS, because other users can see a command "
        "line."),
    option_of<&tracing_options::otlp_timeout>("otlp_timeout", between(1ms, 1h),
                                              "The time limit for one request to the collector."),
    option_of<&tracing_options::otlp_certificate_authority>(
        "otlp_certificate_authority", any_value(),
        "The PEM file with the root certificates for an HTTPS collector. If empty, the system's root "
        "certificates are trusted."),
};
static_assert(covers_all_members<tracing_options>(tracing_option_table));

error invalid_option(std::string_view name, const std::string& value, std::string_view requirement) {
  return option_error(name, "'" + value + "'", requirement);
}

result<void> validate_names(const node_options& options) {
  const auto requirement = "made up of the characters " + std::string(name_characters);
  if (!options.name.empty() && !is_valid_name(options.name, max_node_name_bytes))
    return invalid_option("name", options.name, requirement);
  if (!options.cluster.empty() && !is_valid_name(options.cluster, max_cluster_name_bytes))
    return invalid_option("cluster", options.cluster, requirement);
  if (!options.version_label.empty() && !is_valid_name(options.version_label, max_version_bytes))
    return invalid_option("version_label", options.version_label, requirement);
  if (!is_valid_zone(options.zone))
    return invalid_option("zone", options.zone, "made up of the characters A-Z a-z 0-9 . _ - and /");
  return {};
}

result<void> validate_addresses(const node_options& options) {
  const auto listen_address = parse_endpoint(options.listen);
  if (!listen_address)
    return invalid_option("listen", options.listen,
                          "ADDRESS:PORT with a numeric address, such as 127.0.0.1:7000");
  if (!options.advertise.empty()) {
    const auto advertised = parse_endpoint(options.advertise);
    if (!advertised || advertised->is_unspecified())
      return invalid_option("advertise", options.advertise,
                            "an ADDRESS:PORT that other nodes can connect to");
  } else if (listen_address->is_unspecified()) {
    return error{code::invalid_argument,
                 "the node listens on the wildcard address " + options.listen +
                     "; set the 'advertise' option to the address that other nodes should connect to"};
  }
  if (!options.gateway.metrics_listen.empty() && !parse_endpoint(options.gateway.metrics_listen))
    return invalid_option("metrics_listen", options.gateway.metrics_listen,
                          "ADDRESS:PORT, such as 127.0.0.1:9100");
  if (options.gateway.otlp_endpoint.find('@') != std::string::npos)
    return error{code::invalid_argument,
                 "option otlp_endpoint has a user name or password in its URL, which is not supported; pass "
                 "credentials in the option tracing.otlp_headers"};
  if (const auto& url = options.gateway.otlp_endpoint; !url.empty() && !parse_http_url(url))
    return invalid_option("otlp_endpoint", url, "the URL of a collector, such as http://127.0.0.1:4318");
  for (const auto& seed : options.join)
    if (const auto parts = split_host_port(seed); !parts) return parts.error();
  return {};
}

result<void> validate_hosting(const node_options& options) {
  for (const auto& [service, settings] : options.hosting)
    for (const auto& setting : settings) {
      const auto* spec = server::hosting_option_list().find(setting.name);
      service_config scratch;
      if (spec == nullptr)
        return {code::invalid_argument, "service " + service + ": unknown option '" + setting.name + "'"};
      if (const auto status = spec->set(&scratch, setting.value, setting.name); !status)
        return {code::invalid_argument, "service " + service + ": " + status.error().message};
    }
  return {};
}

bool is_on_loopback(const node_options& options) {
  const auto address = parse_endpoint(options.advertise.empty() ? options.listen : options.advertise);
  return address && address->is_loopback();
}

}  // namespace

option_list<node_options> node_option_list() { return {"node", node_option_table}; }
option_list<connection_options> connection_option_list() { return {"connections", connection_option_table}; }
option_list<keepalive_options> keepalive_option_list() { return {"keepalive", keepalive_option_table}; }
option_list<tracing_options> tracing_option_list() { return {"tracing", tracing_option_table}; }

result<void> validate_tracing_options(const tracing_options& options) {
  if (const auto attributes = parse_key_value_list(options.resource_attributes); !attributes)
    return {code::invalid_argument,
            "option tracing.resource_attributes is invalid: " + attributes.error().message};
  if (const auto headers = parse_header_list(options.otlp_headers); !headers)
    return {code::invalid_argument, "option tracing.otlp_headers is invalid: " + headers.error().message};
  return tracing_option_list().check(options);
}

result<void> interceptor_options::validate() const {
  const auto has_null = [](const auto& list) { return std::ranges::count(list, nullptr) > 0; };
  const auto invalid = [](const std::string& list) {
    return error{code::invalid_argument, "node_options::interceptors." + list + " contains a null pointer"};
  };
  if (has_null(server)) return invalid("server");
  if (has_null(admin)) return invalid("admin");
  if (has_null(client)) return invalid("client");
  for (const auto& [service, list] : client_by_service)
    if (has_null(list)) return invalid("client_by_service[\"" + service + "\"]");
  return {};
}

result<void> node_options::validate() const {
  for (const auto& spec : node_option_table) {
    if (spec.name != "cluster_key" && security::key::parse(spec.format_value(this)))
      return {code::invalid_argument,
              "option " + std::string(spec.name) +
                  " must not contain a cluster key, which is secret; pass the key in the option cluster_key, "
                  "or the path of its file in the 'keyring' option"};
    if (auto status = spec.check(this, spec.name); !status) return status;
  }
  if (auto status = validate_names(*this); !status) return status;
  if (auto status = validate_addresses(*this); !status) return status;
  if (auto status = validate_hosting(*this); !status) return status;
  if (auto status = interceptors.validate(); !status) return status;
  if (membership)
    if (auto status = membership::membership_option_list().check(*membership); !status) return status;
  if (auto status = membership::discovery_option_list().check(discovery); !status) return status;
  if (auto status = server::server_option_list().check(server); !status) return status;
  if (auto status = connection_option_list().check(connections); !status) return status;
  if (auto status = keepalive_option_list().check(keepalive); !status) return status;
  if (auto status = validate_tracing_options(tracing); !status) return status;
  if (gateway_component_options != nullptr)
    if (auto status = gateway_component_options().validate(*this); !status) return status;
  return router::options{routing, tuning_of(*this).routing}.validate();
}

const detail::node_tuning& tuning_of(const node_options& options) {
  static const detail::node_tuning defaults;
  return options.tuning ? *options.tuning : defaults;
}

detail::node_tuning& tune(node_options& options) {
  const auto copy = std::make_shared<detail::node_tuning>(tuning_of(options));
  options.tuning = copy;
  return *copy;
}

membership::options effective_membership_options(const node_options& options) {
  const auto is_local = options.profile == membership_profile::local ||
                        (options.profile == membership_profile::automatic && is_on_loopback(options));
  const auto preset = is_local ? membership::options::local() : membership::options{};
  if (!options.membership) return preset;
  membership::options effective{*options.membership, preset};
  // The timeout of a probe keeps its share of the probe interval.
  const double scale = to_seconds(effective.probe_interval) / to_seconds(preset.probe_interval);
  effective.max_probe_timeout = std::chrono::round<duration>(preset.max_probe_timeout * scale);
  return effective;
}

net::connection_limits effective_connection_limits(const node_options& options) {
  return {tuning_of(options).connections,
          {.max_message_size = options.connections.max_message_size},
          options.connections.unix_sockets};
}

service_config effective_service_config(const node_options& options, std::string_view service,
                                        service_config config) {
  const auto overrides = options.hosting.find(service);
  if (overrides == options.hosting.end()) return config;
  for (const auto& setting : overrides->second)
    TROUPE_INVARIANT(
        server::hosting_option_list().find(setting.name)->set(&config, setting.value, setting.name));
  return config;
}

}  // namespace troupe
