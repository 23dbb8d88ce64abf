// The facts about a request: the fields that its caller sent, and what the dispatcher has resolved them to.
//
// The dispatcher completes the head before it delivers the request. From then on any thread may read it,
// except for `params`, which belongs to the service's actor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include <troupe/endpoint.hpp>
#include <troupe/principal.hpp>

#include "admission/request_queue.hpp"
#include "server/hosted_method.hpp"
#include "server/peer_budget.hpp"
#include "server/service_shared_state.hpp"
#include "wire/call.hpp"
#include "wire/message_converter.hpp"

namespace troupe::server {

/// The caller of a request: a node, a client, or an external user whose call a gateway has forwarded.
struct sender {
  identity id;
  std::string name;
  /// The caller's identity, as authenticated by a certificate or by the gateway.
  std::optional<principal> peer_identity;
  security::peer peer;                            // The process at the other end of the connection.
  std::string forwarded_by;                       // The gateway's name, or empty for a direct call.
  std::shared_ptr<peer_budget> budget = nullptr;  // If null, nothing is counted.
  std::optional<end_user> user = {};  // The end user, once the sender has been authorized to name one.
  bool is_stored = false;             // The sender of a durable message, as recorded in the actor store.
  endpoint address = {};              // The source of the connection. Unset for callers in this process.

  /// Without certificates, every caller counts as a node.
  bool is_node() const { return !peer_identity || peer_identity->kind == principal_kind::node; }
  /// Returns true if the text of an uncaught exception may be sent to this caller. That of a durable message
  /// is stored for operators. A gateway without a certificate gets it too, and applies the same rule to its
  /// clients.
  bool may_read_exceptions() const {
    return is_stored || peer.authenticated_by == security::peer::authentication::shared_key ||
           (peer_identity && peer_identity->kind == principal_kind::human_operator &&
            peer.authenticated_by == security::peer::authentication::certified);
  }
};

struct request_head : wire::request_head {
  time_point arrived;           // An estimate of when the request reached this machine.
  const hosted_method* method;  // Has the number 0 if the method is unknown.
  std::shared_ptr<const sender> caller{};
  /// Set if the caller has another version of an imported schema.
  std::shared_ptr<const wire::message_converter> converter{};
  service_shared_state* service_state = nullptr;  // Null until the request is admitted.
  std::uint32_t params_credit = 0;  // The initial flow-control window of the upload stream, in bytes.
  duration injected_delay{0};       // Added by an injected fault, as if the handler had slept.

  time_point deadline() const { return arrived + attempt.remaining; }
  /// Returns true if at least 95% of the timeout has elapsed. The caller's deadline passes slightly before
  /// this node's, so a cancellation that arrives this late most likely means that the caller timed out.
  bool has_caller_timed_out(time_point now) const {
    return now >= admission::time_is_up_at(arrived, deadline());
  }
  /// When the top-level call that led to this request started, ignoring network latency.
  time_point chain_start() const { return arrived - attempt.chain_age; }
  rpc::attempt_kind kind() const {
    return attempt.number > 1 ? rpc::attempt_kind::subsequent : rpc::attempt_kind::first;
  }
  /// Returns the key by which fair queuing groups requests. It is a hash of the top-level caller and the
  /// method that it invoked, and nested calls inherit it.
  admission::flow_id flow() const;
  /// Returns the entry that represents this request in the request queue.
  admission::queued_request as_queued() const;

  /// Overrides every field with which a client could raise its own priority under overload.
  void reset_priority(rpc::assigned_priority priority);
  /// Treats a request that backpressure has held back as if it had arrived at `now`, so that its wait is not
  /// mistaken for queueing delay. The deadline does not change.
  void reset_arrival(time_point now);
};

}  // namespace troupe::server
