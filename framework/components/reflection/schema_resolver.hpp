// Keeps the schema with which a gateway or a tool converts the calls to one service.
//
// The schema is the union of the serving versions, in which older ones take priority
// (`interface_view::merge`). Calls that are built with it go only to replicas whose schemas have been
// fetched, and that read the call in the same way. That also holds for calls and streams that outlive the
// schema.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <troupe/reflection/interface_view.hpp>

#include "node/admin/fetch_schema.hpp"
#include "node/admin/managed_node.hpp"
#include "node/versions/service_version.hpp"

namespace troupe::reflection {

using interface_ptr = std::shared_ptr<const interface_view>;

struct resolver_options {
  /// If set, the schema is that of this replica, whether it serves or not.
  std::string node_name{};
  /// If set, calls do not go to a version in which this is false for their method. A version whose schema is
  /// unknown may then hide methods, so newer versions add nothing to the schema.
  std::function<bool(const method_view&)> is_exposed{};
  std::function<bool(const interface_view&)> is_usable{};  // see `interface_view::merge`
};

/// Thread-safe. It follows the cluster for as long as it exists, and must not be used after the node stops.
class schema_resolver : public std::enable_shared_from_this<schema_resolver> {
 public:
  using outcome = result<interface_ptr>;

  static std::shared_ptr<schema_resolver> create(managed_node& node, std::string service,
                                                 resolver_options options);

  /// Returns nullopt while the first schema or that of the oldest serving version is being fetched, which
  /// takes at most about 4 s. If a fetch fails or all replicas are gone, the last schema stays in use.
  std::optional<outcome> current() const;
  /// Calls `on_resolved` once `current` has a value, either at once or on another thread.
  void resolve(std::function<void(outcome)> on_resolved);
  /// Describes how the serving versions differ, with the remedy. Empty if they do not.
  std::string conflicts() const;

 private:
  class resolved_schema;
  struct fetch_state {
    outcome schema = error{code::unavailable, "its schema has not been fetched yet"};
    std::size_t attempts = 0;
  };
  struct known_versions {
    std::vector<std::uint64_t> digests;  // oldest first
    std::optional<error> failure;        // why another version is unknown
    bool is_pending = false;
  };

  schema_resolver(managed_node& node, std::string service, resolver_options options)
      : node_(node), service_(std::move(service)), options_(std::move(options)) {}

  void update();
  /// Records an attempt to fetch a schema. Returns true if another one is needed.
  bool on_fetched(const std::weak_ptr<fetch_state>& target, const result<fetched_schema>& fetched);

  // The caller of these functions must hold `update_mutex_`.

  void start_fetches(const std::vector<versions::service_version>& all);
  known_versions collect(const std::vector<versions::service_version>& deciding) const;
  result<void> merge(const std::vector<std::uint64_t>& digests);
  void update_filters();

  managed_node& node_;
  const std::string service_;
  const resolver_options options_;
  std::shared_ptr<const replica_table::listener> listener_;

  std::mutex update_mutex_;  // guards the next four members
  std::map<std::uint64_t, std::shared_ptr<fetch_state>> fetches_;
  std::vector<std::uint64_t> merged_digests_;
  std::shared_ptr<resolved_schema> merged_;
  std::vector<std::weak_ptr<resolved_schema>> in_use_;  // includes earlier schemas that calls still hold

  mutable std::mutex mutex_;  // guards the remaining members, and is never held for long
  std::optional<outcome> current_;
  std::string conflicts_;
  std::vector<std::function<void(outcome)>> waiting_;
};

}  // namespace troupe::reflection
