// gateway: a node that serves nothing itself, and answers HTTP for its cluster.
#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include <troupe/node/node.hpp>

#include "../command.hpp"
#include "../processes.hpp"

namespace troupe::command {

namespace {

bool says(const std::vector<std::string>& words, const std::string& option) {
  return std::any_of(words.begin(), words.end(),
                     [&](const auto& one) { return one == option || one.starts_with(option + "="); });
}

/// `words` are options of a node, all of which it has.
void serve(const common_options& common, std::vector<std::string> words) {
  node_options usual;
  usual.gateway.listen = usual_gateway_address;
  if (!says(words, "--join") && !says(words, "--config") && !says(words, "--help") &&
      !says(words, "--help-all")) {
    const auto here = local_cluster_of(common);
    usual.cluster = here.name();
    usual.join = here.addresses();
    usual.keyring = here.keyring();
    usual.trust.certificate = here.certificate();
  }
  words.insert(words.begin(), "troupe gateway");
  std::vector<char*> line;
  for (auto& word : words) line.push_back(word.data());
  const int code = run(static_cast<int>(line.size()), line.data(), usual, [](const node& made) {
    std::printf("http://%s\n", to_string(*made.gateway_address()).c_str());
    std::fflush(stdout);
  });
  if (code != done)  // it has said why, as a node does
    throw stopped(static_cast<exit_code>(code),
                  common.format == format::json ? "the gateway has failed, as its log says" : "");
}

}  // namespace

void add_gateway_command(command_line& to) {
  auto* command =
      to.add_command("gateway", "Answers HTTP for a cluster, until it is interrupted.", "", [] {});
  command->set_help_flag();
  command->fallthrough(false);
  command->prefix_command();
  command->callback([command, chosen = &to.chosen, &common = to.common] {
    *chosen = [&common, words = command->remaining()] { serve(common, words); };
  });
}

}  // namespace troupe::command
