// The client-only node of a Python process, and the schemas that it follows.
#pragma once

#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/node.hpp>

#include "python/fork_guard.hpp"
#include "python/schema.hpp"
#include "python/wakeup.hpp"

namespace troupe::python {

/// Create it with `make_process_local`.
class connection final : private fork_participant {
 public:
  /// Joins the cluster, as `troupe::connect` does. `settings` has the keyword arguments of `connect` in
  /// troupe/__init__.py, and "log_level". Throws `start_error`.
  connection(std::vector<std::string> seeds, const std::map<std::string, std::string>& settings);
  connection(const connection&) = delete;
  ~connection() { stop_node(); }

  const std::shared_ptr<log_queue>& logs() const { return logs_; }
  bool is_in_this_process() const { return creator_.is_same_process(); }
  /// Raises FailedPrecondition in a forked child.
  void require_same_process() const;
  /// Raises FailedPrecondition after `stop`, and in a forked child.
  node& running_node();

  std::vector<std::string> service_names();
  /// Returns the service's current schema. Returns null if the service has never had a replica, or while its
  /// schema is being fetched. Raises the error if that has failed.
  std::shared_ptr<schema> find_schema(const std::string& service);

  /// In a forked child, returns the addresses of some members that were alive at the time of the fork.
  const std::vector<std::string>& addresses_at_fork() const { return addresses_at_fork_; }
  /// Fails the calls in flight, and stops the node's threads.
  void stop();

 private:
  struct followed_service {
    std::shared_ptr<reflection::schema_resolver> resolver;
    std::shared_ptr<schema> latest{};
  };

  // These do not need the GIL.
  void pause() override;
  void resume() override { resumed_.reset(); }
  void stop_node();

  const os::process_mark creator_;
  const std::shared_ptr<log_queue> logs_ = std::make_shared<log_queue>();
  std::optional<node> node_;
  bool is_stopped_ = false;
  std::optional<std::promise<void>> resumed_;
  std::vector<std::string> addresses_at_fork_;
  std::map<std::string, followed_service> services_;
};

}  // namespace troupe::python
