// The records that the admin services keep of what operators do: the audit log, and the recent changes that
// the dashboard shows.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/context.hpp>

namespace troupe {

/// Returns a copy of `node_log` that writes lines of the level info, unless logging is off.
std::shared_ptr<spdlog::logger> make_audit_log(spdlog::logger& node_log);

/// Logs who called `method` of `service`, and from which address. `target` names what the call changes, or is
/// empty.
void write_audit_line(spdlog::logger& node_log, context& ctx, std::string_view service,
                      std::string_view method, const std::string& target);

struct operator_action {
  std::uint64_t number = 0;
  time_point time{};
  std::string service, description;
};

/// The last 16 changes that operators have made to a node. Thread-safe.
class operator_actions {
 public:
  /// `service` is empty if the change affects the whole node. `description` must not contain user data, such
  /// as an actor's key.
  void record(std::string service, std::string description);
  /// Returns the oldest first.
  std::vector<operator_action> list() const;

 private:
  mutable std::mutex mutex_;
  std::vector<operator_action> actions_;
};

}  // namespace troupe
