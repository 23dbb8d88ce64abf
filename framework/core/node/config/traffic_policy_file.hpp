// Parses, validates and formats traffic policies (base/rpc/traffic_policy.hpp). A file has one TOML table for
// each service:
//
//   [service."shop.Cart"]
//   policy = "least_request"
//   method.get.timeout = "200ms"
//
// The cluster stores each table as canonical text: its header, and then one line for each setting, in a fixed
// order. Equal policies therefore have equal texts, and two texts can be compared line by line. A policy
// without settings has an empty text.
//
// framework/docs/guides/traffic-policy.md lists the keys. All functions are thread-safe.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/interface.hpp>
#include <troupe/result.hpp>

#include "base/rpc/traffic_policy.hpp"

namespace troupe {

/// The validated policy of one service.
struct policy_table {
  std::string service;
  rpc::traffic_policy policy;
  std::string text;  // canonical
  /// The prefix for messages about a key, such as "policy.toml, line 3, column 10: ". The keys are relative
  /// to the service's table, as in "method.get.timeout". The empty key stands for the table itself.
  std::map<std::string, std::string> locations;

  /// Returns the location of `key`, or that of the table if it has no such key.
  std::string location_of(const std::string& key) const;
};

/// Parses the policies of any number of services, and returns them sorted by service. Fails with
/// `invalid_argument` if any of them is invalid. The message starts with `source` and the line, unless
/// `source` is empty.
result<std::vector<policy_table>> parse_traffic_policies(std::string_view text, const std::string& source);
/// Like `parse_traffic_policies`, for a file of at most 32 MiB.
result<std::vector<policy_table>> read_traffic_policy_file(const std::string& path);

/// A policy that is being applied must have no unknown keys. One that the cluster has stored may have been
/// written by a newer release, so its unknown keys are ignored.
enum class unknown_keys : bool { rejected, ignored };
/// Like `parse_traffic_policies`, for TOML that has the table of `service` or no table at all.
result<policy_table> parse_service_policy(const std::string& service, std::string_view text,
                                          const std::string& source, unknown_keys mode);

/// Returns the text of `policy`, without its version. The text is canonical if the policy came from a parser.
std::string format_traffic_policy(const std::string& service, const rpc::traffic_policy& policy);
/// Returns a table for a file, which consists of the header and the settings of a canonical text.
std::string format_policy_table(const std::string& service, std::string_view text);
/// Returns the lines of a canonical text, without the header.
std::vector<std::string> policy_settings_of(std::string_view text);
/// Returns the keys that are set in `policy` but have no effect on `interface`, each with a message.
std::map<std::string, std::string> find_ineffective_keys(const rpc::traffic_policy& policy,
                                                         const interface_descriptor& interface);
/// Returns the gRPC names of `codes`, in the order of their numbers.
std::vector<std::string> code_names_of(rpc::code_set codes);

}  // namespace troupe
