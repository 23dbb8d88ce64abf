// record: the calls that the replicas of a service execute, into a file.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "../../lib/until_interrupted.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "traffic/recording.hpp"

namespace troupe::command {

namespace {

struct record_options {
  std::string what;  // a service, or one with a method
  std::string file;
  std::string node;
  std::uint32_t one_in = 1;
  std::uint32_t calls = 1'000'000;
  duration lasts = duration::max();
};

using recorded_stream = stream_response<admin::Admin::RecordResults, admin::RecordedItem>;

/// From the replicas' streams to the file, on the command's own thread: the disk keeps no link waiting.
struct recorded_streams {
  std::vector<std::string> replicas;
  std::vector<recorded_stream> streams;
  traffic::recording_writer file;
  std::uint32_t max_calls = 0;
  std::set<std::size_t> ended;
  std::uint64_t calls = 0;
  std::uint64_t missed = 0;

  bool goes_on() const { return calls < max_calls && ended.size() < streams.size(); }

  /// Some of what has come from each. False: that was nothing.
  bool write_some() {
    constexpr int rounds = 1000;
    bool any = false;
    for (std::size_t i = 0; i < streams.size(); ++i)
      for (int k = 0; k < rounds && goes_on() && !ended.contains(i) && write_next(i); ++k) any = true;
    take(file.flush());
    return any;
  }

  bool write_next(std::size_t replica) {
    auto next = streams[replica].next();
    if (!next.await_ready()) return false;
    try {
      const auto item = next.await_resume();
      if (!item) return end(replica, "it is stopping"), false;
      if (item->isMissed()) missed += item->getMissed();
      if (item->isCall()) file.add(item->getCall(), static_cast<std::uint16_t>(replica)), ++calls;
      return true;
    } catch (const call_failed& broke) {
      return end(replica, broke.error().message), false;
    }
  }

  void end(std::size_t replica, const std::string& why) {
    ended.insert(replica);
    std::fprintf(stderr, "troupe: %s records no more: %s\n", replicas[replica].c_str(),
                 printable(why).c_str());
  }
};

recorded_streams begin_recording(const connection& to, const record_options& wanted) {
  const auto named = to.target_of(wanted.what);
  const auto interface = to.describe(named.service);
  if (!named.method.empty())
    if (const auto& method = find_method(interface, named.method);
        method.result_item_type || method.param_item_type)
      throw stopped(usage_error, wanted.what + " has a stream: calls are recorded that have one answer");
  const auto asked = wanted.node.empty() ? to.serving(named.service) : to.answering(wanted.node);
  auto streams = fan_out(asked, [&](const auto& one) {
    return to.admin().record(named.service, named.method, wanted.one_in).to_node(one.id.node);
  });
  std::vector<std::string> names;
  for (const auto& each : streams) {
    names.push_back(asked[names.size()].name);
    if (!each && each.error().code == code::unimplemented)
      throw stopped(failed,
                    "the release of " + names.back() + " cannot record: choose a newer one by --node");
    if (!each)
      throw stopped(exit_code_of(each.error()),
                    "cannot record at " + names.back() + ": " + each.error().message);
  }
  return {names, std::move(streams),
          take(traffic::recording_writer::create(wanted.file, interface, wanted.one_in, names)),
          wanted.calls};
}

void record_calls(const common_options& common, const record_options& wanted) {
  const connection to(common);
  auto all = begin_recording(to, wanted);
  progress_line progress;
  for (const until_interrupted running(wanted.lasts); running.goes_on() && all.goes_on();) {
    if (all.write_some()) continue;
    progress.show(std::to_string(all.calls) + " calls; Ctrl-C ends it");
    running.pause(10ms);
  }
  (void)all.write_some();
  progress.show("");
  if (all.missed > 0)
    std::fprintf(stderr,
                 "troupe: %s calls are missing: too long, or too many at once (--sample takes fewer)\n",
                 std::to_string(all.missed).c_str());
  if (all.calls == 0) {
    std::remove(wanted.file.c_str());
    throw stopped(failed, "no call of " + wanted.what + " was recorded: troupe top shows what is called");
  }
  print_outcome(
      common,
      std::to_string(all.calls) + " calls of " + wanted.what + " at " + joined(all.replicas) + " are in " +
          wanted.file,
      nlohmann::ordered_json::object(
          {{"file", wanted.file}, {"calls", all.calls}, {"missed", all.missed}, {"replicas", all.replicas}}));
}

}  // namespace

void add_record_command(command_line& to) {
  const auto wanted = std::make_shared<record_options>();
  auto* command = to.add_command(
      "record", "Writes the calls of a service and their answers to a file, without their secrets.",
      "  troupe record shop.Cart cart.calls --duration 1m\n"
      "  troupe record shop.Cart.get cart.calls --sample 100 --node cart-2\n"
      "  troupe replay cart.calls --list                  what is in it\n"
      "\nNodes consent by their option allow_recording, and leave out what is marked $Troupe.secret.\n",
      [&common = to.common, wanted] { record_calls(common, *wanted); });
  command->add_option("SERVICE[.METHOD]", wanted->what, "as troupe services shows it")->required();
  command->add_option("FILE", wanted->file, "a new one, that only you may read")->required();
  command->add_option("--node", wanted->node, "only at this replica")->type_name("NODE");
  command->add_option("--sample", wanted->one_in, "a sample: of so many calls one")
      ->check(CLI::Range(1, 1'000'000));
  add_duration(command, "--duration", wanted->lasts, "how long to go on; until Ctrl-C unless said");
  command->add_option("--calls", wanted->calls, "it ends with so many")
      ->check(CLI::Range(1, 1'000'000'000))
      ->capture_default_str();
}

}  // namespace troupe::command
