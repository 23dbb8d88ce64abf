// explain: why a replica is chosen, or what became of a single call.
#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include <capnp/message.h>

#include <troupe/reflection/json.hpp>

#include "../admin_json.hpp"
#include "../call_lookup.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

// --- explain SERVICE -----------------------------------------------------------------------------------

struct told_by {
  std::string node;
  response<admin::Admin::ExplainResults> what;
};

bool calls_it(const told_by& one) {
  for (const auto candidate : one.what->getExplanation().getCandidates())
    if (candidate.getShare() > 0) return true;
  return false;
}

/// Whether it ever did, so that it has links and has measured something.
bool has_called(const told_by& one) { return one.what->getExplanation().getMethods().size() > 0; }

/// Whether the score decides: a policy of one's own may use it.
bool uses_score(const std::string& policy) {
  if (policy == rpc::owner_policy) return false;
  return !balancing::parse_policy_kind(policy) || policy == to_string(balancing::policy_kind::dynamic_score);
}

/// Looks up the names of the methods in an explanation.
class method_names {
 public:
  /// Nothing is known where nobody describes the service.
  method_names(const connection& to, const std::string& service) {
    try {
      described_ = to.describe(service);
    } catch (const stopped&) {
    }
  }
  /// `entry` is an Explanation or a MethodTimes. Older nodes send no interface id, so several names may
  /// match.
  template <class Entry>
  std::string of(Entry entry) const {
    const auto ordinal = entry.getMethod();
    const auto interface_id = entry.getInterfaceId();
    std::vector<std::string> names;
    if (described_)
      for (const auto& one : described_->methods())
        if (one.info.ordinal == ordinal && (interface_id == 0 || one.info.interface_id == interface_id))
          names.push_back(one.info.name);
    return names.empty() ? "method " + std::to_string(ordinal) : joined(names, "|");
  }
  std::string declared_policy() const { return described_ ? std::string(described_->policy()) : ""; }
  const reflection::method_info& facts_of(const std::string& name) const {
    if (described_)
      if (const auto* found = described_->find(name)) return found->info;
    std::vector<std::string> names;
    if (described_)
      for (const auto& one : described_->methods()) names.push_back(one.info.name);
    throw stopped(nothing_there, "there is no method '" + name + "'" + instead_of(name, names));
  }
  /// What leads a call with these parameters to a replica; nothing where they don't.
  std::optional<std::uint64_t> key_of(const std::string& method, const std::string& params) const {
    const auto* const called = described_ ? described_->find(method) : nullptr;
    if (called == nullptr) throw stopped(usage_error, "parameters go with SERVICE.METHOD");
    capnp::MallocMessageBuilder message;
    auto filled = message.initRoot<capnp::DynamicStruct>(called->params);
    if (const auto done = reflection::fill_params(*called, params, filled); !done)
      throw stopped(usage_error, done.error().message);
    return reflection::affinity_key(*called, filled.asReader());
  }

 private:
  std::optional<reflection::interface_view> described_;
};

void print_times(admin::Explanation::Reader told, const method_names& names) {
  if (told.getMethods().size() == 0) return;
  table times({{"METHOD"}, {"P50", align::right}, {"P99", align::right}});
  for (const auto one : told.getMethods())
    times.add({names.of(one), duration_text(one.getMedianMicros()), duration_text(one.getP99Micros())});
  times.print();
}

/// Those that tell anybody from anybody, in the formula's order: name and weight.
std::vector<std::pair<std::string, double>> telling_terms(admin::Explanation::Reader told) {
  std::vector<std::pair<std::string, double>> terms;
  for (const auto candidate : told.getCandidates())
    for (const auto term : candidate.getTerms())
      if (const std::pair one{text_of(term.getName()), term.getWeight()};
          term.getValue() * term.getWeight() > 0 && std::find(terms.begin(), terms.end(), one) == terms.end())
        terms.push_back(one);
  return terms;
}

void print_candidates(admin::Explanation::Reader told) {
  const auto policy = text_of(told.getPolicy());
  const bool scored = uses_score(policy), weighted = policy == to_string(balancing::policy_kind::weighted);
  auto terms = telling_terms(told);
  if (!scored) terms.clear();
  std::vector<column> columns{{"NODE"}};
  std::vector<std::string> summands, problems;
  for (const auto& [name, weight] : terms) {
    columns.push_back({name, align::right});
    summands.push_back(fixed(weight, 2) + " x " + name);
  }
  if (scored || weighted) columns.push_back({scored ? "SCORE" : "WEIGHT", align::right});
  for (const auto* title : {"NEXT", "SHARE", "IN FLIGHT"}) columns.push_back({title, align::right});
  columns.push_back({"STATE"});
  table shown(std::move(columns));
  for (const auto candidate : told.getCandidates()) {
    std::vector<cell> row{text_of(candidate.getNode())};
    for (const auto& [name, weight] : terms) {
      auto& text = row.emplace_back("-").text;
      for (const auto term : candidate.getTerms())
        if (text_of(term.getName()) == name) text = fixed(term.getValue(), 2);
    }
    if (scored) row.emplace_back(fixed(candidate.getScore(), 3));
    if (weighted) row.emplace_back(std::to_string(candidate.getWeight()));
    for (const auto share : {candidate.getPickProbability(), candidate.getShare()})
      row.emplace_back(fixed(share * 100, 0) + " %");
    row.emplace_back(std::to_string(candidate.getInFlight()));
    const auto state = text_of(candidate.getState()), brief = state.substr(0, state.find_first_of(":,"));
    row.emplace_back(brief, colour_of_state(state));
    if (brief != state) problems.push_back(text_of(candidate.getNode()) + " is " + state);
    shown.add(std::move(row));
  }
  shown.print();
  if (!summands.empty()) print_line("SCORE = " + joined(summands, " + "));
  for (const auto& each : problems) print_line(each);
}

void print_view(const told_by& one, const method_names& names) {
  const auto told = one.what->getExplanation();
  std::printf("%s.%s as %s sees it, policy %s\n", told.getService().cStr(), names.of(told).c_str(),
              one.node.c_str(), told.getPolicy().cStr());
  print_candidates(told);
  print_times(told, names);
}

json view_json(const told_by& one, const method_names& names) {
  json view = json::object({{"from", one.node}});
  auto told = to_json(capnp::DynamicStruct::Reader(one.what->getExplanation()));
  told["method"] = names.of(one.what->getExplanation());
  for (std::size_t i = 0; i < one.what->getExplanation().getMethods().size(); ++i)
    told["methods"][i]["method"] =
        names.of(one.what->getExplanation().getMethods()[static_cast<capnp::uint>(i)]);
  view.update(told);
  return view;
}

struct explain_options {
  std::string what;  // a service, or a call's name
  std::string method;
  std::string params;  // JSON
  std::string node;
  std::string why_not;  // a node
};

/// A kind of call, as routers tell kinds apart.
struct call_kind {
  std::uint16_t method = admin::ANY_METHOD;
  std::uint64_t interface_id = 0;
  std::optional<std::uint64_t> key;  // the hash of what leads it to a replica
  std::string policy;                // that its interface declares
};

// --- explain --why-not NODE -------------------------------------------------------------------------------

/// The term that speaks most for `better`.
std::string dearest_term(admin::Candidate::Reader of, admin::Candidate::Reader better) {
  std::string found;
  double most = 0;
  for (const auto term : of.getTerms())
    for (const auto other : better.getTerms())
      if (const auto more = (term.getValue() - other.getValue()) * term.getWeight();
          other.getName() == term.getName() && more > most) {
        most = more;
        found = text_of(term.getName()) + " " + fixed(term.getValue(), 2) + " against " +
                fixed(other.getValue(), 2);
      }
  return found;
}

std::string why_not(admin::Explanation::Reader told, const std::string& node, const call_kind& kind) {
  std::optional<admin::Candidate::Reader> it, preferred;
  for (const auto each : told.getCandidates()) {
    if (text_of(each.getNode()) == node) it = each;
    if (!preferred || each.getPickProbability() > preferred->getPickProbability()) preferred = each;
  }
  if (!it) return node + " serves no " + text_of(told.getService());
  const auto policy = text_of(told.getPolicy());
  if (it->getPickProbability() > 0)
    return node + " may get it: " + fixed(it->getPickProbability() * 100, 0) + " % of the next calls, by " +
           policy;
  if (text_of(it->getState()) != "healthy") return node + " gets none: it is " + text_of(it->getState());
  const auto other = text_of(preferred->getNode());
  if (preferred->getPickProbability() == 0) return "nobody can take a call now";
  if (const auto known = balancing::parse_policy_kind(policy);
      known && balancing::make_policy(*known)->clone_for_explain())
    return node + " does not get it: by " + policy + " it is " + other + "'s turn";
  if (kind.key && preferred->getPickProbability() == 1)
    return node + " gets none: these parameters lead to " + other;
  if (!uses_score(policy)) return node + " gets none: " + policy + " prefers " + other;
  const auto term = dearest_term(*it, *preferred);
  return node + " gets none: its score is " + fixed(it->getScore(), 3) + ", and that of " + other + " " +
         fixed(preferred->getScore(), 3) + (term.empty() ? "" : ", most by " + term);
}

// --- explain SERVICE --------------------------------------------------------------------------------------

/// Who calls it knows best. Where nobody does, every node's view is as good.
std::vector<told_by> views_of(const connection& to, const explain_options& wanted, const call_kind& kind) {
  std::vector<told_by> all;
  std::string problem;
  const auto asked = to.answering(wanted.node);
  auto told = fan_out(asked, [&](const auto& one) {
    return to.admin()
        .explain(wanted.what, kind.method, kind.key.has_value(), kind.key.value_or(0), kind.interface_id,
                 kind.policy)
        .to_node(one.id.node)
        .timeout(ask_within);
  });
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (told[i])
      all.push_back({asked[i].name, std::move(told[i])});
    else
      problem = told[i].error().explain();
  }
  if (all.empty()) throw stopped(failed, problem);
  // Who calls it now, else who did; else whoever was asked first.
  for (const auto& knows : {calls_it, has_called})
    if (std::any_of(all.begin(), all.end(), knows))
      return std::erase_if(all, [&](const auto& one) { return !knows(one); }), all;
  all.erase(all.begin() + 1, all.end());
  return all;
}

void explain_service(const common_options& common, const connection& to, explain_options wanted) {
  const auto named = to.target_of(wanted.what);
  wanted.what = named.service;
  if (!named.method.empty()) wanted.method = named.method;
  const method_names names(to, wanted.what);
  call_kind kind;
  if (!wanted.method.empty()) {
    const auto& facts = names.facts_of(wanted.method);
    kind = {facts.ordinal, facts.interface_id};
  }
  kind.policy = names.declared_policy();
  if (!wanted.params.empty()) kind.key = names.key_of(wanted.method, wanted.params);
  if (!wanted.why_not.empty()) (void)to.require(wanted.why_not);
  const auto all = views_of(to, wanted, kind);
  if (common.format == format::json) {
    json views = json::array();
    for (const auto& one : all) {
      views.push_back(view_json(one, names));
      if (!wanted.why_not.empty())
        views.back()["whyNot"] = why_not(one.what->getExplanation(), wanted.why_not, kind);
    }
    return print_json(json::object({{"service", wanted.what}, {"views", std::move(views)}}));
  }
  if (!has_called(all.front()) && !calls_it(all.front()))
    print_line("no node has called " + wanted.what + " yet, troupe call aside: nothing is measured\n");
  for (const auto& one : all) {
    if (&one != &all.front()) std::puts("");
    print_view(one, names);
    if (!wanted.why_not.empty()) print_line(why_not(one.what->getExplanation(), wanted.why_not, kind));
  }
}

void explain(const common_options& common, const explain_options& wanted) {
  const bool is_call = parse_call_name(wanted.what).has_value();
  if (is_call && !(wanted.method.empty() && wanted.params.empty() && wanted.why_not.empty()))
    throw stopped(usage_error, "a call's name goes with --node alone: the rest is for a SERVICE");
  const connection to(common);
  to.warn_if_insecure();
  return is_call ? explain_call(common, to, wanted.what, wanted.node) : explain_service(common, to, wanted);
}

}  // namespace

void add_explain_command(command_line& to) {
  const auto wanted = std::make_shared<explain_options>();
  auto* command = to.add_command(
      "explain", "Shows why a replica is chosen, term by term; or what became of a call.",
      "  troupe explain shop.Cart                       by every node that calls it\n"
      "  troupe explain shop.Cart.get --node web-1\n"
      "  troupe explain shop.Cart.get '{\"user\": \"ann\"}' --why-not cart-1     who would get that call, "
      "without it\n"
      "  troupe explain 0f3c91d2a7b4e865-1000001        a call, as its error or troupe calls names it\n",
      [&common = to.common, wanted] { explain(common, *wanted); });
  command
      ->add_option("SERVICE[.METHOD]|CALL_ID", wanted->what,
                   "as troupe services shows it, or as errors show it")
      ->required();
  command->add_option("JSON", wanted->params, "parameters of a call that is not made");
  command->add_option("--why-not", wanted->why_not, "says why this node does not get it")->type_name("NODE");
  command->add_option("--method", wanted->method, "whose calls the scores are for")->type_name("METHOD");
  command->add_option("--node", wanted->node, "the only node whose router is asked")->type_name("NODE");
}

}  // namespace troupe::command
