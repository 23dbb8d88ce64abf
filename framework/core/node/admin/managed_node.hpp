// The interface through which the admin service, the metrics exporter and the gateway inspect and control
// their node.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <spdlog/logger.h>

#include <troupe/interface.hpp>
#include <troupe/options/node_options.hpp>
#include <troupe/principal.hpp>

#include "api/tracer.hpp"
#include "base/escape.hpp"
#include "membership/gossip_actor.hpp"
#include "net/security/validity_period.hpp"
#include "node/admin/audit.hpp"
#include "node/admin/node_extension.hpp"
#include "node/admin/replica_table.hpp"
#include "node/logging/call_log_buffer.hpp"
#include "router/router_group.hpp"
#include "runtime/node_context.hpp"
#include "server/server_group.hpp"

namespace troupe {

class policy_manager;

inline capnp::InterfaceSchema schema_of(const interface_descriptor& interface) {
  return interface.loaded != nullptr ? interface.loaded->schema() : interface.schema();
}

/// An authorization decision and a human-readable reason for it.
struct access_explanation {
  bool allowed = false;
  std::string reason;
};

/// The validity periods of the certificates in use, by the option that names the file. Thread-safe.
class certificate_table {
 public:
  void set(const std::string& option, security::validity_period validity) {
    const std::lock_guard lock(mutex_);
    by_option_[option] = validity;
  }
  std::map<std::string, security::validity_period> list() const {
    const std::lock_guard lock(mutex_);
    return by_option_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, security::validity_period> by_option_;
};

/// The disagreements between the replicas of a service, or between the sources of its configuration. Each is
/// logged once, and `Admin.status` reports it to the dashboard for as long as it lasts. Thread-safe.
class disagreement_table {
 public:
  /// A service, and what differs: "access rules", "schemas", "versions" or "traffic policies".
  using subject = std::pair<std::string, std::string>;

  /// `description` states the consequence and the remedy. An empty one ends the disagreement.
  void set(const subject& key, const std::string& description, spdlog::logger& log) {
    const std::lock_guard lock(mutex_);
    if (description.empty()) {
      if (entries_.erase(key) > 0) log.info("the {} of {} agree again", key.second, key.first);
    } else if (const auto text = summarize_message(description); std::exchange(entries_[key], text) != text) {
      log.warn("the {} of {} differ: {}", key.second, key.first, text);
    }
  }
  std::map<subject, std::string> list() const {
    const std::lock_guard lock(mutex_);
    return entries_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<subject, std::string> entries_;
};

/// All functions are thread-safe unless noted otherwise.
class managed_node {
 public:
  // The node's three main components. Their public functions post a message to their actors, so any thread
  // may call them.
  virtual server::server_group& server() = 0;
  virtual router::router_group& router() = 0;
  virtual membership::gossip_actor& gossip() = 0;
  virtual policy_manager& policies() const = 0;

  /// Returns the interface descriptor of `service`, or null if the node does not host the service.
  virtual const interface_descriptor* interface_of(std::string_view service) const = 0;
  /// Returns the node's extensions, which live as long as the node.
  virtual std::vector<node_extension*> extensions() const = 0;
  /// Returns whether the authorization rules allow `principal` to call `method`, and why. `user` is the end
  /// user of that call, or null.
  virtual access_explanation explain_access(std::string_view principal, const end_user* user,
                                            const std::string& service,
                                            const method_descriptor& method) const = 0;

  /// Starts a coroutine of the application that belongs to no service; see `task_runner::run`. Must not be
  /// called after the node has stopped.
  virtual void run_task(std::string name, std::function<task<>(context&)> work, time_point deadline) = 0;

  virtual time_point started() const = 0;
  virtual bool stopped() const = 0;
  /// Requests a graceful shutdown of the node and returns without waiting for it.
  virtual void request_shutdown(const std::string& reason) = 0;

  node_options options;
  /// The identity, log and runtime that all actors of the node share.
  std::unique_ptr<runtime::node_context> shared;
  /// The in-process channel through which stubs submit calls to the router.
  std::shared_ptr<router::channel_impl> port;
  /// The readiness of the hosted services, and whether they are stuck.
  server::service_health_table health;
  certificate_table certificates;
  replica_table replicas;
  disagreement_table disagreements;
  operator_actions actions;
  /// Set once the gateway has loaded the keys that verify JWTs. If it needs them, the node is not ready
  /// before.
  std::atomic<bool> has_jwt_keys{false};
  /// The recent log lines of this node's handlers.
  const std::shared_ptr<call_log_buffer> call_logs = std::make_shared<call_log_buffer>();
  /// The application's custom metrics and spans.
  node_telemetry telemetry;

 protected:
  explicit managed_node(node_options config) : options(std::move(config)) {}
  ~managed_node() = default;
};

}  // namespace troupe
