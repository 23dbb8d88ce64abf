// policy: how running nodes choose among the replicas of a service.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include <troupe/balancing/score.hpp>

#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

constexpr duration order_within = std::chrono::milliseconds(1000);

struct policy_options {
  std::string node;
  std::string service;
  std::string name;
  std::vector<std::string> weights;  // "load=.8"
  bool reset = false;
};

/// Checked here too, so that a slip is a misuse that says what there is, whoever is asked.
router::service_options options_of(const policy_options& wanted) {
  auto text = wanted.service + ":policy=" + wanted.name;
  for (const auto& one : wanted.weights) text += ",weights." + one;
  auto read = take(router::parse_service_options(text), usage_error).options;
  (void)take(router::with_weights({}, read.weights), usage_error);
  return read;
}

void write_policy(admin::Admin::PolicyParams::Builder to, const policy_options& wanted,
                  const router::service_options& how) {
  to.setService(wanted.service);
  to.setName(wanted.name);
  auto weights = to.initWeights(static_cast<capnp::uint>(how.weights.size()));
  for (capnp::uint i = 0; i < weights.size(); ++i) {
    weights[i].setTerm(how.weights[i].term);
    weights[i].setWeight(how.weights[i].weight);
  }
}

/// "load=0.8", of each term whose weight is not the default.
std::vector<std::string> unusual_weights(admin::Explanation::Reader seen) {
  std::vector<std::string> found;
  if (seen.getCandidates().size() == 0) return found;
  for (const auto term : seen.getCandidates()[0].getTerms())
    for (std::size_t i = 0; i < balancing::score_term_count; ++i)
      if (const auto known = static_cast<balancing::score_term>(i);
          to_string(known) == term.getName().cStr() && balancing::weight_of({}, known) != term.getWeight())
        found.push_back(std::string(to_string(known)) + "=" + json(term.getWeight()).dump());
  return found;
}

void show_policies(const common_options& common, const connection& to, const policy_options& wanted) {
  const auto asked = to.answering(wanted.node);
  const auto told = fan_out(asked, [&](const auto& one) {
    return to.admin()
        .explain(wanted.service, admin::ANY_METHOD, false, 0)
        .to_node(one.id.node)
        .timeout(ask_within);
  });
  const auto declared = to.describe(wanted.service).policy();
  json shown = {{"service", wanted.service}};
  table rows({{"NODE"}, {"CHOOSES BY"}, {"SET BY"}, {"OWN WEIGHTS"}});
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto& node = asked[i].name;
    const auto seen = told[i] ? told[i]->getExplanation() : admin::Explanation::Reader();
    const bool is_declared = seen.getIsDefault() && !declared.empty();
    const std::string name = is_declared ? declared : seen.getPolicy().cStr();
    const std::string set_by = is_declared ? "interface" : seen.getSetBy().cStr();
    const auto weights = unusual_weights(seen);
    shown["policies"][node] = name;
    shown["setBy"][node] = set_by;
    shown["weights"][node] = weights;
    rows.add({node, name.empty() ? "-" : name, set_by, weights.empty() ? "-" : joined(weights)});
  }
  if (common.format == format::json)
    print_json(shown);
  else
    rows.print();
}

void policy(const common_options& common, const policy_options& wanted) {
  if (wanted.reset && !(wanted.name.empty() && wanted.weights.empty()))
    throw stopped(usage_error, "--reset takes back what was set: leave the name and the weights out");
  connection to(common);
  (void)to.serving(wanted.service);
  const bool orders = wanted.reset || !wanted.name.empty();
  if (!orders && !wanted.weights.empty())
    throw stopped(usage_error, "--weight wants the name of a policy, too");
  if (!orders) return show_policies(common, to, wanted);
  if (to.describe(wanted.service).policy() == rpc::owner_policy)
    throw stopped(failed,
                  wanted.service + " has virtual actors: calls go to their keys' owners, by no policy");
  const auto how = wanted.reset ? router::service_options{} : options_of(wanted);
  const auto asked = to.answering(wanted.node);
  const auto done = fan_out(asked, [&](const auto& one) {
    return to.admin()
        .policy([&](auto params) { write_policy(params, wanted, how); })
        .to_node(one.id.node)
        .timeout(order_within);
  });
  std::vector<std::string> obeyed;
  std::vector<std::string> problems;
  for (std::size_t i = 0; i < asked.size(); ++i)
    if (done[i])
      obeyed.push_back(asked[i].name);
    else
      problems.push_back(asked[i].name + ": " + done[i].error().explain());
  const auto by = wanted.reset ? "what its options and the interface say" : wanted.name;
  std::sort(obeyed.begin(), obeyed.end());
  if (!problems.empty())
    throw stopped(failed, (obeyed.empty() ? "no node" : "only " + joined(obeyed)) + " chooses replicas of " +
                              wanted.service + " by " + by + " now\n" + joined(problems, "\n"));
  print_outcome(common,
                joined(obeyed) + (obeyed.size() == 1 ? " chooses" : " choose") + " replicas of " +
                    wanted.service + " by " + by,
                json::object({{"nodes", obeyed}, {"service", wanted.service}, {"policy", wanted.name}}));
}

/// Every policy, in one line.
std::string policy_names() {
  std::vector<std::string> names;
  for (const auto kind : balancing::policy_kinds()) names.emplace_back(to_string(kind));
  return joined(names);
}

}  // namespace

void add_policy_command(command_line& to) {
  const auto wanted = std::make_shared<policy_options>();
  auto* command = to.add_command(
      "policy", "Shows or sets how nodes choose among the replicas of a service, until they end.",
      "  troupe policy shop.Cart                                      what is set where\n"
      "  troupe policy shop.Cart round_robin                          every node that is there now\n"
      "  troupe policy shop.Cart dynamic_score --weight load=.8\n"
      "  troupe policy shop.Cart dynamic_score --node web-1\n"
      "  troupe policy shop.Cart --reset\n"
      "\nWhat lasts is the cluster file: [service.\"shop.Cart\"] with policy and weights.\n",
      [&common = to.common, wanted] { policy(common, *wanted); });
  command->add_option("SERVICE", wanted->service, "as troupe services shows it")->required();
  command->add_option("NAME", wanted->name, policy_names());
  command->add_flag("--reset", wanted->reset, "as the options and the interface say it again");
  command->add_option("--node", wanted->node, "only this one")->type_name("NODE");
  command->add_option("--weight", wanted->weights, "of a term of the score, as troupe explain shows them")
      ->type_name("TERM=WEIGHT")
      ->allow_extra_args(false);
}

}  // namespace troupe::command
