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

std::string many_attempts(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " attempt" : " attempts");
}

void print_terms(admin::Attempt::Reader of, std::size_t number) {
  std::string sum;
  for (const auto term : of.getTerms())
    if (term.getValue() * term.getWeight() > 0)
      sum += (sum.empty() ? "" : " + ") + text_of(term.getName()) + " " + fixed(term.getValue(), 2) + " x " +
             fixed(term.getWeight(), 2);
  if (of.getTerms().size() == 0) return;
  std::printf("score of attempt %zu: %s\n", number, sum.empty() ? "0: nothing against it" : sum.c_str());
}

void print_call(admin::RecentCall::Reader call, const std::string& from) {
  std::printf("%s: %s.%s by %s, %s\n", call.getName().cStr(), call.getService().cStr(),
              call.getMethod().cStr(), from.c_str(), call.getCode().cStr());
  std::printf("%s, %s of %s, %s ago; idempotency %s, policy %s; kept as: %s\n",
              many_attempts(call.getAttempts().size()).c_str(),
              duration_text(call.getElapsedMicros()).c_str(), duration_text(call.getTimeoutMicros()).c_str(),
              duration_text(call.getAgoMicros()).c_str(), call.getIdempotency().cStr(),
              call.getPolicy().cStr(), call.getRecordReason().cStr());
  if (call.getResumption().size() > 0)
    print_line("It goes on with the stream of " + text_of(call.getResumption()) + ".");
  if (call.getMessage().size() > 0) print_line(call.getMessage().cStr());
  table shown({{"#", align::right},
               {"NODE"},
               {"ADDRESS"},
               {"AFTER", align::right},
               {"AGE", align::right},
               {"TOOK", align::right},
               {"SCORE", align::right},
               {"WHY CHOSEN"},
               {"OUTCOME"},
               {"WHAT FOLLOWED"}});
  std::size_t number = 0;
  for (const auto one : call.getAttempts())
    shown.add({std::to_string(++number), text_of(one.getNode()), text_of(one.getAddress()),
               duration_text(one.getStartedMicros()),
               duration_text(call.getChainAgeMicros() + one.getStartedMicros()),
               duration_text(one.getElapsedMicros()), one.getScore() < 0 ? "trial" : fixed(one.getScore(), 3),
               text_of(one.getPickReason()), text_of(one.getOutcomeDetail()), text_of(one.getNextStep())});
  if (number > 0) shown.print();
  if (text_of(call.getPolicy()) == rpc::owner_policy) return;  // no score has decided
  number = 0;
  for (const auto one : call.getAttempts()) print_terms(one, ++number);
}

}  // namespace

found_call find_call(const connection& to, const std::string& call, const std::string& node) {
  std::string forgotten, denied;
  for (const auto& one : to.answering(node)) {
    auto told = to.admin().explainCall(call).to_node(one.id.node).timeout(ask_within).wait();
    if (told) return {one.name, std::move(told)};
    const auto& why = told.error();
    if (why.code == code::not_found && why.message.find("was not made by") == std::string::npos)
      forgotten = why.message;
    if (why.code == code::permission_denied) denied = why.message;
  }
  if (!denied.empty()) throw stopped(failed, denied);
  if (!forgotten.empty()) throw stopped(nothing_there, forgotten);
  throw stopped(nothing_there,
                "call " + call +
                    " was made by none of the nodes that answer: by one that has ended since, or "
                    "by a command such as troupe call, whose error tells all there is");
}

void explain_call(const common_options& common, const connection& to, const std::string& call,
                  const std::string& node) {
  const auto found = find_call(to, call, node);
  std::optional<call_tree> hops;
  if (node.empty()) hops.emplace(to, text_of(found.told->getCall().getTrace()));
  if (common.format == format::table) {
    print_call(found.told->getCall(), found.by);
    if (!hops || !hops->has_several_levels()) return;
    std::puts("\nwhat nodes remember of its trace:");
    return hops->print();
  }
  auto shown = nlohmann::ordered_json::object({{"from", found.by}});
  shown.update(to_json(capnp::DynamicStruct::Reader(found.told->getCall())));
  if (hops) shown["hops"] = hops->as_json();
  print_json(shown);
}

}  // namespace troupe::command
