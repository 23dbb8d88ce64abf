// keyring: what gossip is sealed with, on which node, and how it is changed while everything runs.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../connection.hpp"
#include "../keyring_command.hpp"
#include "../node_keys.hpp"
#include "../output.hpp"
#include "security/keyring_file.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

void show_keys(const common_options& common) {
  const connection to(common);
  const auto all = keys_of_everybody(to);
  json nodes = json::array();
  table shown({{"NODE"}, {"SEALS WITH"}, {"ALSO OPENS"}, {"RETIRED"}, {"KEPT IN"}});
  for (const auto& one : all) {
    std::vector<std::string> held, retired;
    std::string primary;
    json keys = json::array();
    for (const auto& key : one.keys) {
      keys.push_back(json::object({{"id", key.id}, {"state", key.standing}, {"primary", key.primary}}));
      if (key.primary)
        primary = key.id;
      else if (key.standing == "held")
        held.push_back(key.id);
      else if (key.standing == "retired")
        retired.push_back(key.id);
    }
    nodes.push_back(json::object({{"node", one.node},
                                  {"reachable", one.answers},
                                  {"encrypted", one.sealed},
                                  {"keys", std::move(keys)},
                                  {"file", one.kept},
                                  {"error", one.problem}}));
    const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : text; };
    if (!one.answers)
      shown.add({one.node, {"does not answer", colour::yellow}, "", "", ""});
    else if (!one.sealed)
      shown.add({one.node, {"nothing: gossip is open", colour::red}, "-", "-", "-"});
    else
      shown.add({one.node,
                 {primary, colour::green},
                 or_dash(joined(held)),
                 or_dash(joined(retired)),
                 one.problem.empty() ? cell(one.kept.empty() ? "memory only" : one.kept)
                                     : cell(one.problem, colour::red)});
  }
  if (common.format == format::json)
    print_json(json::object({{"cluster", to.cluster()}, {"nodes", std::move(nodes)}}));
  else
    shown.print();
}

void make(const common_options& common, const std::string& file) {
  const auto fresh = security::key::generate();
  if (file.empty()) {
    if (common.format == format::json)
      return print_json(json::object({{"id", to_string(fresh.id())}, {"key", fresh.to_text()}}));
    return void(std::puts(fresh.to_text().c_str()));
  }
  if (const auto there = security::read_ring_file(file); there || there.error().code != code::not_found)
    throw stopped(failed, file + " is there already: it is not written over");
  security::keyring keys;
  (void)take(keys.install(fresh));
  (void)take(security::write_ring_file(file, keys));
  print_outcome(common, "key " + to_string(fresh.id()) + " is in " + file,
                json::object({{"id", to_string(fresh.id())}, {"file", file}}));
}

void keys(const common_options& common, const key_options& wanted) {
  if (wanted.compromised && wanted.action != "retire")
    throw stopped(usage_error, "--compromised belongs to keyring retire ID");
  if (wanted.action.empty()) return show_keys(common);
  if (wanted.action == "new") return make(common, wanted.what);
  run_keyring_command(common, wanted);
}

}  // namespace

void add_keyring_command(command_line& to) {
  const auto wanted = std::make_shared<key_options>();
  auto* command = to.add_command(
      "keyring", "Shows what gossip is sealed with, and changes it while everything runs.",
      "  troupe keyring                          which node has which keys\n"
      "  troupe keyring new FILE                 a keyring to start with; a copy for every node: --keyring "
      "FILE\n"
      "  troupe keyring install                  1. a new key, which every node learns\n"
      "  troupe keyring use 3f9a01bc             2. seal with it, once every node has it\n"
      "  troupe keyring retire 51c2e07d          3. take the old one out\n"
      "\nA node that was away meanwhile comes back by itself, for three days after the old key was retired.\n"
      "A key that was stolen is retired with --compromised: it lets nobody come back. As a new key travels\n"
      "under the old one, whoever has both the old key and the traffic of the change has the new one, too:\n"
      "after a theft, stop the nodes, give them a new keyring by hand, and start them.\n",
      [&common = to.common, wanted] { keys(common, *wanted); });
  command
      ->add_option("ACTION", wanted->action,
                   "new, install, use or retire; shows the keys where there is none")
      ->check(CLI::IsMember({"new", "install", "use", "retire"}));
  command->add_option(
      "ARG", wanted->what,
      "new: a FILE, else the key is printed; install: the key, a FILE with it, or - for stdin, "
      "else a new one; use, "
      "retire: its ID");
  command->add_option("--node", wanted->from, "the node that is told first")->type_name("NODE");
  command->add_flag("--compromised", wanted->compromised, "retire: forget it everywhere, at once");
  command->add_flag("--force", wanted->anyway,
                    "use, retire: also where a node does not answer, or is not so far");
}

}  // namespace troupe::command
