#include <array>

#include <troupe/base/endpoint.hpp>
#include <troupe/config/options.hpp>
#include <troupe/membership/swim/message.hpp>

#include "base/name_validation.hpp"
#include "base/url.hpp"
#include "security/key.hpp"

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
constexpr std::array roles = {option_choice{"member", membership::role::member},
                              option_choice{"observer", membership::role::observer}};

constexpr std::array demands = {option_choice{"strict", net::tls_mode::strict},
                                option_choice{"keys", net::tls_mode::keys},
                                option_choice{"permissive", net::tls_mode::permissive}};

constexpr double name_max = node_name_bytes_max;
constexpr double zone_max = zone_bytes_max;
constexpr double cluster_max = cluster_name_bytes_max;

constexpr std::array node_option_table = {
    option_of<&node_options::join>(
        "join", any_value(),
        "Addresses of any members of the cluster, HOST:PORT; none: this node begins "
        "a cluster."),
    option_of<&node_options::name>("name", between(0, name_max),
                                   "Who this is, unique in the cluster; empty: made of the host's name, the "
                                   "process id and a random tail."),
    option_of<&node_options::cluster>(
        "cluster", between(0, cluster_max),
        "Nodes of different clusters refuse each other; empty: troupe, and for an observer the "
        "cluster of whom it asks."),
    option_of<&node_options::listen>("listen", any_value(),
                                     "Where to listen, TCP and UDP on one port, ADDRESS:PORT; port 0 picks a "
                                     "free one."),
    option_of<&node_options::advertise>("advertise", any_value(),
                                        "What others dial, where that differs from listen (0.0.0.0, NAT)."),
    option_of<&node_options::zone>("zone", between(0, zone_max),
                                   "Where this node is, for preferring near replicas."),
    option_of<&node_options::keyring>(
        "keyring", any_value(),
        "The file of the cluster's keys, which make links and gossip private; the node writes it when they "
        "change: see troupe keyring."),
    option_of<&node_options::cluster_key>(
        "cluster_key", any_value(),
        "The cluster's key, where there is no such file (yet); better by the "
        "environment than on a command line."),
    option_of<&node_options::trust, &trust_options::insecure>(
        "insecure", any_value(),
        "Whether a node without a key may listen beyond this machine: open to "
        "whoever reaches it."),
    option_of<&node_options::trust, &trust_options::certificate>(
        "certificate", any_value(),
        "The file that says on every link who this node is: its private "
        "key, its certificate and the roots that "
        "it believes, in PEM; see troupe certs."),
    option_of<&node_options::trust, &trust_options::certificate_key>(
        "certificate_key", any_value(),
        "The PEM file with the certificate's private key, such as tls.key. If empty, the key is read from "
        "the "
        "certificate file."),
    option_of<&node_options::trust, &trust_options::certificate_authority>(
        "certificate_authority", any_value(),
        "The PEM file with the trusted CA certificates, such as ca.crt. If empty, the self-signed "
        "certificates in "
        "the certificate file are trusted."),
    option_of<&node_options::trust, &trust_options::tls>(
        "tls", one_of(demands),
        "What others have to show on links: strict, what this node itself shows; keys, the cluster's key "
        "alone; permissive, nothing. While a running cluster gets certificates, or its first key."),
    option_of<&node_options::trust, &trust_options::allow>(
        "allow", any_value(),
        "Who may call this node's methods, as in 'shop.Payment.*: node:cart-* role:clerk'. A matching rule "
        "replaces the method's $Troupe.allow. Rules from a file and from the command line add up."),
    option_of<&node_options::trust, &trust_options::roles>(
        "roles", any_value(),
        "The members of each role that a rule uses as role:NAME, as in 'clerk: client:ann client:bob'."),
    option_of<&node_options::trust, &trust_options::impersonate>(
        "impersonate", any_value(),
        "Which gateways may call this node on behalf of which principals, as in 'node:gateway-*: client:*'. "
        "Requires a certificate."),
    option_of<&node_options::trust, &trust_options::served_by>(
        "served_by", any_value(),
        "Which nodes may serve a service, as in 'shop.Payment: node:payment-*'. This node sends no calls for "
        "the service to any other node. Requires a certificate."),
    option_of<&node_options::gateway, &gateway::options::metrics_listen>(
        "metrics_listen", any_value(),
        "Where HTTP tells Prometheus and other monitors of this node, ADDRESS:PORT: /metrics, /live and "
        "/ready, to whoever asks; empty is nowhere but at the gateway."),
    option_of<&node_options::gateway, &gateway::options::otlp_endpoint>(
        "otlp_endpoint", any_value(),
        "The collector that gets spans of traces, by OTLP/HTTP: http://HOST:4318, or https; empty: none."),
    option_of<&node_options::role>("role", one_of(roles),
                                   "An observer takes no part in membership and hosts nothing: for programs "
                                   "that come and go."),
    option_of<&node_options::pool_threads>("pool_threads", between(1, 256),
                                           "Threads for services placed on the pool."),
    option_of<&node_options::drain_timeout>(
        "drain_timeout", between(0s, 24h),
        "The graceful shutdown timeout. troupe::run ends the process within this "
        "time (2 s at least), and reserves the last second for leaving the cluster."),
    option_of<&node_options::log, &log_options::level>("log_level", one_of(log_levels), "What is logged."),
    option_of<&node_options::log, &log_options::format>(
        "log_format", one_of(log_formats),
        "Lines for people, or one JSON object each, for what collects them."),
    option_of<&node_options::allow_faults>(
        "allow_faults", any_value(),
        "Whether the command troupe fault may make services slow or failing: for "
        "experiments only."),
    option_of<&node_options::trust, &trust_options::allow_recording>(
        "allow_recording", any_value(),
        "Whether the command troupe record may have the parameters and results of this node's calls, but for "
        "what is marked secret."),
    option_of<&node_options::profile>(
        "profile", one_of(profiles),
        "Which timing membership has; automatic is local on a loopback address, "
        "else lan."),
    option_of<&node_options::routing, &router::options::policy>(
        "policy", one_of(balancing::policy_names),
        "How replicas of services are chosen of which nobody says anything else."),
};

// Those of sections have lists of their own: membership, discovery, server, connections, keepalive, hosting;
// features are for tests, interceptors the program's. Routing is counted by the policy, the gateway by
// metrics, traces too, trust ten times, the log twice.
constexpr std::size_t members_without_option = 8, further_options_of_members = 11;
static_assert(covers_all_members<node_options>(node_option_table,
                                               members_without_option - further_options_of_members));

error bad_option(std::string_view name, const std::string& value, std::string_view must) {
  return option_error(name, "'" + value + "'", must);
}

result<void> validate_names(const node_options& of) {
  const auto characters = "of " + std::string(name_characters);
  if (!of.name.empty() && !is_name(of.name, node_name_bytes_max))
    return bad_option("name", of.name, characters);
  if (!of.cluster.empty() && !is_name(of.cluster, cluster_name_bytes_max))
    return bad_option("cluster", of.cluster, characters);
  if (!is_zone(of.zone)) return bad_option("zone", of.zone, "of A-Z a-z 0-9 . _ - and /");
  return {};
}

result<void> validate_addresses(const node_options& of) {
  const auto listening = parse_endpoint(of.listen);
  if (!listening)
    return bad_option("listen", of.listen, "ADDRESS:PORT with a numeric address, such as 127.0.0.1:7000");
  if (!of.advertise.empty()) {
    const auto where = parse_endpoint(of.advertise);
    if (!where || where->is_unspecified())
      return bad_option("advertise", of.advertise, "ADDRESS:PORT that others can dial");
  } else if (listening->is_unspecified()) {
    return error{code::invalid_argument, "a node that listens on " + of.listen +
                                             " must say what others dial: set the option advertise"};
  }
  if (!of.gateway.metrics_listen.empty() && !parse_endpoint(of.gateway.metrics_listen))
    return bad_option("metrics_listen", of.gateway.metrics_listen, "ADDRESS:PORT, such as 127.0.0.1:9100");
  if (of.gateway.otlp_endpoint.find('@') != std::string::npos)
    return error{code::invalid_argument,
                 "option otlp_endpoint has a user name or password in its URL, which is not supported: send "
                 "traces to a "
                 "local collector that adds the credentials"};
  if (const auto& to = of.gateway.otlp_endpoint; !to.empty() && !parse_http_url(to))
    return bad_option("otlp_endpoint", to, "the URL of a collector, such as http://127.0.0.1:4318");
  for (const auto& seed : of.join)
    if (const auto parts = split_host_port(seed); !parts) return parts.error();
  return {};
}

result<void> validate_hosting(const node_options& of) {
  for (const auto& [service, settings] : of.hosting)
    for (const auto& each : settings) {
      const auto* known = service_config::list().find(each.name);
      service_config trial;
      if (known == nullptr)
        return {code::invalid_argument, "service " + service + ": there is no option '" + each.name + "'"};
      if (const auto done = known->set(&trial, each.value, each.name); !done)
        return {code::invalid_argument, "service " + service + ": " + done.error().message};
    }
  return {};
}

bool on_loopback(const node_options& of) {
  const auto where = parse_endpoint(of.advertise.empty() ? of.listen : of.advertise);
  return where && where->is_loopback();
}

}  // namespace

option_list<node_options> node_options::list() { return {"node", node_option_table}; }

result<void> node_options::validate() const {
  for (const auto& each : node_option_table) {
    if (each.name != "cluster_key" && security::key::parse(each.format_value(this)))
      return {code::invalid_argument,
              "option " + std::string(each.name) +
                  " was given a cluster key: pass a key as cluster_key, or its file as keyring"};
    if (auto sound = each.check(this, each.name); !sound) return sound;
  }
  if (auto sound = validate_names(*this); !sound) return sound;
  if (auto sound = validate_addresses(*this); !sound) return sound;
  if (auto sound = validate_hosting(*this); !sound) return sound;
  if (std::find(interceptors.begin(), interceptors.end(), nullptr) != interceptors.end())
    return {code::invalid_argument, "one of the interceptors is null"};
  if (membership)
    if (auto sound = membership->validate(); !sound) return sound;
  if (auto sound = membership::discovery_options::list().check(discovery); !sound) return sound;
  if (auto sound = server::server_options::list().check(server); !sound) return sound;
  if (auto sound = connections.validate(); !sound) return sound;
  if (auto sound = keepalive.validate(); !sound) return sound;
  if (auto sound = gateway.validate(); !sound) return sound;
  return routing.validate();
}

membership::options effective_membership_options(const node_options& options) {
  if (options.membership) return *options.membership;
  const auto local = options.profile == membership_profile::local ||
                     (options.profile == membership_profile::automatic && on_loopback(options));
  return local ? membership::options::local() : membership::options{};
}

service_config effective_service_config(const node_options& options, std::string_view service,
                                        service_config how) {
  const auto said = options.hosting.find(service);
  if (said == options.hosting.end()) return how;
  for (const auto& each : said->second)
    TROUPE_INVARIANT(service_config::list().find(each.name)->set(&how, each.value, each.name));
  return how;
}

}  // namespace troupe
