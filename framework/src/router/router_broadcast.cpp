// Broadcast: the router turns one call into a call for each replica, pinned to that replica's node, and
// completes the original when all of them have completed.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "router/router_actor.hpp"

namespace troupe::router {

namespace {

/// Fails `broadcast` if any of its calls has failed. `node_name` returns the name of a node.
template <class NodeName>
void summarize_failures(outgoing_call& broadcast, NodeName node_name) {
  const auto& calls = *broadcast.replica_calls;
  const auto has_failed = [](const call_ptr& call) { return call->failure() != nullptr; };
  const auto first = std::find_if(calls.begin(), calls.end(), has_failed);
  if (first == calls.end()) return;
  auto summary = *(*first)->failure();
  summary.message = std::to_string(std::count_if(first, calls.end(), has_failed)) + " of " +
                    std::to_string(calls.size()) + " replicas failed, among them " +
                    node_name((*first)->pinned_node) + ": " + summary.message;
  summary.is_message_public = false;  // It now names a node.
  summary.may_have_executed = std::any_of(calls.begin(), calls.end(), [](const call_ptr& call) {
    return !call->failure() || call->failure()->may_have_executed;
  });
  broadcast.fail(std::move(summary));
}

}  // namespace

void router_actor::start_broadcast(call_ptr broadcast, time_point now) {
  // The policy tells the core whether the service consists of virtual actors.
  if (!broadcast->policy.empty()) core_.declare_policy(core_.intern(broadcast->service), broadcast->policy);
  const auto nodes = core_.broadcast_targets(broadcast->service);
  if (!nodes) {
    broadcast->fail(broadcast->make_error(nodes.error().code, nodes.error().message));
    return complete_call(std::move(broadcast));
  }
  const auto outstanding = std::make_shared<std::size_t>(nodes->size());
  for (const auto node : *nodes) {
    auto call = broadcast->clone();
    call->metadata.clear();  // The envelope already contains it.
    call->pinned_node = call->replica = node;
    call->started = broadcast->started;
    call->deadline = broadcast->deadline;
    call->chain_started = broadcast->chain_started;
    call->local_parent_span = broadcast->local_parent_span;
    call->on_done = [this, broadcast, outstanding](const call_ptr&) {
      if (--*outstanding > 0) return;
      summarize_failures(*broadcast, [this](node_id failed) { return connections_.label_of(failed).name; });
      complete_call(broadcast);
    };
    broadcast->replica_calls->push_back(std::move(call));
  }
  // Copy the list, because the caller owns `broadcast` as soon as its last call has completed.
  for (auto calls = *broadcast->replica_calls; auto& call : calls) start_call(std::move(call), now);
}

}  // namespace troupe::router
