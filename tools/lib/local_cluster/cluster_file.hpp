// What a cluster file says: which programs, how many of each.
//
//   [cluster]
//   name = "shop"                    # default: the folder's name
//   insecure = true                  # no key: everybody who reaches a port may call; default false
//   certificates = true              # nodes prove their names; default false
//   allow = ["shop.Payment.*: node:cart-*"]
//   roles = ["clerk: client:ann"]    # also impersonate and served_by; all rules need certificates
//
//   [options]                        # of every node, and tables of others: see framework/docs/options.md
//   log_format = "json"
//
//   [balancing]
//   slow_start_window = "10s"
//
//   [service."shop.Cart"]            # of one service, for every node
//   policy = "consistent_hash"
//   weights = { load = 0.8 }
//
//   [[node]]                         # one or more
//   name = "cart"                    # replicas are cart-1, cart-2, ...
//   run = "shop_cart"                # beside this file, beside the running program, or on the PATH
//   replicas = 3                     # default 1
//   arguments = ["--shard", "{n}"]   # {n} becomes the replica's number, {replicas} their count
//   zone = "eu/a"                    # where they run
//   port = 7100                      # of the first; the others follow. Default: free ones
//   config = "options"               # an options file, beside this one
//   working_directory = "{name}"     # beside this file, made if need be. Default: where `up` runs
//   env = { DATABASE = "cart-{n}" }  # besides the environment of `up`
//
// framework/docs/cluster-file.md tells all of it.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe::local {

/// Of a cluster, and of a group: the name of a node has a number besides.
inline constexpr std::size_t name_bytes_max = 56;

/// Replicas of one program.
struct node_group {
  std::string name;                         // 1 to 56 characters, see base/name_validation.hpp
  std::filesystem::path program;            // absolute
  unsigned replicas = 1;                    // 1 to 1,000
  std::vector<std::string> arguments;       // the options that all nodes get first, then its own
  std::vector<std::string> environment;     // "NAME=value"
  std::filesystem::path working_directory;  // absolute, or empty: that of whoever starts it
  std::uint16_t first_port = 0;             // 0: free ones
  std::string subcommand;                   // of a program that has some: it goes before the options

  friend bool operator==(const node_group&, const node_group&) = default;
};

struct cluster_file {
  std::string name;
  std::vector<node_group> groups;
  std::vector<std::string> options;   // that every node gets; the groups' arguments begin with them
  std::vector<std::string> services;  // how each is chosen, as nodes take it after --service
  bool insecure = false;              // no key is made when the cluster is started
  bool certificates = false;          // besides the key

  friend bool operator==(const cluster_file&, const cluster_file&) = default;
};

/// `path` is the file, or a folder with a cluster.toml. Programs are looked up: an absolute path, else beside
/// the file, else beside the running executable, else on the PATH. Errors: not_found for a file or a program
/// that is not there, invalid_argument for everything else, naming file, line, and what to write.
result<cluster_file> read_cluster_file(const std::filesystem::path& path);

}  // namespace troupe::local
