#include "server/request_head.hpp"

#include <algorithm>
#include <utility>

#include "base/rpc/call_chain.hpp"
#include "runtime/clock.hpp"

namespace troupe::server {

admission::flow_id request_head::flow() const {
  if (origin_hash != 0) return origin_hash;
  // Identify the original caller. All calls that a gateway forwards carry the gateway's node id, so for those
  // calls the caller's name is hashed in too.
  const auto origin = mix(caller->id.node.value ^ (caller->forwarded_by.empty() ? 0 : hash_of(caller->name)));
  // Keep the returned id nonzero. Calls made by this request's handler carry the id in `origin_hash`, where 0
  // denotes a top-level call.
  constexpr std::uint64_t nonzero_bit = 0x8000;
  return static_cast<admission::flow_id>(mix(origin ^ method->hash) | nonzero_bit);
}

admission::queued_request request_head::as_queued() const {
  const bool is_exempt = method->is_long_poll || method->is_streaming || attempt.admit_cycle;
  const auto depth = chain.empty() ? 0 : std::min(rpc::chain_length(chain), rpc::max_chain_length);
  return {.method = method->number,
          .criticality = attempt.criticality,
          .is_reentrant = attempt.admit_cycle,
          .depth = is_exempt ? admission::concurrency_limit::exempt : static_cast<std::uint8_t>(depth),
          .flow = flow(),
          .shedding_priority = static_cast<float>(
              rpc::effective_shedding_priority(shedding_priority, trace, runtime::wall_seconds())),
          .arrived = arrived + injected_delay,
          .chain_age = attempt.chain_age + injected_delay,
          .deadline = deadline()};
}

void request_head::reset_priority(rpc::assigned_priority priority) {
  attempt.criticality = std::min(attempt.criticality, method->criticality);
  attempt.admit_cycle = false;
  attempt.chain_age = duration::zero();
  chain = background_caller = {};
  origin_hash = 0;
  cost = rpc::no_cost;
  shedding_priority = priority;
}

void request_head::reset_arrival(time_point now) {
  injected_delay = duration::zero();
  const auto waited = now - std::exchange(arrived, now);
  attempt.remaining -= waited;
  attempt.chain_age += waited;
}

}  // namespace troupe::server
