// `troupe explain` shows how routers rank the replicas of a service, or what happened to a single call.
#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include <capnp/message.h>
#include <spdlog/fmt/fmt.h>

#include <troupe/reflection/json.hpp>

#include "../admin_json.hpp"
#include "../call_lookup.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "balancing/policy_kind.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

/// Custom policies are assumed to use the score.
bool uses_score(const std::string& policy) {
  if (policy == rpc::owner_policy) return false;
  return !balancing::parse_policy_kind(policy) || policy == to_string(balancing::policy_kind::dynamic_score);
}

using json = nlohmann::ordered_json;
using wire::text_of;

struct router_view {
  std::string node;
  response<admin::Admin::ExplainResults> reply;
};

bool has_recent_traffic(const router_view& view) {
  for (const auto candidate : view.reply->getExplanation().getCandidates())
    if (candidate.getShare() > 0) return true;
  return false;
}

/// Returns true if the node that reported `view` has ever called the service, and therefore has latency
/// measurements for it.
bool has_ever_called(const router_view& view) { return view.reply->getExplanation().getMethods().size() > 0; }

/// Looks up the methods of a service in its schema. The admin service identifies methods only by their Cap'n
/// Proto ordinals, so this class is needed to show their names.
class method_names {
 public:
  /// Fetches the schema. If no replica provides it, methods are shown by their ordinals.
  method_names(const connection& cluster, const std::string& service) {
    try {
      interface_ = &cluster.describe(service);
    } catch (const command_error&) {
    }
  }
  /// Returns the name of the method that `entry` (an `Explanation` or `MethodTimes`) refers to. A node that
  /// has never called the service reports no interface id, so several methods may match; their names are then
  /// joined with '|'.
  template <class Entry>
  std::string name_of(Entry entry) const {
    const auto ordinal = entry.getMethod();
    const auto interface_id = entry.getInterfaceId();
    std::vector<std::string> names;
    if (interface_ != nullptr)
      for (const auto& method : interface_->methods())
        if (method.info.ordinal == ordinal && (interface_id == 0 || method.info.interface_id == interface_id))
          names.push_back(method.info.name);
    return names.empty() ? "method " + std::to_string(ordinal) : join_strings(names, "|");
  }
  std::string declared_policy() const {
    return interface_ != nullptr ? std::string(interface_->policy()) : "";
  }
  const reflection::method_info& method_info_of(const std::string& name) const {
    if (interface_ != nullptr)
      if (const auto* found = interface_->find(name)) return found->info;
    std::vector<std::string> names;
    if (interface_ != nullptr)
      for (const auto& method : interface_->methods()) names.push_back(method.info.name);
    throw command_error(exit_not_found, "unknown method '" + name + "'" + format_alternatives(name, names));
  }
  /// Returns the hashed affinity key of a call with these parameters, or `std::nullopt` if it has none.
  std::optional<std::uint64_t> affinity_key_of(const std::string& method, const std::string& params) const {
    const auto* const schema = interface_ != nullptr ? interface_->find(method) : nullptr;
    if (schema == nullptr)
      throw command_error(exit_usage, "JSON parameters require a method; specify SERVICE.METHOD");
    capnp::MallocMessageBuilder message;
    auto builder = message.initRoot<capnp::DynamicStruct>(schema->params);
    if (const auto status = reflection::fill_params(*schema, params, builder); !status)
      throw command_error(exit_usage, status.error().message);
    return reflection::affinity_key(*schema, builder.asReader());
  }

 private:
  const reflection::interface_view* interface_ = nullptr;
};

void print_method_latencies(admin::Explanation::Reader explanation, const method_names& names) {
  if (explanation.getMethods().size() == 0) return;
  table output({{"METHOD"}, {"P50", align::right}, {"P99", align::right}});
  for (const auto method : explanation.getMethods())
    output.add_row({names.name_of(method), format_micros(method.getMedianMicros()),
                    format_micros(method.getP99Micros())});
  output.print();
}

/// Returns the name and weight of each load metric, and of each built-in term that contributes to the score
/// of at least one candidate.
std::vector<std::pair<std::string, double>> contributing_terms(admin::Explanation::Reader explanation) {
  std::vector<std::pair<std::string, double>> terms;
  for (const auto candidate : explanation.getCandidates())
    for (const auto term : candidate.getTerms())
      if (const std::pair entry{text_of(term.getName()), term.getWeight()};
          (term.getIsMetric() || term.getValue() * term.getWeight() > 0) &&
          std::find(terms.begin(), terms.end(), entry) == terms.end())
        terms.push_back(entry);
  return terms;
}

/// Formats a term's value. That of a load metric is followed by the reported value, as in "0.40 (2)".
std::string format_term_value(admin::Term::Reader term) {
  auto value = format_fixed(term.getValue(), 2);
  if (!term.getIsMetric()) return value;
  return value + " (" +
         (term.getIsReported() ? fmt::format("{:.4g}", term.getReported()) : "no recent report") + ")";
}

void print_candidates(admin::Explanation::Reader explanation) {
  const auto policy = text_of(explanation.getPolicy());
  const bool is_scored = uses_score(policy),
             is_weighted = policy == to_string(balancing::policy_kind::weighted);
  auto terms = contributing_terms(explanation);
  if (!is_scored) terms.clear();
  std::vector<column> columns{{"NODE"}};
  std::vector<std::string> summands, state_notes;
  for (const auto& [name, weight] : terms) {
    columns.push_back({name, align::right});
    if (weight > 0) summands.push_back(format_fixed(weight, 2) + " x " + name);
  }
  if (is_scored || is_weighted) columns.push_back({is_scored ? "SCORE" : "WEIGHT", align::right});
  for (const auto* title : {"PICK CHANCE", "SHARE", "IN FLIGHT"}) columns.push_back({title, align::right});
  columns.push_back({"STATE"});
  table output(std::move(columns));
  bool has_metrics = false;
  for (const auto candidate : explanation.getCandidates()) {
    std::vector<cell> row{text_of(candidate.getNode())};
    for (const auto& [name, weight] : terms) {
      auto& text = row.emplace_back("-").text;
      for (const auto term : candidate.getTerms())
        if (text_of(term.getName()) == name) {
          text = format_term_value(term);
          has_metrics = has_metrics || term.getIsMetric();
        }
    }
    if (is_scored) row.emplace_back(format_fixed(candidate.getScore(), 3));
    if (is_weighted) row.emplace_back(std::to_string(candidate.getWeight()));
    for (const auto share : {candidate.getPickProbability(), candidate.getShare()})
      row.emplace_back(format_fixed(share * 100, 0) + " %");
    row.emplace_back(std::to_string(candidate.getInFlight()));
    const auto state = text_of(candidate.getState()),
               short_state = state.substr(0, state.find_first_of(":,"));
    row.emplace_back(short_state, state_color(state));
    if (short_state != state) state_notes.push_back(text_of(candidate.getNode()) + " is " + state);
    if (const auto micros = candidate.getInputs().getSlowStartMicros(); micros > 0 && is_scored)
      state_notes.push_back(
          text_of(candidate.getNode()) + " is in slow start for up to " + format_micros(micros) +
          " more, so it gets a minimum share whatever its speed (balancing.slow_start_window)");
    output.add_row(std::move(row));
  }
  output.print();
  if (!summands.empty()) print_line("SCORE = " + join_strings(summands, " + "));
  if (has_metrics)
    print_line(
        "A metric's term lies between its reported value (in parentheses) divided by its maximum and the "
        "mean of all replicas, because callers move traffic gradually.");
  for (const auto& note : state_notes) print_line(note);
}

void print_canaries(admin::Explanation::Reader explanation) {
  for (const auto canary : explanation.getCanaries()) {
    std::vector<std::string> nodes;
    for (const auto candidate : explanation.getCandidates())
      if (candidate.getVersion() == canary.getVersion()) nodes.push_back(text_of(candidate.getNode()));
    print_line("canary " + text_of(canary.getVersion()) + " is set to " +
               format_fixed(canary.getPercent(), 2) +
               " % of the calls: " + (nodes.empty() ? "no replicas" : join_strings(nodes)));
  }
}

void print_view(const router_view& view, const method_names& names) {
  const auto explanation = view.reply->getExplanation();
  std::printf("%s.%s as seen by %s, policy %s\n", explanation.getService().cStr(),
              names.name_of(explanation).c_str(), view.node.c_str(), explanation.getPolicy().cStr());
  print_candidates(explanation);
  print_canaries(explanation);
  if (const auto version = explanation.getPolicyVersion(); version > 0)
    print_line("traffic policy version " + std::to_string(version));
  print_method_latencies(explanation, names);
}

json view_json(const router_view& view, const method_names& names) {
  json object = json::object({{"from", view.node}});
  auto explanation_json = to_json(capnp::DynamicStruct::Reader(view.reply->getExplanation()));
  explanation_json["method"] = names.name_of(view.reply->getExplanation());
  for (std::size_t i = 0; i < view.reply->getExplanation().getMethods().size(); ++i)
    explanation_json["methods"][i]["method"] =
        names.name_of(view.reply->getExplanation().getMethods()[static_cast<capnp::uint>(i)]);
  object.update(explanation_json);
  return object;
}

struct explain_options {
  std::string target;  // A service, SERVICE.METHOD, or a call id.
  std::string method;
  std::string params;  // JSON text.
  std::string node;
  std::string why_not;  // The replica for which to explain why it is not picked.
};

/// The properties of a call that affect replica selection.
struct call_profile {
  std::uint16_t method = admin::ANY_METHOD;
  std::uint64_t interface_id = 0;
  std::optional<std::uint64_t> key;  // The hashed affinity key.
  std::string policy;                // The load-balancing policy declared in the service's schema.
};

/// A replica's score is a weighted sum of penalty terms. Finds the term that penalizes `candidate` the most
/// relative to `better`, and formats its name and both values. Returns "" if `candidate` is worse in no term.
std::string describe_worst_term(admin::Candidate::Reader candidate, admin::Candidate::Reader better) {
  std::string description;
  double max_difference = 0;
  for (const auto term : candidate.getTerms())
    for (const auto other : better.getTerms())
      if (const auto difference = (term.getValue() - other.getValue()) * term.getWeight();
          other.getName() == term.getName() && difference > max_difference) {
        max_difference = difference;
        description = text_of(term.getName()) + " " + format_fixed(term.getValue(), 2) + " versus " +
                      format_fixed(other.getValue(), 2);
      }
  return description;
}

std::string explain_why_not(admin::Explanation::Reader explanation, const std::string& node,
                            const call_profile& profile) {
  std::optional<admin::Candidate::Reader> subject, preferred;
  for (const auto candidate : explanation.getCandidates()) {
    if (text_of(candidate.getNode()) == node) subject = candidate;
    if (!preferred || candidate.getPickProbability() > preferred->getPickProbability()) preferred = candidate;
  }
  if (!subject) return node + " does not serve " + text_of(explanation.getService());
  const auto policy = text_of(explanation.getPolicy());
  if (subject->getPickProbability() > 0)
    return node + " can be picked: it is expected to receive " +
           format_fixed(subject->getPickProbability() * 100, 0) + " % of new calls under policy " + policy;
  if (text_of(subject->getState()) != "healthy")
    return node + " is not picked because it is " + text_of(subject->getState());
  const auto preferred_node = text_of(preferred->getNode());
  if (preferred->getPickProbability() == 0) return "no replica can accept a call right now";
  if (const auto builtin_kind = balancing::parse_policy_kind(policy);
      builtin_kind && balancing::make_policy(*builtin_kind)->clone_for_explain())
    return node + " is not picked: " + preferred_node + " is next in the rotation of policy " + policy;
  if (profile.key && preferred->getPickProbability() == 1)
    return node + " is not picked: the affinity key of these parameters maps to " + preferred_node;
  if (!uses_score(policy)) return node + " is not picked: policy " + policy + " prefers " + preferred_node;
  const auto term = describe_worst_term(*subject, *preferred);
  return node + " is not picked: its score is " + format_fixed(subject->getScore(), 3) + " and " +
         preferred_node + " has the lower score " + format_fixed(preferred->getScore(), 3) +
         (term.empty() ? "" : "\nthe largest difference is " + term);
}

/// Asks each node how its router ranks the replicas of the service. Returns only the responses of nodes that
/// call the service, or a single response if no node has called it.
std::vector<router_view> fetch_router_views(const connection& cluster, const explain_options& options,
                                            const call_profile& profile) {
  std::vector<router_view> views;
  std::string last_error;
  const auto nodes = cluster.live_members(options.node);
  auto responses = fan_out(nodes, [&](const auto& member) {
    return cluster.admin()
        .explain(options.target, profile.method, profile.key.has_value(), profile.key.value_or(0),
                 profile.interface_id, profile.policy)
        .to_node(member.id.node)
        .timeout(admin_call_timeout);
  });
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (responses[i])
      views.push_back({nodes[i].name, std::move(responses[i])});
    else
      last_error = responses[i].error().explain();
  }
  if (views.empty()) throw command_error(exit_failed, last_error);
  // Each view is one node's ranking of the replicas. Keep the views of the nodes that currently call the
  // service, or else of those that called it earlier. If no node has called it, no view contains
  // measurements, so return only the first.
  for (const auto& is_informative : {has_recent_traffic, has_ever_called})
    if (std::any_of(views.begin(), views.end(), is_informative))
      return std::erase_if(views, [&](const auto& view) { return !is_informative(view); }), views;
  views.erase(views.begin() + 1, views.end());
  return views;
}

void explain_service(const common_options& common, const connection& cluster, explain_options options) {
  const auto target = cluster.resolve_target(options.target);
  options.target = target.service;
  if (!target.method.empty()) options.method = target.method;
  const method_names names(cluster, options.target);
  call_profile profile;
  if (!options.method.empty()) {
    const auto& info = names.method_info_of(options.method);
    profile = {info.ordinal, info.interface_id};
  }
  profile.policy = names.declared_policy();
  if (!options.params.empty()) profile.key = names.affinity_key_of(options.method, options.params);
  if (!options.why_not.empty()) (void)cluster.require_node(options.why_not);
  const auto views = fetch_router_views(cluster, options, profile);
  if (common.format == format::json) {
    json views_json = json::array();
    for (const auto& view : views) {
      views_json.push_back(view_json(view, names));
      if (!options.why_not.empty())
        views_json.back()["whyNot"] = explain_why_not(view.reply->getExplanation(), options.why_not, profile);
    }
    return print_json(json::object({{"service", options.target}, {"views", std::move(views_json)}}));
  }
  if (!has_ever_called(views.front()) && !has_recent_traffic(views.front()))
    print_line("no node has called " + options.target +
               " yet, so there are no measurements (calls from troupe call do not count)\n");
  for (const auto& view : views) {
    if (&view != &views.front()) std::puts("");
    print_view(view, names);
    if (!options.why_not.empty())
      print_line(explain_why_not(view.reply->getExplanation(), options.why_not, profile));
  }
}

void run_explain(const common_options& common, const explain_options& options) {
  const bool is_call = parse_call_name(options.target).has_value();
  if (is_call && !(options.method.empty() && options.params.empty() && options.why_not.empty()))
    throw command_error(
        exit_usage,
        "JSON parameters, --method and --why-not apply to a service and cannot be used with a call id");
  const connection cluster(common);
  cluster.warn_if_insecure();
  return is_call ? explain_call(common, cluster, options.target, options.node)
                 : explain_service(common, cluster, options);
}

}  // namespace

void add_explain_command(command_line& cli) {
  const auto options = std::make_shared<explain_options>();
  auto* command =
      cli.add_command("explain", "Explain how replicas are ranked, or what happened to a call",
                      "  # Show the replica scores of every node that calls the service\n"
                      "  troupe explain shop.Cart\n\n"
                      "  # Show the scores of one node for one method\n"
                      "  troupe explain shop.Cart.get --node web-1\n\n"
                      "  # Show why this call would not go to cart-1, without sending it\n"
                      "  troupe explain shop.Cart.get '{\"user\": \"ann\"}' --why-not cart-1\n\n"
                      "  # Show the attempts of a call, using the id from its error or from troupe calls\n"
                      "  troupe explain 0f3c91d2a7b4e865-1000001\n",
                      [&common = cli.common, options] { run_explain(common, *options); });
  command->add_option("SERVICE[.METHOD]|CALL_ID", options->target, "service, method or call to explain")
      ->required();
  command->add_option("JSON", options->params, "parameters of a hypothetical call; the call is not sent");
  command->add_option("--why-not", options->why_not, "explain why this replica is not picked")
      ->type_name("NODE");
  command->add_option("--method", options->method, "show the replica scores for calls to this method")
      ->type_name("METHOD");
  command->add_option("--node", options->node, "show only how this calling node ranks the replicas")
      ->type_name("NODE");
}

}  // namespace troupe::command
