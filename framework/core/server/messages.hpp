// The control messages of the server actor and its supervisor. `server_group` sends them, and documents most.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "runtime/caf/messages.hpp"
#include "server/server_actor.hpp"

namespace troupe::server::messages {

// --- To the server actor -------------------------------------------------------------------------------

struct start_accepting {};
struct set_joining {
  bool is_joining = false;
};
/// Work on one connection, from a loop that does not own it.
struct use_ingress {
  std::function<void(ingress&)> action;
};
struct drain {
  using response = std::size_t;
  std::string reason;
  duration timeout{};
};
struct close_connections {};
/// Rejects new connections and requests. The response comes when the loop's services have exited.
struct stop_services {};
/// Closes all connections and ends the actor. REQUIRES: all loops have responded to `stop_services`.
struct stop {};
struct inspect {
  using response = server_actor::report;
};
struct enable_request_log {
  std::shared_ptr<runtime::batch_signal> export_signal;
};
struct read_request_log {
  using response = std::vector<served_request>;
  std::uint64_t since = 0;
  std::size_t max_count = 0;
};

// --- To the supervisor ---------------------------------------------------------------------------------

/// Makes the loop deliver requests to `service` without supervising it, unless its name is taken.
struct attach {
  std::shared_ptr<hosted_service> service;
};
/// Undoes `attach`. REQUIRES: the service has never started.
struct detach {
  std::shared_ptr<hosted_service> service;
};
struct host {
  using response = result<void>;
  std::shared_ptr<hosted_service> service;
};
struct set_methods {
  service_spec spec;
};
struct set_rate_limiter {
  std::string service;
  std::shared_ptr<admission::rate_limiter> limiter;
};
struct set_fault {
  using response = result<void>;
  std::string service;
  admission::injected_fault fault;
};
struct find_instances {
  using response = std::vector<runtime::actor_address>;
  std::string service;
};
struct wind_down {
  time_point deadline{};
  std::shared_ptr<void> pending;
};

// A service's actor sends these two. They arrive before its down message, so the pointers are still valid.

struct instance_started {
  hosted_service* service = nullptr;
  service_instance* instance = nullptr;
  request_handler* handler = nullptr;
};
struct readiness_changed {
  hosted_service* service = nullptr;
  service_instance* instance = nullptr;
  readiness_status status;
};

}  // namespace troupe::server::messages

CAF_BEGIN_TYPE_ID_BLOCK(troupe_server, troupe::caf_adapter::server_types)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::start_accepting)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::set_joining)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::use_ingress)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::drain)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::close_connections)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::stop_services)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::stop)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::inspect)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::enable_request_log)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::read_request_log)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::attach)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::detach)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::host)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::set_methods)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::set_rate_limiter)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::set_fault)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::find_instances)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::wind_down)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::instance_started)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_server, troupe::server::messages::readiness_changed)
CAF_END_TYPE_ID_BLOCK(troupe_server)
