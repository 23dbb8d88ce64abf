// replay: recorded calls once more, and whether they are answered as they were.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/reflection/json.hpp>

#include "../../lib/number_between.hpp"
#include "../load_run.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "reflection/redaction.hpp"
#include "traffic/response_diff.hpp"

namespace troupe::command {

namespace {

using traffic::recorded_call;

struct replay_options {
  std::string file;
  double pace = 1;
  std::vector<std::string> only;
  std::vector<std::string> ignored;
  bool unsafe = false;
  bool compare = false;
  bool list = false;
  load_options load;
};

nlohmann::ordered_json recorded_json(capnp::DynamicStruct::Reader part) {
  const auto text = take(reflection::to_json_text(part));
  auto value = nlohmann::ordered_json::parse(text, nullptr, false);
  if (value.is_discarded()) value = text;  // it has a Text that is not UTF-8
  return value;
}

void list_recorded(const traffic::recording& all) {
  for (const auto& each : all.calls) {
    const auto how = code_from_wire(each.facts().getCode());
    auto line = nlohmann::ordered_json::object({{"offsetMicros", to_micros(each.arrived)},
                                                {"node", all.replicas[each.facts().getReplica()]},
                                                {"method", each.method->info.name},
                                                {"params", recorded_json(each.params())},
                                                {"code", to_string(how)}});
    if (how == code::ok) line["results"] = recorded_json(each.results());
    std::puts(json_text(line, layout::one_line).c_str());
  }
}

/// The answers that differ, by method and field.
class changed_answers {
 public:
  void compare(const recorded_call& was, const traffic::any_response& is,
               const std::vector<std::string>& ignored) {
    const auto before = code_from_wire(was.facts().getCode());
    const auto now = is ? code::ok : is.error().code;
    std::vector<traffic::response_diff> found;
    const auto read = wire::catching_kj("unreadable", [&] {
      if (before != now)
        found.push_back({"", to_string(before), to_string(now)});
      else if (is)
        found = traffic::diff_responses(was.results(), is->getAs<capnp::DynamicStruct>(was.method->results),
                                        ignored);
    });
    if (!read) found.push_back({"", to_string(before), read.error().message});
    count_ += found.empty() ? 0 : 1;
    for (const auto& each : found)
      ++kinds_.try_emplace({was.method->info.name, each.path}, kind{&was, each}).first->second.calls;
  }

  std::uint64_t count() const { return count_; }

  void print() const {
    if (count_ == 0) return print_line("\nall answers are as recorded");
    const auto cut = [](const std::string& text) {
      return text.size() > 60 ? text.substr(0, 57) + "..." : text;
    };
    table shown({{"METHOD"}, {"DIFFERS IN"}, {"CALLS", align::right}, {"THE FIRST"}, {"WAS"}, {"IS"}});
    for (const auto& [where, each] : kinds_)
      shown.add({where.first, where.second.empty() ? "(the answer)" : where.second,
                 std::to_string(each.calls),
                 cut(json_text(recorded_json(each.first->params()), layout::one_line)), cut(each.how.was),
                 cut(each.how.is)});
    print_line("");
    shown.print();
  }

  void add_to(nlohmann::ordered_json& report) const {
    report["differing"] = count_;
    auto& all = report["differences"] = nlohmann::ordered_json::array();
    for (const auto& [where, each] : kinds_)
      all.push_back({{"method", where.first},
                     {"field", where.second},
                     {"calls", each.calls},
                     {"params", recorded_json(each.first->params())},
                     {"recorded", each.how.was},
                     {"replayed", each.how.is}});
  }

 private:
  struct kind {
    const recorded_call* first = nullptr;
    traffic::response_diff how;
    std::uint64_t calls = 0;
  };

  std::map<std::pair<std::string, std::string>, kind> kinds_;
  std::uint64_t count_ = 0;
};

/// As the wire knows a method: it may have been renamed. Null: it is gone.
const reflection::method_view* counterpart(const recorded_call& of, const reflection::interface_view& in) {
  const auto* const found = in.find(of.method->info.interface_id, of.method->info.ordinal);
  return found != nullptr && !found->result_item_type && !found->param_item_type ? found : nullptr;
}

bool has_blanks(capnp::Type type, std::vector<capnp::Type>& seen) {
  while (type.isList()) type = type.asList().getElementType();
  if (!type.isStruct() || std::find(seen.begin(), seen.end(), type) != seen.end()) return false;
  seen.push_back(type);
  for (const auto each : type.asStruct().getFields())
    if (!reflection::may_be_shown(each) || has_blanks(each.getType(), seen)) return true;
  return false;
}

/// Without its secrets an idempotent call is another one: it would set a password to nothing.
bool may_be_replayed(const reflection::method_view& method) {
  std::vector<capnp::Type> seen;
  const auto idempotency = method.info.traits.idempotency;
  return idempotency != rpc::idempotency::none &&
         (idempotency != rpc::idempotency::idempotent || !has_blanks(method.params, seen));
}

/// Before any call is made: a part of a recording is another load, so none is left out unasked.
void check_replay(const traffic::recording& all, const reflection::interface_view& target,
                  const replay_options& wanted) {
  std::set<std::string> gone, unsafe, others;
  for (const auto& each : all.calls) {
    const auto& was = each.method->info;
    const auto* const is = counterpart(each, target);
    if (is == nullptr)
      gone.insert(was.name);
    else if (!wanted.unsafe && !(may_be_replayed(*each.method) && may_be_replayed(*is)))
      unsafe.insert(was.name);
    else
      others.insert(was.name);
  }
  const auto names = [](const std::set<std::string>& of) { return joined({of.begin(), of.end()}, ","); };
  const auto instead = others.empty() ? "" : "; --only " + names(others) + " replays the rest";
  if (!gone.empty())
    throw stopped(nothing_there, target.service() + " has no " + names(gone) + " here" + instead);
  if (!unsafe.empty())
    throw stopped(usage_error, wanted.file + " has calls that are not safe to repeat, of " + names(unsafe) +
                                   ": --non-idempotent executes them once more" + instead);
  if (to_seconds(all.calls.back().arrived) / wanted.pace > to_seconds(365 * 24h))
    throw stopped(usage_error, "that would take more than a year: say a higher --speed");
}

traffic::recording calls_to_replay(const replay_options& wanted) {
  auto all = open_recording(wanted.file);
  if (wanted.only.empty()) return all;
  std::set<const reflection::method_view*> kept;
  for (const auto& name : wanted.only) kept.insert(&find_method(all.interface, name));
  std::erase_if(all.calls, [&](const recorded_call& each) { return !kept.contains(each.method); });
  if (all.calls.empty()) throw stopped(nothing_there, wanted.file + " has no call of " + joined(wanted.only));
  return all;
}

void replay(const common_options& common, const replay_options& wanted) {
  const auto all = calls_to_replay(wanted);
  if (wanted.list) return list_recorded(all);
  connection to(common);
  const auto target = to.describe(all.interface.service());
  check_replay(all, target, wanted);

  changed_answers changed;
  traffic::plan plan{.calls = all.calls.size()};
  plan.make = [&, by = to.observer().dynamic_client()](std::uint64_t number) -> result<traffic::any_call> {
    const auto& was = all.calls[number];
    const auto& method = *counterpart(was, target);
    try {
      return by.start(method, was.facts().getParams().getAs<capnp::DynamicStruct>(method.params));
    } catch (const kj::Exception& problem) {
      return error{code::data_loss,
                   "what was recorded does not fit " + method.signature() + ": " + wire::reason_of(problem)};
    }
  };
  if (wanted.load.in_flight == 0)
    plan.due = [&](std::uint64_t number) {
      return from_seconds(to_seconds(all.calls[number].arrived - all.calls.front().arrived) / wanted.pace);
    };
  if (wanted.compare)
    plan.ended = [&](std::uint64_t number, const traffic::any_response& is) {
      changed.compare(all.calls[number], is, wanted.ignored);
    };
  const load_run run(to, target.service(), wanted.load, std::move(plan));

  if (common.format == format::json) {
    auto report = run.as_json();
    if (wanted.compare) changed.add_to(report);
    print_json(report);
  } else {
    run.print();
    if (wanted.compare) changed.print();
  }
  const auto made = std::to_string(run.all().calls);
  std::vector<std::string> complaints;
  if (run.all().calls < all.calls.size()) complaints.push_back("interrupted after " + made + " calls");
  if (changed.count() > 0)
    complaints.push_back(std::to_string(changed.count()) + " of " + made + " answers differ");
  run.conclude(std::move(complaints));
}

}  // namespace

void add_replay_command(command_line& to) {
  const auto wanted = std::make_shared<replay_options>();
  auto* command = to.add_command(
      "replay", "Makes recorded calls again, in any cluster, and shows which answers differ.",
      "  troupe replay cart.calls --speed 10 --expect p99=5ms\n"
      "  troupe replay cart.calls --concurrency 1 --compare --ignore servedBy  in their order\n"
      "  troupe replay cart.calls --only get --address 10.0.0.7:7000\n"
      "\nThe calls are real: an idempotent one puts back what it wrote when it was recorded.\n",
      [&common = to.common, wanted] { replay(common, *wanted); });
  command->add_option("FILE", wanted->file, "of troupe record")->required();
  auto* const pace = command->add_option("--speed", wanted->pace, "so many times as fast as they came")
                         ->check(number_between("0.001", "1000000"));
  command->add_option("--only", wanted->only, "calls of these methods: get,add")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("METHOD");
  command->add_flag("--non-idempotent", wanted->unsafe,
                    "also those that are neither readOnly nor idempotent");
  auto* const compare =
      command->add_flag("--compare", wanted->compare, "the exit code is 1 where an answer differs");
  command->add_option("--ignore", wanted->ignored, "fields of answers that may differ: servedBy,items.count")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("FIELD")
      ->needs(compare);
  command->add_flag("--list", wanted->list, "makes no call: prints each as a line of JSON")
      ->excludes(compare);
  add_load_options(command, wanted->load)->excludes(pace);
}

}  // namespace troupe::command
