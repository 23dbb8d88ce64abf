// `troupe scale` changes the number of replicas in groups of a local cluster.
#include <algorithm>
#include <charconv>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "../command_line.hpp"
#include "../local_clusters.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct scale_target {
  std::string group;
  unsigned replicas = 0;
};

std::optional<scale_target> parse_scale_target(const std::string& text) {
  const auto equals = text.find('=');
  scale_target parsed;
  if (equals != std::string::npos && equals > 0) {
    parsed.group = text.substr(0, equals);
    const auto* const end = text.data() + text.size();
    const auto [rest, failure] = std::from_chars(text.data() + equals + 1, end, parsed.replicas);
    if (failure == std::errc{} && rest == end && parsed.replicas >= 1 && parsed.replicas <= 1000)
      return parsed;
  }
  return std::nullopt;
}

/// Validates a GROUP=N argument. Returns an error message, or "" if `text` is valid. The command-line parser
/// runs this check, so that a chaos plan with an invalid `scale` step is rejected before the plan starts.
std::string validate_scale_target(const std::string& text) {
  return parse_scale_target(text)
             ? ""
             : "'" + text + "' is not a valid size; expected GROUP=N with N from 1 to 1000, such as cart=4";
}

void run_scale(const common_options& common, const std::vector<std::string>& args) {
  std::vector<scale_target> targets;
  for (const auto& arg : args) {
    targets.push_back(parse_scale_target(arg).value());
    if (std::any_of(targets.begin(), targets.end() - 1,
                    [&](const scale_target& earlier) { return earlier.group == targets.back().group; }))
      throw command_error(exit_usage, "group " + targets.back().group + " is specified more than once");
  }
  auto cluster = open_local_cluster(common);
  std::vector<std::string> added;
  std::vector<std::string> removed;
  for (const auto& target : targets) {
    std::vector<local::node_status> replicas;
    for (auto& node : cluster.nodes())
      if (node.group == target.group) replicas.push_back(std::move(node));
    for (auto count = replicas.size(); count < target.replicas; ++count)
      added.push_back(value_or_throw(cluster.add(target.group, target.replicas)));
    std::sort(replicas.begin(), replicas.end(), [](auto& a, auto& b) { return a.number < b.number; });
    for (; replicas.size() > target.replicas; replicas.pop_back()) {
      (void)value_or_throw(cluster.remove(replicas.back().name));
      removed.push_back(replicas.back().name);
    }
  }
  if (!added.empty()) await_ready(cluster, added);
  std::string line = added.empty() && removed.empty() ? "nothing to do" : "";
  if (!added.empty()) line = "started " + join_strings(added);
  if (!removed.empty()) line += (line.empty() ? "stopped " : "; stopped ") + join_strings(removed);
  print_outcome(common, line, json::object({{"added", added}, {"removed", removed}}));
}

}  // namespace

void add_scale_command(command_line& cli) {
  const auto targets = std::make_shared<std::vector<std::string>>();
  cli.add_command("scale", "Set the number of replicas in a group of the local cluster",
                  "  troupe scale cart=5\n"
                  "  troupe scale cart=2 payment=3\n\n"
                  "Scaling down stops the replicas with the highest numbers.\n",
                  [&common = cli.common, targets] { run_scale(common, *targets); })
      ->add_option("SIZE", *targets, "desired number of replicas, as GROUP=N")
      ->required()
      ->check(validate_scale_target);
}

}  // namespace troupe::command
