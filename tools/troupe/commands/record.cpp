// `troupe record` writes the calls that a service's replicas execute to a file, for use with `troupe replay`.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "../until_interrupted.hpp"
#include "load/recording.hpp"

namespace troupe::command {

namespace {

struct record_options {
  std::string target;  // A service, or SERVICE.METHOD.
  std::string file;
  std::string node;
  std::uint32_t sample_one_in = 1;
  std::uint32_t max_calls = 1'000'000;
  duration run_time = duration::max();
};

using recorded_stream = stream_response<admin::Admin::RecordResults, admin::RecordedItem>;

/// Writes the calls that the replicas record and stream to the CLI into the recording file. It runs on the
/// main thread, so that a slow disk never blocks network I/O.
struct recording_session {
  std::vector<std::string> replicas;
  std::vector<recorded_stream> streams;
  traffic::recording_writer file;
  std::uint32_t max_calls = 0;
  std::set<std::size_t> closed_streams;
  std::uint64_t calls = 0;
  std::uint64_t missed = 0;

  bool is_active() const { return calls < max_calls && closed_streams.size() < streams.size(); }

  /// Writes the items that have already arrived to the file, up to `max_batch_size` per replica, without
  /// waiting for more. Returns false if no item had arrived.
  bool write_available() {
    constexpr int max_batch_size = 1000;
    bool wrote_any = false;
    for (std::size_t i = 0; i < streams.size(); ++i)
      for (int k = 0; k < max_batch_size && is_active() && !closed_streams.contains(i) && write_next(i); ++k)
        wrote_any = true;
    value_or_throw(file.flush());
    return wrote_any;
  }

  bool write_next(std::size_t replica) {
    auto next = streams[replica].next();
    if (!next.await_ready()) return false;
    try {
      const auto item = next.await_resume();
      if (!item) return close_stream(replica, "the node is shutting down"), false;
      if (item->isMissed()) missed += item->getMissed();
      if (item->isCall()) file.add(item->getCall(), static_cast<std::uint16_t>(replica)), ++calls;
      return true;
    } catch (const call_failed& failure) {
      return close_stream(replica, failure.error().message), false;
    }
  }

  void close_stream(std::size_t replica, const std::string& reason) {
    closed_streams.insert(replica);
    std::fprintf(stderr, "troupe: %s stopped recording: %s\n", replicas[replica].c_str(),
                 escape_control_characters(reason).c_str());
  }
};

recording_session start_recording(const connection& cluster, const record_options& options) {
  const auto target = cluster.resolve_target(options.target);
  const auto interface = cluster.describe(target.service);
  if (!target.method.empty())
    if (const auto& method = find_method(interface, target.method);
        method.result_item_type || method.param_item_type)
      throw command_error(exit_usage,
                          options.target + " is a streaming method; only unary calls can be recorded");
  const auto replicas =
      options.node.empty() ? cluster.members_serving(target.service) : cluster.live_members(options.node);
  auto streams = fan_out(replicas, [&](const auto& replica) {
    return cluster.admin()
        .record(target.service, target.method, options.sample_one_in)
        .to_node(replica.id.node);
  });
  std::vector<std::string> names;
  for (const auto& stream : streams) {
    names.push_back(replicas[names.size()].name);
    if (!stream)
      throw command_error(exit_code_of(stream.error()),
                          "cannot record on " + names.back() + ": " + stream.error().message);
  }
  return {names, std::move(streams),
          value_or_throw(
              traffic::recording_writer::create(options.file, interface, options.sample_one_in, names)),
          options.max_calls};
}

void record_calls(const common_options& common, const record_options& options) {
  const connection cluster(common);
  auto session = start_recording(cluster, options);
  progress_line progress;
  for (const until_interrupted interrupt_guard(options.run_time);
       interrupt_guard.should_continue() && session.is_active();) {
    if (session.write_available()) continue;
    progress.show(std::to_string(session.calls) + " calls recorded; press Ctrl-C to stop");
    interrupt_guard.pause(10ms);
  }
  (void)session.write_available();
  progress.show("");
  if (session.missed > 0)
    std::fprintf(stderr,
                 "troupe: %s calls were dropped because they were too large or arrived too fast; use "
                 "--sample to record fewer\n",
                 std::to_string(session.missed).c_str());
  if (session.calls == 0) {
    std::remove(options.file.c_str());
    throw command_error(exit_failed,
                        "no calls to " + options.target +
                            " were recorded; use troupe top to see which methods receive traffic");
  }
  print_outcome(common,
                "recorded " + std::to_string(session.calls) + " calls to " + options.target + " on " +
                    join_strings(session.replicas) + " in " + options.file,
                nlohmann::ordered_json::object({{"file", options.file},
                                                {"calls", session.calls},
                                                {"missed", session.missed},
                                                {"replicas", session.replicas}}));
}

}  // namespace

void add_record_command(command_line& cli) {
  const auto options = std::make_shared<record_options>();
  auto* command = cli.add_command("record", "Record the requests and responses of a service to a file",
                                  "  troupe record shop.Cart cart.calls --duration 1m\n\n"
                                  "  # Record one in 100 calls to one method on one replica\n"
                                  "  troupe record shop.Cart.get cart.calls --sample 100 --node cart-2\n\n"
                                  "  # List the calls in a recording\n"
                                  "  troupe replay cart.calls --list\n\n"
                                  "Nodes must be started with --allow-recording true.\n"
                                  "Fields annotated with $Troupe.secret are omitted from the recording.\n",
                                  [&common = cli.common, options] { record_calls(common, *options); });
  command
      ->add_option("SERVICE[.METHOD]", options->target, "service or method to record (see troupe services)")
      ->required();
  command
      ->add_option("FILE", options->file, "output file; it must not exist, and will be readable only by you")
      ->required();
  command->add_option("--node", options->node, "record only on this replica")->type_name("NODE");
  command->add_option("--sample", options->sample_one_in, "record one in this many calls (default: 1)")
      ->check(CLI::Range(1, 1'000'000));
  add_duration_option(command, "--duration", options->run_time,
                      "stop after this time (default: run until interrupted)");
  command->add_option("--calls", options->max_calls, "stop after recording this many calls")
      ->check(CLI::Range(1, 1'000'000'000))
      ->capture_default_str();
}

}  // namespace troupe::command
