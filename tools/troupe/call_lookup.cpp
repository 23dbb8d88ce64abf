#include "call_lookup.hpp"

#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>

#include "admin_json.hpp"
#include "call_tree.hpp"
#include "output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using wire::text_of;

std::string format_attempt_count(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " attempt" : " attempts");
}

void print_score_terms(admin::Attempt::Reader attempt, std::size_t number) {
  std::string sum;
  for (const auto term : attempt.getTerms())
    if (term.getValue() * term.getWeight() > 0)
      sum += (sum.empty() ? "" : " + ") + text_of(term.getName()) + " " + format_fixed(term.getValue(), 2) +
             " x " + format_fixed(term.getWeight(), 2);
  if (attempt.getTerms().size() == 0) return;
  std::printf("replica score for attempt %zu (lower is better): %s\n", number,
              sum.empty() ? "0 (no penalties)" : sum.c_str());
}

void print_call(admin::RecentCall::Reader call, const std::string& caller) {
  std::printf("%s: %s.%s called by %s, %s\n", call.getName().cStr(), call.getService().cStr(),
              call.getMethod().cStr(), caller.c_str(), call.getCode().cStr());
  std::printf("%s in %s (timeout %s), %s ago; idempotency %s, policy %s; record reason: %s\n",
              format_attempt_count(call.getAttempts().size()).c_str(),
              format_micros(call.getElapsedMicros()).c_str(), format_micros(call.getTimeoutMicros()).c_str(),
              format_micros(call.getAgoMicros()).c_str(), call.getIdempotency().cStr(),
              call.getPolicy().cStr(), call.getRecordReason().cStr());
  if (call.getActorKey().size() > 0) print_line("actor key: " + text_of(call.getActorKey()));
  if (call.getUser().size() > 0) print_line("user: " + text_of(call.getUser()));
  if (call.getResumption().size() > 0)
    print_line("This call resumes the stream of " + text_of(call.getResumption()) + ".");
  if (call.getMessage().size() > 0) print_line(call.getMessage().cStr());
  table attempts({{"#", align::right},
                  {"NODE"},
                  {"ADDRESS"},
                  {"START", align::right},
                  {"CHAIN AGE", align::right},
                  {"ELAPSED", align::right},
                  {"SCORE", align::right},
                  {"PICK REASON"},
                  {"OUTCOME"},
                  {"NEXT STEP"}});
  std::size_t number = 0;
  for (const auto attempt : call.getAttempts())
    attempts.add_row({std::to_string(++number), text_of(attempt.getNode()), text_of(attempt.getAddress()),
                      format_micros(attempt.getStartedMicros()),
                      format_micros(call.getChainAgeMicros() + attempt.getStartedMicros()),
                      format_micros(attempt.getElapsedMicros()),
                      attempt.getScore() < 0 ? "trial" : format_fixed(attempt.getScore(), 3),
                      text_of(attempt.getPickReason()), text_of(attempt.getOutcomeDetail()),
                      text_of(attempt.getNextStep())});
  if (number > 0) attempts.print();
  if (text_of(call.getPolicy()) == rpc::owner_policy) return;  // virtual actor calls are not scored
  number = 0;
  for (const auto attempt : call.getAttempts()) print_score_terms(attempt, ++number);
}

}  // namespace

found_call find_call(const connection& cluster, const std::string& call_id, const std::string& node) {
  std::string not_recorded_message, denied_message;
  for (const auto& member : cluster.live_members(node)) {
    auto reply = cluster.admin()
                     .explainCall(call_id)
                     .to_node(member.id.node)
                     .timeout(admin_call_timeout)
                     .result()
                     .wait();
    if (reply) return {member.name, std::move(reply)};
    const auto& failure = reply.error();
    if (failure.code == code::not_found && failure.message.find("was not made by") == std::string::npos)
      not_recorded_message = failure.message;
    if (failure.code == code::permission_denied) denied_message = failure.message;
  }
  if (!denied_message.empty()) throw command_error(exit_failed, denied_message);
  if (!not_recorded_message.empty()) throw command_error(exit_not_found, not_recorded_message);
  throw command_error(exit_not_found,
                      "call " + call_id +
                          " was not made by any reachable node, and only the caller keeps a record of a "
                          "call. The caller may have exited; if it was a command such "
                          "as 'troupe call', its error message has all the details");
}

void explain_call(const common_options& common, const connection& cluster, const std::string& call_id,
                  const std::string& node) {
  const auto found = find_call(cluster, call_id, node);
  std::optional<call_tree> tree;
  if (node.empty()) tree.emplace(cluster, text_of(found.reply->getCall().getTrace()));
  if (common.format == format::table) {
    print_call(found.reply->getCall(), found.caller);
    if (!tree || !tree->has_nested_calls()) return;
    std::puts("\nrecorded calls in the same trace:");
    return tree->print();
  }
  auto output = nlohmann::ordered_json::object({{"from", found.caller}});
  output.update(to_json(capnp::DynamicStruct::Reader(found.reply->getCall())));
  if (tree) output["hops"] = tree->as_json();
  print_json(output);
}

}  // namespace troupe::command
