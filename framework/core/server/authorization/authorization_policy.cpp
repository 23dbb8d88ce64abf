#include "server/authorization/authorization_policy.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <troupe/principal.hpp>

#include "base/admin_services.hpp"
#include "base/escape.hpp"
#include "base/glob.hpp"
#include "base/method_names.hpp"
#include "base/name_validation.hpp"
#include "base/strings.hpp"

namespace troupe::security {

namespace {

constexpr std::string_view role_prefix = "role:", user_prefix = "user:", claim_prefix = "claim:";

std::string trim(std::string_view text) { return std::string(strings::trim(text, " ")); }

/// Returns NAME if `pattern` is "role:NAME", and an empty string otherwise.
std::string_view role_name(std::string_view pattern) {
  return pattern.starts_with(role_prefix) ? pattern.substr(role_prefix.size()) : std::string_view();
}

bool is_claim_pattern(std::string_view pattern) { return pattern.starts_with(claim_prefix); }

bool is_end_user_pattern(std::string_view pattern) {
  return pattern.starts_with(user_prefix) || is_claim_pattern(pattern);
}

/// REQUIRES: `pattern` is valid.
bool matches_user(std::string_view pattern, const end_user& user) {
  if (pattern.starts_with(user_prefix))
    return glob_matches(pattern.substr(user_prefix.size()), user.subject());
  if (!is_claim_pattern(pattern)) return false;
  pattern.remove_prefix(claim_prefix.size());
  const auto name = pattern.substr(0, pattern.find('='));
  return std::ranges::any_of(user.claims(), [&](const auto& claim) {
    return claim.first == name && glob_matches(pattern.substr(name.size() + 1), claim.second);
  });
}

bool is_principal_pattern(std::string_view text) {
  if (text.find('\n') != std::string_view::npos) return false;
  if (text.starts_with(user_prefix)) return text.size() > user_prefix.size();
  if (is_claim_pattern(text)) return text.find('=') > claim_prefix.size() && text.find('=') < text.size() - 1;
  if (text == principal_kind::anonymous) return true;
  const auto colon = text.find(':');
  if (colon == std::string_view::npos || !is_name_pattern(text.substr(colon + 1))) return false;
  const auto kind = text.substr(0, colon);
  return kind == principal_kind::node || kind == principal_kind::client ||
         kind == principal_kind::human_operator || text.starts_with(role_prefix);
}

bool is_node_pattern(std::string_view text) {
  return text.starts_with("node:") && is_principal_pattern(text);
}

bool is_admin_method(std::string_view method) {
  return is_admin_service(method.substr(0, method.rfind('.')));
}

/// Returns true if the rule pattern `subject` matches `method`, which has the form "SERVICE.METHOD". The
/// pattern may spell a method as its .proto file does, because a rule that matched nothing would leave the
/// method open.
///
/// Admin methods match only patterns that begin with "troupe.", so that a rule for `*` does not grant
/// permission to stop a node. A rule for troupe.Admin covers all admin services, so that none is left open.
bool subject_matches(std::string_view subject, std::string_view method) {
  const auto last = subject.rfind('.') + 1;
  const auto respelled = std::string(subject.substr(0, last)) + schema_method_name(subject.substr(last));
  const auto matches = [&](std::string_view name) {
    return glob_matches(subject, name) || glob_matches(respelled, name);
  };
  if (!is_admin_method(method)) return matches(method);
  return subject.starts_with("troupe.") &&
         (matches(method) ||
          matches(std::string(admin_service_name).append(method.substr(method.rfind('.')))));
}

/// Returns true if the rule pattern `subject` matches `service`. The pattern "shop.Cart.*", which is the form
/// used in `allow` rules, also matches the service "shop.Cart"; otherwise that easy mistake would silently
/// match nothing.
bool matches_service(std::string_view subject, std::string_view service) {
  return glob_matches(subject, service) ||
         (subject.ends_with(".*") && glob_matches(subject.substr(0, subject.size() - 2), service));
}

result<std::vector<std::string>> parse_principals(std::string_view text) {
  auto patterns = strings::split(text, " ");
  if (patterns.empty()) return error{code::invalid_argument, "the list of principals is empty"};
  for (const auto& pattern : patterns)
    if (!is_principal_pattern(pattern))
      return error{
          code::invalid_argument,
          "'" + pattern +
              "' is not a principal; write node:NAME, client:NAME, operator:NAME, "
              "user:SUBJECT, claim:NAME=VALUE, role:NAME or anonymous, where * matches any characters"};
  return patterns;
}

struct rule_syntax {
  std::string text;  // The rule without its comment.
  std::string subject;
  std::vector<std::string> patterns;
  std::string comment;
};

error invalid_rule(std::string_view option, std::string_view text, const std::string& problem) {
  return {code::invalid_argument,
          "invalid " + std::string(option) + " rule '" + std::string(text) + "': " + problem};
}

result<rule_syntax> parse_syntax(std::string_view option, std::string_view line) {
  constexpr std::string_view comment_mark = " # ";
  const auto text = line.substr(0, line.find(comment_mark));
  const auto colon = text.find(": ");
  if (colon == std::string_view::npos || trim(text.substr(0, colon)).empty())
    return invalid_rule(option, text, "write 'SUBJECT: PRINCIPAL ...', with a space after the colon");
  auto patterns = parse_principals(text.substr(colon + 2));
  if (!patterns) return invalid_rule(option, text, patterns.error().message);
  return rule_syntax{trim(text), trim(text.substr(0, colon)), std::move(*patterns),
                     trim(line.substr(std::min(text.size() + comment_mark.size(), line.size())))};
}

/// Checks the authorization rule "`subject`: `patterns`" of the configuration option named `option`, such as
/// "allow". Returns an error message, or an empty string if the rule is valid. Role names in `patterns` must
/// already be expanded.
std::string validate_rule(std::string_view option, std::string_view subject,
                          const std::vector<std::string>& patterns) {
  const auto is_anonymous = [](const std::string& pattern) { return pattern == principal_kind::anonymous; };
  if (option.starts_with("allow") && !is_method_pattern(subject))
    return "the text before the colon cannot match a method; begin the rule with SERVICE.* or "
           "SERVICE.METHOD, where METHOD starts with a lowercase letter";
  if (option == "impersonate" &&
      (!is_node_pattern(subject) || std::ranges::any_of(patterns, is_node_pattern) ||
       std::ranges::any_of(patterns, is_anonymous) || std::ranges::any_of(patterns, is_claim_pattern)))
    return "write node:NAME, then the clients and operators, or the users, that it may act for, as in "
           "'node:gateway-*: client:*'";
  if (option == "served_by" && (!is_name_pattern(subject) || !std::ranges::all_of(patterns, is_node_pattern)))
    return "write a service and the nodes that may serve it, as in 'shop.Payment: node:payment-*'";
  return "";
}

}  // namespace

bool principal_list::contains(std::string_view principal) const {
  return std::ranges::any_of(patterns, [&](const std::string& pattern) {
    return pattern == principal_kind::anonymous || glob_matches(pattern, principal);
  });
}

bool principal_list::lists_users() const { return std::ranges::any_of(patterns, is_end_user_pattern); }

bool principal_list::admits(std::string_view principal, const end_user* user) const {
  if (principal == uncertified_caller && !lists_users()) return true;
  return contains(principal) || std::ranges::any_of(patterns, [&](const std::string& pattern) {
           return (user != nullptr && matches_user(pattern, *user)) ||
                  (principal == uncertified_caller && is_node_pattern(pattern));
         });
}

bool method_policy::allows(std::string_view principal, const end_user* user) const {
  return std::ranges::all_of(lists_,
                             [&](const principal_list& list) { return list.admits(principal, user); });
}

std::string method_policy::explain(std::string_view principal, const end_user* user) const {
  if (!is_restricted()) return "no rule restricts this method";
  const bool allowed = allows(principal, user);
  std::string sources;
  for (const auto& list : lists_)
    if (list.admits(principal, user) == allowed)
      sources += (sources.empty() ? "" : allowed ? " and " : " or ") + list.source;
  return (allowed ? "listed in " : "not listed in ") + sources;
}

std::set<std::string> method_policy::canonical_rules() const {
  std::set<std::string> rules;
  for (const auto& list : lists_) {
    std::string rule;
    for (const auto& pattern : std::set(list.patterns.begin(), list.patterns.end())) rule += " " + pattern;
    rules.insert(std::move(rule));
  }
  return rules;
}

bool method_policy::add_rule_of_replica(const std::string& rule) {
  constexpr std::size_t max_rules = 64;  // bounds the time and memory that other nodes can cause
  if (lists_.size() > max_rules || canonical_rules().contains(rule)) return false;
  principal_list list{strings::split(rule, " "),
                      "the rule '" + summarize_message(trim(rule)) + "' of an older version"};
  std::erase_if(list.patterns, [](const auto& pattern) { return !is_principal_pattern(pattern); });
  if (lists_.size() == max_rules) list = {{}, "the rules of older versions, of which there are too many"};
  lists_users_ |= list.lists_users();
  lists_.push_back(std::move(list));
  return true;
}

result<authorization_policy> authorization_policy::parse(const authorization_rules& rules) {
  authorization_policy policy;
  if (const auto added = policy.add_roles(rules.roles); !added) return added.error();
  for (const auto& [option, lines, target] :
       {std::tuple("allow", &rules.allow, &policy.allow_),
        std::tuple("allow_override", &rules.allow_override, &policy.overrides_),
        std::tuple("impersonate", &rules.impersonate, &policy.impersonate_),
        std::tuple("served_by", &rules.served_by, &policy.served_by_)}) {
    auto parsed = policy.parse_rules(option, *lines);
    if (!parsed) return parsed.error();
    *target = std::move(*parsed);
  }
  return policy;
}

result<void> authorization_policy::add_roles(const std::vector<std::string>& lines) {
  for (const auto& text : lines) {
    const auto role = parse_syntax("roles", text);
    if (!role) return role.error();
    for (const auto& pattern : role->patterns) {
      if (!role_name(pattern).empty())
        return invalid_rule("roles", role->text, "a role cannot contain another role; list its members");
      roles_[role->subject].push_back(pattern);
    }
  }
  return {};
}

result<std::vector<authorization_policy::rule>> authorization_policy::parse_rules(
    std::string_view option, const std::vector<std::string>& lines) const {
  std::vector<rule> rules;
  for (const auto& text : lines) {
    const auto syntax = parse_syntax(option, text);
    if (!syntax) return syntax.error();
    for (const auto& pattern : syntax->patterns)
      if (const auto role = role_name(pattern); !role.empty() && !roles_.contains(role))
        return invalid_rule(
            option, syntax->text,
            "role '" + std::string(role) + "' is not defined; define it in the 'roles' option");
    auto patterns = expand_roles(syntax->patterns);
    if (const auto problem = validate_rule(option, syntax->subject, patterns); !problem.empty())
      return invalid_rule(option, syntax->text, problem);
    auto source = "the " + std::string(option) + " rule '" + syntax->text + "'";
    if (!syntax->comment.empty()) source += " (" + syntax->comment + ")";
    rules.push_back({syntax->subject, {std::move(patterns), std::move(source)}});
  }
  return rules;
}

std::vector<std::string> authorization_policy::expand_roles(const std::vector<std::string>& patterns) const {
  std::vector<std::string> expanded;
  for (const auto& pattern : patterns) {
    if (role_name(pattern).empty())
      expanded.push_back(pattern);
    else if (const auto role = roles_.find(role_name(pattern)); role != roles_.end())
      expanded.insert(expanded.end(), role->second.begin(), role->second.end());
  }
  return expanded;
}

result<void> authorization_policy::check_annotation(std::string_view annotation) {
  const auto patterns = parse_principals(annotation);
  return patterns ? result<void>() : patterns.error();
}

method_policy authorization_policy::policy_for(std::string_view method, std::string_view annotations) const {
  method_policy policy;
  policy.lists_ = matching_lists(overrides_, method);
  if (policy.lists_.empty()) policy.lists_ = parse_annotations(annotations);
  for (auto& list : matching_lists(allow_, method)) policy.lists_.push_back(std::move(list));
  for (auto& list : policy.lists_) {
    if (is_admin_method(method)) std::erase_if(list.patterns, is_end_user_pattern);
    // A rule must not turn off the comparison of schemas between replicas.
    if (method == std::string(admin_service_name) + ".describe") list.patterns.emplace_back("node:*");
    policy.lists_users_ |= list.lists_users();
  }
  return policy;
}

std::vector<principal_list> authorization_policy::matching_lists(const std::vector<rule>& rules,
                                                                 std::string_view method) {
  std::vector<principal_list> lists;
  for (const auto& entry : rules)
    if (subject_matches(entry.subject, method)) lists.push_back(entry.principals);
  return lists;
}

std::vector<principal_list> authorization_policy::parse_annotations(std::string_view annotations) const {
  std::vector<principal_list> lists;
  for (const auto& annotation : strings::split(annotations, annotation_separator)) {
    const auto patterns = parse_principals(annotation);
    lists.push_back({patterns ? expand_roles(*patterns) : std::vector<std::string>(),
                     "the annotation $Troupe.allow(\"" + annotation + "\")"});
  }
  return lists;
}

bool authorization_policy::may_impersonate(std::string_view node, std::string_view principal) const {
  return std::ranges::any_of(impersonate_, [&](const rule& entry) {
    return glob_matches(entry.subject, node) && entry.principals.contains(principal);
  });
}

bool authorization_policy::may_serve(std::string_view node, std::string_view service) const {
  return is_admin_service(service) || std::ranges::all_of(served_by_, [&](const rule& entry) {
           return !matches_service(entry.subject, service) || entry.principals.contains(node);
         });
}

std::vector<std::string> authorization_policy::unused_subjects(
    const std::vector<std::string>& methods) const {
  std::vector<std::string> unused;
  for (const auto* rules : {&allow_, &overrides_})
    for (const auto& entry : *rules)
      if (std::ranges::none_of(
              methods, [&](const std::string& method) { return subject_matches(entry.subject, method); }))
        unused.push_back(entry.subject);
  return unused;
}

std::vector<std::string> authorization_policy::unused_service_subjects(
    const std::vector<std::string>& services) const {
  std::vector<std::string> unused;
  for (const auto& entry : served_by_)
    if (std::ranges::none_of(
            services, [&](const std::string& service) { return matches_service(entry.subject, service); }))
      unused.push_back(entry.subject);
  return unused;
}

std::vector<std::string> authorization_policy::undefined_roles(std::string_view annotations) const {
  std::vector<std::string> undefined;
  for (const auto& pattern : strings::split(annotations, " "))
    if (const auto role = role_name(pattern); !role.empty() && !roles_.contains(role))
      undefined.emplace_back(role);
  return undefined;
}

}  // namespace troupe::security
