// A store of connections that block, with group commit: each has a thread, and what has come while that was
// busy is its next transaction. So one save alone waits for nothing, and many share the cost of a commit.
// Loads have connections of their own, and wait for no commit.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/virtual_actors/storage/store.hpp>

namespace troupe::storage {

/// Of the tables that this release makes, and reads.
inline constexpr std::int64_t schema_version = 1;
/// Errors: failed_precondition for another one. `where` names the store.
result<void> check_schema(std::int64_t version, const std::string& where);

/// A database that says nothing for so long has failed.
inline constexpr duration database_patience = 5s;

/// One connection, used by one thread. As `store`, of many rows at once: an answer for each, in their order.
/// After an error it is asked again.
class database {
 public:
  virtual ~database() = default;

  virtual result<std::vector<row>> load(std::span<const row> known) = 0;
  /// REQUIRES: no two are of one service and key.
  virtual result<std::vector<save_result>> save(std::span<const row> next) = 0;
  virtual result<std::vector<row>> scan(const scan_range& which) = 0;
};

/// With so many connections for saves, and as many for the rest. Errors: those of `connect`.
result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, unsigned connections);

}  // namespace troupe::storage
