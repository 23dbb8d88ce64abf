// `troupe replay` sends the calls of a recording to a cluster, and optionally compares the responses with the
// recorded ones.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include <troupe/reflection/json.hpp>

#include "../load_run.hpp"
#include "../number_between.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "load/response_diff.hpp"
#include "reflection/redaction.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::command {

namespace {

using traffic::recorded_call;

struct replay_options {
  std::string file;
  double speed = 1;
  std::vector<std::string> methods;
  std::vector<std::string> ignored_fields;
  bool allow_non_idempotent = false;
  bool compare = false;
  bool list = false;
  load_options load;
};

nlohmann::ordered_json recorded_json(capnp::DynamicStruct::Reader message) {
  const auto text = value_or_throw(reflection::to_json_text(message));
  auto value = nlohmann::ordered_json::parse(text, nullptr, false);
  if (value.is_discarded()) value = text;  // Parsing fails if a `Text` field contains invalid UTF-8.
  return value;
}

void list_recorded(const traffic::recording& recording) {
  for (const auto& recorded : recording.calls) {
    const auto status = code_from_wire(recorded.metadata().getCode());
    auto line =
        nlohmann::ordered_json::object({{"offsetMicros", to_micros(recorded.arrived)},
                                        {"node", recording.replicas[recorded.metadata().getReplica()]},
                                        {"method", recorded.method->info.name},
                                        {"params", recorded_json(recorded.params())},
                                        {"code", to_string(status)}});
    if (status == code::ok) line["results"] = recorded_json(recorded.results());
    std::puts(format_json(line, layout::one_line).c_str());
  }
}

/// Collects the differences between recorded and replayed responses, grouped by method and field.
class response_differences {
 public:
  void compare(const recorded_call& recorded, const any_response& replayed,
               const std::vector<std::string>& ignored_fields) {
    const auto recorded_code = code_from_wire(recorded.metadata().getCode());
    const auto replayed_code = replayed ? code::ok : replayed.error().code;
    std::vector<traffic::response_diff> diffs;
    const auto decoded = wire::catch_kj_errors("cannot decode the response", [&] {
      if (recorded_code != replayed_code)
        diffs.push_back({"", to_string(recorded_code), to_string(replayed_code)});
      else if (replayed)
        diffs = traffic::diff_responses(recorded.results(),
                                        replayed->getAs<capnp::DynamicStruct>(recorded.method->results),
                                        ignored_fields);
    });
    if (!decoded) diffs.push_back({"", to_string(recorded_code), decoded.error().message});
    count_ += diffs.empty() ? 0 : 1;
    for (const auto& diff : diffs)
      ++groups_.try_emplace({recorded.method->info.name, diff.path}, diff_group{&recorded, diff})
            .first->second.calls;
  }

  std::uint64_t count() const { return count_; }

  void print() const {
    if (count_ == 0) return print_line("\nall responses match the recording");
    const auto truncate = [](const std::string& text) {
      return text.size() > 60 ? text.substr(0, 57) + "..." : text;
    };
    table output(
        {{"METHOD"}, {"FIELD"}, {"CALLS", align::right}, {"FIRST REQUEST"}, {"RECORDED"}, {"REPLAYED"}});
    for (const auto& [key, group] : groups_)
      output.add_row({key.first, key.second.empty() ? "(whole response)" : key.second,
                      std::to_string(group.calls),
                      truncate(format_json(recorded_json(group.first_call->params()), layout::one_line)),
                      truncate(group.first_diff.recorded), truncate(group.first_diff.replayed)});
    print_line("");
    output.print();
  }

  void add_to(nlohmann::ordered_json& report) const {
    report["differing"] = count_;
    auto& differences = report["differences"] = nlohmann::ordered_json::array();
    for (const auto& [key, group] : groups_)
      differences.push_back({{"method", key.first},
                             {"field", key.second},
                             {"calls", group.calls},
                             {"params", recorded_json(group.first_call->params())},
                             {"recorded", group.first_diff.recorded},
                             {"replayed", group.first_diff.replayed}});
  }

 private:
  struct diff_group {
    const recorded_call* first_call = nullptr;
    traffic::response_diff first_diff;
    std::uint64_t calls = 0;
  };

  std::map<std::pair<std::string, std::string>, diff_group> groups_;
  std::uint64_t count_ = 0;
};

/// Finds the method of `target` that a recorded call refers to. It matches by interface id and ordinal,
/// because the method may have been renamed. Returns null if the method was removed or has become a streaming
/// method.
const reflection::method_view* find_target_method(const recorded_call& recorded,
                                                  const reflection::interface_view& target) {
  const auto* const found = target.find(recorded.method->info.interface_id, recorded.method->info.ordinal);
  return found != nullptr && !found->result_item_type && !found->param_item_type ? found : nullptr;
}

bool has_redacted_fields(capnp::Type type, std::vector<capnp::Type>& visited) {
  while (type.isList()) type = type.asList().getElementType();
  if (!type.isStruct() || std::find(visited.begin(), visited.end(), type) != visited.end()) return false;
  visited.push_back(type);
  for (const auto field : type.asStruct().getFields())
    if (!reflection::may_be_shown(field) || has_redacted_fields(field.getType(), visited)) return true;
  return false;
}

/// Returns true if `method` is read-only, or is idempotent and has no secret parameters. Recordings omit
/// secret parameters, so replaying such a call would have a different effect, such as setting a password to
/// the empty string.
bool is_safe_to_replay(const reflection::method_view& method) {
  std::vector<capnp::Type> visited;
  const auto idempotency = method.info.traits.idempotency;
  return idempotency != rpc::idempotency::none &&
         (idempotency != rpc::idempotency::idempotent || !has_redacted_fields(method.params, visited));
}

/// Throws `command_error` if `recording` calls a method that `target` lacks or that is unsafe to replay, or
/// if the replay would take over a year. Such calls are not skipped automatically, because that would change
/// the workload; the user can exclude them with --only.
void check_replayable(const traffic::recording& recording, const reflection::interface_view& target,
                      const replay_options& options) {
  std::set<std::string> missing, non_idempotent, replayable;
  for (const auto& recorded : recording.calls) {
    const auto& recorded_method = recorded.method->info;
    const auto* const target_method = find_target_method(recorded, target);
    if (target_method == nullptr)
      missing.insert(recorded_method.name);
    else if (!options.allow_non_idempotent &&
             !(is_safe_to_replay(*recorded.method) && is_safe_to_replay(*target_method)))
      non_idempotent.insert(recorded_method.name);
    else
      replayable.insert(recorded_method.name);
  }
  const auto join_names = [](const std::set<std::string>& methods) {
    return join_strings({methods.begin(), methods.end()}, ",");
  };
  const auto hint =
      replayable.empty() ? "" : "; use --only " + join_names(replayable) + " to replay the other methods";
  if (!missing.empty())
    throw command_error(exit_not_found, target.service() + " has no unary method " + join_names(missing) +
                                            " in this cluster" + hint);
  if (!non_idempotent.empty())
    throw command_error(exit_usage, options.file + " contains calls that are not safe to replay (" +
                                        join_names(non_idempotent) +
                                        "); pass --non-idempotent to execute them again" + hint);
  if (to_seconds(recording.calls.back().arrived) / options.speed > to_seconds(365 * 24h))
    throw command_error(exit_usage, "the replay would take more than a year; increase --speed");
}

traffic::recording calls_to_replay(const replay_options& options) {
  auto recording = open_recording(options.file);
  if (options.methods.empty()) return recording;
  std::set<const reflection::method_view*> selected;
  for (const auto& name : options.methods) selected.insert(&find_method(recording.interface, name));
  std::erase_if(recording.calls,
                [&](const recorded_call& recorded) { return !selected.contains(recorded.method); });
  if (recording.calls.empty())
    throw command_error(exit_not_found,
                        options.file + " contains no calls to " + join_strings(options.methods));
  return recording;
}

void run_replay(const common_options& common, const replay_options& options) {
  const auto recording = calls_to_replay(options);
  if (options.list) return list_recorded(recording);
  connection cluster(common);
  const auto target = cluster.describe(recording.interface.service());
  check_replayable(recording, target, options);

  response_differences differences;
  load::plan plan{.max_calls = recording.calls.size()};
  call_source source;
  source.make_call = [&, client =
                             cluster.observer().dynamic_client()](std::uint64_t number) -> result<any_call> {
    const auto& recorded = recording.calls[number];
    const auto& method = *find_target_method(recorded, target);
    try {
      return client.start(method, recorded.metadata().getParams().getAs<capnp::DynamicStruct>(method.params));
    } catch (const kj::Exception& exception) {
      return error{code::data_loss, "the recorded parameters do not match " + method.signature() + ": " +
                                        wire::describe_exception(exception)};
    }
  };
  if (options.load.concurrency == 0)
    plan.scheduled_time = [&](std::uint64_t number) {
      return from_seconds(to_seconds(recording.calls[number].arrived - recording.calls.front().arrived) /
                          options.speed);
    };
  if (options.compare)
    source.on_complete = [&](std::uint64_t number, const any_response& replayed) {
      differences.compare(recording.calls[number], replayed, options.ignored_fields);
    };
  const load_run run(cluster, target.service(), options.load, std::move(plan), source);

  if (common.format == format::json) {
    auto report = run.as_json();
    if (options.compare) differences.add_to(report);
    print_json(report);
  } else {
    run.print();
    if (options.compare) differences.print();
  }
  const auto calls_sent = std::to_string(run.total().calls);
  std::vector<std::string> failures;
  if (run.total().calls < recording.calls.size())
    failures.push_back("interrupted after " + calls_sent + " calls");
  if (differences.count() > 0)
    failures.push_back(std::to_string(differences.count()) + " of " + calls_sent +
                       " responses differ from the recording");
  run.finish(std::move(failures));
}

}  // namespace

void add_replay_command(command_line& cli) {
  const auto options = std::make_shared<replay_options>();
  auto* command =
      cli.add_command("replay", "Replay recorded calls against a cluster and compare the responses",
                      "  # Replay at ten times the recorded rate and check the latency\n"
                      "  troupe replay cart.calls --speed 10 --expect p99=5ms\n\n"
                      "  # Replay one call at a time, in order, and compare the responses\n"
                      "  troupe replay cart.calls --concurrency 1 --compare --ignore servedBy\n\n"
                      "  # Replay one method against another cluster\n"
                      "  troupe replay cart.calls --only get --address 10.0.0.7:7000\n\n"
                      "The calls are real: replaying an idempotent write overwrites the current data with\n"
                      "the recorded values.\n",
                      [&common = cli.common, options] { run_replay(common, *options); });
  command->add_option("FILE", options->file, "recording created by 'troupe record'")->required();
  auto* const speed_option = command
                                 ->add_option("--speed", options->speed,
                                              "replay speed as a multiple of the recorded rate (default: 1)")
                                 ->check(number_between("0.001", "1000000"));
  command->add_option("--only", options->methods, "replay only these methods, such as get,add")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("METHOD");
  command->add_flag(
      "--non-idempotent", options->allow_non_idempotent,
      "also replay non-idempotent calls, and writes whose parameters were redacted in the recording");
  auto* const compare_flag = command->add_flag(
      "--compare", options->compare, "compare responses with the recording and exit with 1 if any differ");
  command
      ->add_option("--ignore", options->ignored_fields,
                   "response fields to exclude from the comparison, such as servedBy,items.count")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("FIELD")
      ->needs(compare_flag);
  command
      ->add_flag("--list", options->list,
                 "print each recorded call as a line of JSON instead of replaying it")
      ->excludes(compare_flag);
  add_load_options(command, options->load)->excludes(speed_option);
}

}  // namespace troupe::command
