// `troupe rtt` shows the round-trip times that the nodes have measured to each other.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

struct rtt_sample {
  std::string from, to;
  std::uint64_t micros = 0;
};

/// Fetches each node's round-trip times to its alive and suspect peers.
std::vector<rtt_sample> fetch_round_trips(const connection& cluster) {
  std::vector<rtt_sample> samples;
  const auto nodes = cluster.live_members();
  const auto responses = fan_out(nodes, [&](const auto& member) {
    return cluster.admin().members().to_node(member.id.node).timeout(admin_call_timeout);
  });
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!responses[i]) {
      warn_node_missing(nodes[i].name, responses[i].error());
      continue;
    }
    for (const auto peer : responses[i]->getMembers())
      if (peer.getRoundTripMicros() > 0 && (peer.getState() == "alive" || peer.getState() == "suspect"))
        samples.push_back({nodes[i].name, text_of(peer.getName()), peer.getRoundTripMicros()});
  }
  return samples;
}

/// Prints the round-trip time between `node` and each peer, as measured from both ends.
void print_round_trips_of(const std::string& node, const std::vector<rtt_sample>& samples) {
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> peers;
  for (const auto& sample : samples) {
    if (sample.from == node) peers[sample.to].first = sample.micros;
    if (sample.to == node) peers[sample.from].second = sample.micros;
  }
  table output({{"PEER"}, {"RTT", align::right}, {"REVERSE RTT", align::right}});
  for (const auto& [peer, micros] : peers)
    output.add_row({peer, format_micros(micros.first), format_micros(micros.second)});
  output.print();
}

/// Prints one summary row per node. A full matrix would not fit on the screen beyond about a dozen nodes.
void print_round_trips(const std::vector<rtt_sample>& samples) {
  std::map<std::string, std::vector<rtt_sample>> nodes;
  for (const auto& sample : samples) nodes[sample.from].push_back(sample);
  table output({{"NODE"},
                {"PEERS", align::right},
                {"NEAREST", align::right},
                {""},
                {"MEDIAN", align::right},
                {"FARTHEST", align::right},
                {""}});
  for (auto& [name, node_samples] : nodes) {
    std::sort(node_samples.begin(), node_samples.end(),
              [](const auto& a, const auto& b) { return a.micros < b.micros; });
    const auto& nearest = node_samples.front();
    const auto& farthest = node_samples.back();
    output.add_row({name, std::to_string(node_samples.size()), format_micros(nearest.micros), nearest.to,
                    format_micros(node_samples[node_samples.size() / 2].micros),
                    format_micros(farthest.micros), farthest.to});
  }
  output.print();
}

void show_round_trips(const common_options& common, const std::string& node) {
  connection cluster(common);
  if (!node.empty()) (void)cluster.require_node(node);
  auto samples = fetch_round_trips(cluster);
  if (!node.empty())
    std::erase_if(samples, [&](const auto& sample) { return sample.from != node && sample.to != node; });
  if (common.format == format::table)
    return node.empty() ? print_round_trips(samples) : print_round_trips_of(node, samples);
  json samples_json = json::array();
  for (const auto& sample : samples)
    samples_json.push_back(
        json::object({{"from", sample.from}, {"to", sample.to}, {"micros", sample.micros}}));
  print_json(json::object({{"cluster", cluster.cluster_name()}, {"roundTrips", std::move(samples_json)}}));
}

}  // namespace

void add_rtt_command(command_line& cli) {
  const auto node = std::make_shared<std::string>();
  cli.add_command("rtt", "Show the round-trip times between nodes",
                  "  troupe rtt\n\n"
                  "  # Show the round-trip time from one node to each of its peers\n"
                  "  troupe rtt cart-2\n",
                  [&common = cli.common, node] { show_round_trips(common, *node); })
      ->add_option("NODE,--node", *node, "show each peer of this node instead of the cluster summary");
}

}  // namespace troupe::command
