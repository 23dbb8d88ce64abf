// The authorization policy of a node: its parsed rules. framework/docs/security.md describes them for users.
//
// A principal is "node:NAME", "client:NAME", "operator:NAME" or "anonymous". Every rule has the form
// "SUBJECT: PRINCIPAL ...", where `*` matches any characters and "role:NAME" stands for the role's members:
//
//   roles        "clerk: client:ann client:bob"               defines a role
//   allow        "shop.Payment.*: node:cart-* role:clerk"     who may call these methods
//   impersonate  "node:gateway-*: client:*"                   on whose behalf these nodes may call
//   served_by    "shop.Payment: node:payment-*"               which nodes may serve these services
//
// A rule may end with " # comment". Errors show the comment, so rules from a file get the file and line
// there.
//
// All classes here are immutable after construction, and safe to use from any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe::security {

/// The service that every node hosts. Only rules that begin with "troupe." apply to it, so that a rule for
/// `*` does not decide who may stop a node.
inline constexpr std::string_view admin_service_name = "troupe.Admin";

/// The text of the rules, as the options of the same names hold it.
struct authorization_rules {
  std::vector<std::string> allow;
  std::vector<std::string> roles;
  std::vector<std::string> impersonate;
  std::vector<std::string> served_by;
};

/// The principals that one rule lists, with roles expanded.
struct principal_list {
  std::vector<std::string> patterns;
  std::string source;  // for messages: "the allow rule 'shop.Cart.*: client:web' (cluster.toml:4)"

  /// A list with "anonymous" contains every principal, because any caller could omit its credentials.
  bool contains(std::string_view principal) const;
};

/// The rules that apply to one method.
class method_policy {
 public:
  /// Whether any rule applies. If none does, every principal may call the method.
  bool is_restricted() const { return !lists_.empty(); }
  bool allows(std::string_view principal) const;
  /// The reason for the result of `allows`: "not listed in the allow rule '...'".
  std::string explain(std::string_view principal) const;

 private:
  friend class authorization_policy;
  enum class match : bool { any_list, every_list };

  std::vector<principal_list> lists_;
  match match_ = match::any_list;
};

class authorization_policy {
 public:
  /// Separates the `$Troupe.allow` annotations of a method in its descriptor. An inherited method can have
  /// several, and a caller must satisfy all of them.
  static constexpr std::string_view annotation_separator = " & ";

  /// Errors: invalid_argument, with the rule and its expected form.
  static result<authorization_policy> parse(const authorization_rules& rules);
  /// Checks the text of one `$Troupe.allow` annotation: "node:cart-* role:clerk". Errors: invalid_argument.
  static result<void> check_annotation(std::string_view annotation);

  /// If any `allow` rule matches `method` ("shop.Payment.charge"), a caller must be listed in one of the
  /// matching rules. Otherwise `annotations` apply. A malformed annotation or an undefined role lists no
  /// principal.
  method_policy policy_for(std::string_view method, std::string_view annotations) const;
  /// Whether `node` ("node:gateway-1") may call on behalf of `principal`. False unless a rule says so.
  bool may_impersonate(std::string_view node, std::string_view principal) const;
  /// Whether `node` may serve `service`. True if no `served_by` rule matches the service.
  bool may_serve(std::string_view node, std::string_view service) const;

  /// The subjects of the `allow` rules that match none of `methods`. They may be misspelled.
  std::vector<std::string> unused_subjects(const std::vector<std::string>& methods) const;
  /// The same for the `served_by` rules and `services`.
  std::vector<std::string> unused_service_subjects(const std::vector<std::string>& services) const;
  /// The roles that `annotations` use and the option `roles` does not define.
  std::vector<std::string> undefined_roles(std::string_view annotations) const;

 private:
  struct rule {
    std::string subject;
    principal_list principals;
  };

  result<void> add_roles(const std::vector<std::string>& texts);
  result<std::vector<rule>> parse_rules(std::string_view option, const std::vector<std::string>& texts) const;
  std::vector<std::string> expand_roles(const std::vector<std::string>& patterns) const;

  std::map<std::string, std::vector<std::string>, std::less<>> roles_;
  std::vector<rule> allow_;
  std::vector<rule> impersonate_;
  std::vector<rule> served_by_;
};

}  // namespace troupe::security
