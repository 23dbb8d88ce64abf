// How a node is set up: from code, from a TOML file, from the command line, each overriding the one before.
//
// What each option is, and its bounds, stands in the lists of the sections; framework/docs/options.md has
// them all, and says how they are written.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/config/program_options.hpp>
#include <troupe/gateway/interface/options.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/membership/discovery_options.hpp>
#include <troupe/membership/swim/options.hpp>
#include <troupe/net/connection_limits.hpp>
#include <troupe/net/keep_alive.hpp>
#include <troupe/net/tls_mode.hpp>
#include <troupe/router/core/options.hpp>
#include <troupe/server/server_options.hpp>
#include <troupe/server/service_config.hpp>
#include <troupe/wire/features.hpp>

namespace troupe {

/// Which timing membership uses. `automatic` is `local` when the node listens on a loopback address.
enum class membership_profile : std::uint8_t { automatic, local, lan };

/// Who the node is on its links, and who may call it. Without a certificate whoever has the cluster's key
/// may.
struct trust_options {
  /// A file: see security/credentials.hpp. Read again whenever it changes.
  std::string certificate;
  /// The file with the private key. If empty, the key is in `certificate`.
  std::string certificate_key;
  /// The file with the trusted CA certificates. If empty, the self-signed ones in `certificate` are trusted.
  std::string certificate_authority;
  /// What others have to show.
  net::tls_mode tls = net::tls_mode::strict;
  /// The authorization rules; see security/authorization/authorization_policy.hpp.
  std::vector<std::string> allow;
  std::vector<std::string> roles;
  std::vector<std::string> impersonate;
  std::vector<std::string> served_by;
  /// Whether a node without a key may listen on addresses other than loopback.
  bool insecure = false;
  /// Whether operators may have its calls: see framework/docs/traffic.md.
  bool allow_recording = false;
};

/// How a line of the log looks: for people, or an object of JSON a line, for those who collect them.
enum class log_format : std::uint8_t { text, json };

struct log_options {
  std::string level = "info";
  log_format format = log_format::text;
  /// Where lines go, in its own format; null: to stderr. It is told from any thread, and must not block.
  spdlog::sink_ptr sink;
};

struct node_options {
  /// A node that restarts under its name takes its predecessor's place at once.
  std::string name;
  /// Empty: "troupe"; of an observer, the cluster of whom it asks.
  std::string cluster;
  std::string listen = "127.0.0.1:0";
  std::string advertise;
  std::vector<std::string> join;
  std::string zone;
  /// See security/keyring.hpp. Empty: keys are in memory only, and a change of them is to be written where
  /// `cluster_key` comes from.
  std::string keyring;
  /// Neither this nor a keyring, nor one that `load_keys` finds: the node is open to everybody who
  /// reaches it, and listens on loopback alone, unless `trust.insecure` is set.
  std::string cluster_key;
  trust_options trust;
  membership::role role = membership::role::member;

  std::size_t pool_threads = 2;
  duration drain_timeout = std::chrono::seconds(10);
  log_options log;
  bool allow_faults = false;

  membership_profile profile = membership_profile::automatic;
  /// Nothing: the profile's. A file or a command line that sets some of them begins with the profile's.
  std::optional<membership::options> membership;
  membership::discovery_options discovery;
  server::server_options server;
  router::options routing;
  net::connection_limits connections;
  net::keepalive_options keepalive;
  /// Where this node answers HTTP, if it does.
  troupe::gateway::options gateway;
  /// Options of `service_config::list` by the service's name: they go before what the program says where it
  /// hosts.
  std::map<std::string, std::vector<option_setting>, std::less<>> hosting;
  /// See every call and every request of this node, in this order.
  std::vector<std::shared_ptr<interceptor>> interceptors;
  /// What this node speaks beyond the base of the protocol: all that this release does, unless a test plays
  /// an older one.
  wire::feature_set features = wire::feature_set::all();

  /// Those of no section.
  static option_list<node_options> list();
  /// Errors: invalid_argument, naming the option, its value and its bounds.
  result<void> validate() const;
};

/// Membership's options as a node with these options has them.
membership::options effective_membership_options(const node_options& options);
/// `how` the program hosts a service, with what the options say of it instead.
/// REQUIRES: the options are valid.
service_config effective_service_config(const node_options& options, std::string_view service,
                                        service_config how);

/// Overrides `options` by what the file says: tables of options, [node] and one for each section, and
/// [service."NAME"]. Errors: not_found for a file that is not there; invalid_argument for one that is no
/// TOML, or has a key or a value that means nothing, with line and column.
result<void> read_options_file(const std::string& path, node_options& options);

/// What a command line says.
struct command_line {
  node_options options;
  /// What was not an option: the program's words. Of a program that declares no options of its own, what was
  /// not an option of the node's, too.
  std::vector<std::string> arguments;
  /// Set when the program should print this and end: the help text.
  std::string help;
};
/// Precedence: `defaults`, then the file of --config, then the other options. `own`, where the program has
/// declared options of its own, takes theirs. Errors as above.
result<command_line> read_command_line(int argc, const char* const* argv, const node_options& defaults,
                                       program_options* own = nullptr);

}  // namespace troupe
