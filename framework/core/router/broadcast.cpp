#include "router/broadcast.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace troupe::router {

namespace {

/// Fails `broadcast` if any of its calls has failed.
void summarize_failures(outgoing_call& broadcast, const std::function<std::string(node_id)>& name_of) {
  const auto& calls = *broadcast.replica_calls;
  const auto has_failed = [](const call_ptr& call) { return call->failure() != nullptr; };
  const auto first = std::find_if(calls.begin(), calls.end(), has_failed);
  if (first == calls.end()) return;
  auto summary = *(*first)->failure();
  summary.message = std::to_string(std::count_if(first, calls.end(), has_failed)) + " of " +
                    std::to_string(calls.size()) + " replicas failed, among them " +
                    name_of((*first)->spec.pinned_node) + ": " + summary.message;
  summary.is_message_public = false;  // It now names a node.
  summary.may_have_executed = std::any_of(calls.begin(), calls.end(), [](const call_ptr& call) {
    return !call->failure() || call->failure()->may_have_executed;
  });
  broadcast.fail(std::move(summary));
}

}  // namespace

std::vector<call_ptr> split_broadcast(const call_ptr& broadcast, std::span<const node_id> nodes,
                                      std::function<std::string(node_id)> name_of,
                                      std::function<void(call_ptr)> on_complete) {
  const std::function<void(call_ptr)> on_done =
      [broadcast, name_of = std::move(name_of), on_complete = std::move(on_complete),
       outstanding = std::make_shared<std::size_t>(nodes.size())](const call_ptr&) {
        if (--*outstanding > 0) return;
        summarize_failures(*broadcast, name_of);
        on_complete(broadcast);
      };
  for (const auto node : nodes) {
    auto call = broadcast->clone();
    call->metadata.clear();  // The envelope already contains it.
    call->spec.pinned_node = call->replica = node;
    call->started = broadcast->started;
    call->on_done = on_done;
    broadcast->replica_calls->push_back(std::move(call));
  }
  return *broadcast->replica_calls;
}

}  // namespace troupe::router
