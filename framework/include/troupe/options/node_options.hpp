// Node configuration. Options can be set in code, in a TOML file and on the command line; each source
// overrides the previous one.
//
//   troupe::node node({.name = "cart-1", .listen = "127.0.0.1:7001", .join = {"127.0.0.1:7000"}});
//
// framework/docs/reference/options.md lists all options with their defaults, bounds and syntax.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <spdlog/fwd.h>

#include <troupe/options/gateway.hpp>
#include <troupe/options/network.hpp>
#include <troupe/options/program_options.hpp>
#include <troupe/options/routing.hpp>
#include <troupe/options/service_config.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace caf {
class actor_system_config;
}

namespace troupe {

namespace detail {
struct node_tuning;
}

/// A preset of timings for the membership protocol. `automatic` selects `local` if the node listens on a
/// loopback address, and `lan` otherwise.
enum class membership_profile : std::uint8_t { automatic, local, lan };

/// Authentication and authorization settings. Without a certificate, any peer that has the cluster key may
/// call the node. See framework/docs/guides/security.md.
struct trust_options {
  /// The path of the PEM file with this node's certificate. The file is reloaded when it changes.
  std::string certificate;
  /// The path of the private key file. If empty, the key is read from `certificate`.
  std::string certificate_key;
  /// The path of the file with the trusted CA certificates. If empty, the self-signed certificates in
  /// `certificate` are trusted.
  std::string certificate_authority;
  /// Whether peers must present a certificate, may use the cluster key, or may use plaintext.
  tls_mode tls = tls_mode::strict;
  /// Authorization rules: who may call which methods (`allow`), named groups of principals (`roles`), which
  /// nodes may call on behalf of others (`impersonate`), and which nodes may serve a service (`served_by`).
  std::vector<std::string> allow;
  std::vector<std::string> roles;
  std::vector<std::string> impersonate;
  std::vector<std::string> served_by;
  /// Whether a node without a cluster key may listen on addresses other than loopback.
  bool insecure = false;
  /// Rules in the form of `allow` that replace the `$Troupe.allow` annotations of the methods that they
  /// match. Unlike `allow`, they can widen access.
  std::vector<std::string> allow_override = {};
};

/// The format of log output: human-readable text, or one JSON object per line.
enum class log_format : std::uint8_t { text, json };

struct log_options {
  /// The lowest severity that is logged.
  std::string level = "info";
  log_format format = log_format::text;
  /// A custom destination for log messages, which applies its own formatting. If null, messages go to stderr.
  /// The sink is called from any thread and must not block.
  std::shared_ptr<spdlog::sinks::sink> sink;
};

/// The options in the section `tracing`, for sampling traces and exporting them to the collector that
/// `gateway_options::otlp_endpoint` names. See framework/docs/guides/observability.md.
struct tracing_options {
  /// The share of the traces started by this node that are sampled, from 0 to 1.
  double sample_ratio = 1. / 64;
  /// The `service.name` of exported spans. If empty, it is taken from `resource_attributes`, or else it is
  /// the node's name without its numeric suffix.
  std::string service_name;
  /// Attributes that describe this node in exported spans, as "KEY=VALUE,KEY=VALUE" with percent-encoding.
  std::string resource_attributes;
  /// HTTP headers for the collector, in the same format. They are secret, and never appear in messages.
  std::string otlp_headers;
  /// The time limit for one export request.
  duration otlp_timeout = std::chrono::seconds(10);
  /// The path of the PEM root certificates for an HTTPS collector. If empty, the system's are trusted.
  std::string otlp_certificate_authority;
};

struct node_options {
  /// The node's name, unique in the cluster. If empty, a name is generated. A node that restarts under the
  /// same name immediately replaces its previous instance.
  std::string name;
  /// The cluster name. If empty, a member uses "troupe", and a client-only node (observer) adopts the name of
  /// the cluster that it connects to.
  std::string cluster;
  /// The address to listen on, for both TCP and UDP. Port 0 picks a free port.
  std::string listen = "127.0.0.1:0";
  /// The address that other nodes connect to, if it differs from `listen` (as with 0.0.0.0 or NAT).
  std::string advertise;
  /// The addresses (HOST:PORT) of existing members (seed nodes) through which to join the cluster. If empty,
  /// this node starts a new cluster.
  std::vector<std::string> join;
  /// The node's zone, used to prefer nearby replicas.
  std::string zone;
  /// The version label of the application that this node runs, such as "v2". Canary releases route by it. It
  /// has at most 64 characters from `A-Z a-z 0-9 . _ -`.
  std::string version_label;
  /// The path of a file with traffic policies, which the node reloads when it changes. See
  /// framework/docs/guides/traffic-policy.md.
  std::string traffic_policy;
  /// A directory of this node's own, in which it saves the traffic policies that operators apply. The node
  /// creates it, and does not start if it cannot write there. If empty, they are kept only in memory.
  std::string state_directory;
  /// The path of the file that stores the cluster keys. The node rewrites it when keys are rotated. If empty,
  /// rotated keys are kept only in memory, so you must update `cluster_key` yourself before a restart.
  std::string keyring;
  /// The cluster's shared secret, used if there is no keyring file yet. Without any key, the node accepts
  /// every peer that can reach it, so it listens only on loopback unless `trust.insecure` is set.
  std::string cluster_key;
  trust_options trust;
  node_role role = node_role::member;
  /// The metadata keys that a handler's outgoing calls inherit through `ctx`. Metadata that is set on the
  /// stub or on the call takes precedence.
  std::vector<std::string> inherited_metadata = {"baggage"};

  /// The number of event loops, up to 64. Each is a thread that does the I/O, TLS, routing and admission
  /// control of its own connections. 0 means one for each core that the process may use. If unset, the
  /// environment variable `TROUPE_EVENT_LOOPS` applies, or else 1. See framework/docs/guides/multicore.md.
  std::optional<std::size_t> event_loops;
  /// The number of threads in the worker pool, which runs services. As many others run `on_pool` jobs. 0
  /// means one for each core that the process may use under its CPU affinity and its cgroup's CPU limit, but
  /// at least 2.
  std::size_t pool_threads = 0;
  /// The memory budget that messages, streams, the gateway's connections and virtual actors share, from 1 MiB
  /// to the container's memory limit. 0 means 75% of that limit, or of the machine's memory. The budget does
  /// not count what handlers allocate. See framework/docs/guides/configuration.md.
  std::size_t max_memory_bytes = 0;
  /// The time limit for graceful shutdown; see `node::stop`.
  duration drain_timeout = std::chrono::seconds(10);
  log_options log;
  tracing_options tracing;
  /// Whether faults may be injected into this node. For tests and experiments only.
  bool allow_faults = false;

  membership_profile profile = membership_profile::automatic;
  /// Settings of the gossip protocol. If unset, the preset selected by `profile` applies, with any individual
  /// overrides from a file or the command line.
  std::optional<membership_options> membership;
  discovery_options discovery;
  server_options server;
  routing_options routing;
  connection_options connections;
  keepalive_options keepalive;
  /// The HTTP gateway's settings.
  gateway_options gateway;
  /// Overrides of `service_config` options, by service name. They take precedence over the values passed to
  /// `node::host`.
  std::map<std::string, std::vector<option_setting>, std::less<>> hosting;
  /// Middleware for the requests that this node executes and the calls that it makes.
  interceptor_options interceptors;
  /// Adjusts the configuration of the node's CAF actor system before it starts, for example to add message
  /// types. Troupe overrides the scheduler and its number of threads. Unused in a simulation.
  std::function<void(caf::actor_system_config&)> configure_caf;

  /// Internal parameters that only Troupe's own tests change. Leave it null.
  std::shared_ptr<const detail::node_tuning> tuning;

  /// Validates all options. Returns `invalid_argument` with the name, value and bounds of the first invalid
  /// one.
  result<void> validate() const;
};

/// Returns `config` with the overrides for `service` from `options.hosting` applied.
/// REQUIRES: `options` is valid.
service_config effective_service_config(const node_options& options, std::string_view service,
                                        service_config config);

/// Applies the TOML file at `path` to `options`. The file may contain the table [node], one table per
/// section, and [service."NAME"] tables. Returns `not_found` if the file does not exist, and
/// `invalid_argument`, with line and column, for a syntax error, an unknown key or an invalid value.
result<void> read_options_file(const std::string& path, node_options& options);

/// A parsed command line.
struct command_line {
  node_options options;
  /// The positional arguments. If the program declares no options of its own, unrecognized options are
  /// included.
  std::vector<std::string> arguments;
  /// The help text, if help was requested. The program should print it and exit.
  std::string help;
};
/// Parses a command line. The file given by --config overrides `defaults`, and the other flags override the
/// file. If `program` is not null, its options are parsed as well. Returns the same errors as
/// `read_options_file`.
result<command_line> read_command_line(int argc, const char* const* argv, const node_options& defaults,
                                       program_options* program = nullptr);

}  // namespace troupe
