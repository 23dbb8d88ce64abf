// What a call asks for, what is recorded of its attempts, and what the router wants done about them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/method_id.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/router/retry/attempt_outcome.hpp>
#include <troupe/rpc/idempotency.hpp>
#include <troupe/rpc/method_traits.hpp>
#include <troupe/rpc/trace_context.hpp>

namespace troupe::router {

/// A service's name, interned by the router for its life: an index, dense from 0.
using service_ref = std::uint32_t;

/// One call, as the stub asks for it: the method and what its interface declares, then what this call wants.
struct call_spec {
  service_ref service = 0;
  method_id method;
  rpc::method_traits traits;

  rpc::trace_context trace;               // with the span that it goes on from, if any
  double shedding_priority = 1;           // as that has it now
  time_point deadline{};                  // whatever the traits' timeout
  std::optional<std::uint64_t> affinity;  // hash of the affinity key
  node_id pinned_node;                    // 0: any replica; else this node or nobody
  std::string_view method_name{};         // for people; must outlive the call
  std::size_t bytes = 0;                  // of its parameters, as they travel
  std::string_view
      resumption{};       // with which stream, and why; for people, as above. Empty: it begins one, or none
  duration chain_age{0};  // since the outermost call of its chain was made; for people
  /// A hash of the original caller, if this node calls on behalf of one. Each has its own throttle.
  std::uint64_t origin = 0;
};

/// One attempt in a call's history: what errors and `explain` print.
struct attempt_record {
  node_id node;
  double score = 0;  // at the pick; lowest wins
  time_point started{};
  time_point ended{};  // == started while under way
  retry::attempt_outcome outcome =
      retry::attempt_outcome::never_sent;  // while under way: lost, as far as anybody knows
  troupe::code code = troupe::code::ok;
  std::string note;  // "overloaded", "connection lost", ...; empty on the hot path
};

// What the router wants done.
struct send_attempt {  // restamp the envelope and hand it to the link to `to`
  call_id call;
  attempt_id attempt;
  node_id to;
  std::uint8_t number = 1;               // 1 for the first attempt; one that bounced does not count
  duration remaining{0};                 // > 0
  std::uint32_t redirect_threshold = 0;  // with so many requests there already, it is to come back; 0: never
};
struct cancel_attempt {  // tell `to` that nobody waits any more
  attempt_id attempt;
  node_id to;
};
struct finish {  // `history(call)` is readable until the actor's next call in here
  call_id call;
  attempt_id winner;  // whose answer is the result; 0 when `failure` is
  error failure;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;  // of the replica whose refusal ended the call
};
struct dial {  // a link to this node is wanted; report link_up or link_down
  node_id to;
};
struct disconnect {  // the link to this node is not wanted any more; nothing is under way on it
  node_id to;
};
struct probe {  // ask `to` how busy the service is there; report load_told. An answer that never comes is
                // fine
  node_id to;
  service_ref service = 0;
};
using action = std::variant<send_attempt, cancel_attempt, finish, dial, disconnect, probe>;
using actions = std::vector<action>;

/// What came back for one attempt.
struct attempt_response {
  retry::attempt_outcome outcome = retry::attempt_outcome::responded;  // answered, refused or bounced
  troupe::code code = troupe::code::ok;  // of the application (answered) or of the refusal
  std::string_view message;              // of a refusal
  const rpc::load_report* load = nullptr;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;  // of a refusal
  node_id from{};                                           // who says so; 0: whoever was asked
  node_id owner{};  // of the virtual actor that was called, where a refusal names it
};

}  // namespace troupe::router
