// Parser for cluster.toml, which lists the programs of a local cluster and the number of replicas of each.
//
//   [cluster]
//   name = "shop"                    # default: the name of the directory
//   insecure = true                  # no cluster key, so any peer may call; default: false
//   certificates = true              # nodes authenticate with certificates; default: false
//   allow = ["shop.Payment.*: node:cart-*"]
//   roles = ["clerk: client:ann"]    # also impersonate and served_by; all rules require certificates
//
//   [options]                        # options for all nodes: see framework/docs/reference/options.md
//   log_format = "json"
//
//   [balancing]                      # other option sections keep their names
//   slow_start_window = "10s"
//
//   [service."shop.Cart"]            # settings of one service, passed to all nodes
//   policy = "consistent_hash"
//   weights = { load = 0.8 }
//
//   [[node]]                         # one or more
//   name = "cart"                    # replicas are named cart-1, cart-2, ...
//   run = "shop_cart"                # searched next to this file, next to this program, and on the PATH
//   replicas = 3                     # default: 1
//   arguments = ["--shard", "{n}"]   # {n} expands to the replica's number, {replicas} to the count
//   zone = "eu/a"                    # the zone of these replicas
//   port = 7100                      # the first of consecutive ports; default: any free ports
//   config = "options"               # an options file, relative to this file
//   working_directory = "{name}"     # relative to this file, created if missing; default: inherited
//   env = { DATABASE = "cart-{n}" }  # added to the environment of `troupe up`
//
// See framework/docs/reference/cluster-file.md for the full reference.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::local {

/// The maximum length of the name of a cluster or of a [[node]] table. It is below the limit for node names,
/// to leave space for the replica number, as in "cart-2".
inline constexpr std::size_t max_name_bytes = 56;

/// The replicas of one program, as declared by one [[node]] table.
struct node_group {
  std::string name;                         // 1 to 56 characters; see base/name_validation.hpp.
  std::filesystem::path program;            // An absolute path.
  unsigned replicas = 1;                    // 1 to 1,000.
  std::vector<std::string> arguments;       // The cluster-wide options, then the group's own arguments.
  std::vector<std::string> environment;     // Entries of the form "NAME=value".
  std::filesystem::path working_directory;  // An absolute path, or empty to inherit the directory.
  std::uint16_t first_port = 0;             // Replica 1's port. If 0, free ports are chosen.
  std::string subcommand;                   // If not empty, the program's first argument, such as "gateway".

  friend bool operator==(const node_group&, const node_group&) = default;
};

struct cluster_file {
  std::string name;
  std::vector<node_group> groups;
  std::vector<std::string> options;   // Flags for all nodes. Also copied into `node_group::arguments`.
  std::vector<std::string> services;  // Per-service settings, in the format of --service.
  bool insecure = false;              // If true, no cluster key is generated.
  bool certificates = false;          // If true, certificates are issued in addition to the cluster key.

  friend bool operator==(const cluster_file&, const cluster_file&) = default;
};

/// Reads and validates a cluster file. `path` is the file, or a directory that contains cluster.toml.
///
/// A program with a relative path is searched for next to the file, then next to the running executable, then
/// on the PATH. Fails with `not_found` if the file or a program is missing. Other problems fail with
/// `invalid_argument`, and the message gives the file and line.
result<cluster_file> read_cluster_file(const std::filesystem::path& path);

}  // namespace troupe::local
