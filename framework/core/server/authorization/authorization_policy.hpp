// The authorization policy of a node: its parsed access rules. See framework/docs/guides/security.md.
//
// A principal is "node:NAME", "client:NAME", "operator:NAME" or "anonymous". Every rule has the form
// "SUBJECT: PRINCIPAL ...", where `*` matches any characters and "role:NAME" stands for the role's members:
//
//   roles           "clerk: client:ann client:bob"            defines a role
//   allow           "shop.Payment.*: node:cart-* role:clerk"  restricts these methods to these callers
//   allow_override  "shop.Cart.clear: role:clerk"             replaces the annotations of these methods
//   impersonate     "node:gateway-*: client:*"                lists the principals these nodes may act for
//   served_by       "shop.Payment: node:payment-*"            restricts these services to these nodes
//
// Adding an `allow` or `served_by` rule only narrows access, because every matching rule must be satisfied.
//
// An `allow` rule, a role or an annotation may also list "user:SUBJECT" and "claim:NAME=VALUE", which match
// the call's end user. An `impersonate` rule may list "user:SUBJECT".
//
// A rule may end with " # comment". Error messages include the comment, so rules loaded from a file use it to
// record their file and line.
//
// The const functions are thread-safe.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/principal.hpp>
#include <troupe/result.hpp>

namespace troupe::security {

/// Stands for the principal of a sender that has no certificate, and so cannot prove its name.
inline constexpr std::string_view uncertified_caller = "a caller without a certificate";

/// The unparsed rules. Each field holds the value of the configuration option with the same name.
struct authorization_rules {
  std::vector<std::string> allow;
  std::vector<std::string> roles;
  std::vector<std::string> impersonate;
  std::vector<std::string> served_by;
  std::vector<std::string> allow_override = {};
};

/// The principals that one rule lists, with roles expanded.
struct principal_list {
  std::vector<std::string> patterns;
  /// Names the rule in messages: "the allow rule 'shop.Cart.*: client:web' (cluster.toml:4)".
  std::string source;

  /// Returns true if a pattern matches `principal`. The pattern "anonymous" matches everyone, because any
  /// caller could omit its credentials.
  bool contains(std::string_view principal) const;
  /// Returns true if the list contains `principal`, or if a pattern matches `user`, which may be null.
  /// `uncertified_caller` could be any node, so it matches every "node:" pattern. It is also admitted by
  /// every list without users or claims.
  bool admits(std::string_view principal, const end_user* user) const;
  bool lists_users() const;
};

/// The rules that apply to one method.
class method_policy {
 public:
  /// Returns true if any rule applies. Otherwise every principal may call the method.
  bool is_restricted() const { return !lists_.empty(); }
  /// Returns true if a rule lists users or claims.
  bool lists_users() const { return lists_users_; }
  /// Returns true if `principal` may make the call for `user`, which is null if the call has no end user.
  /// Every rule must admit the caller.
  bool allows(std::string_view principal, const end_user* user = nullptr) const;
  /// Explains the result of `allows`, for example "not listed in the allow rule '...'".
  std::string explain(std::string_view principal, const end_user* user = nullptr) const;
  /// Returns the patterns of each rule in a canonical form: sorted, and each after a space.
  std::set<std::string> canonical_rules() const;
  /// Adds one of the `canonical_rules` of another replica. Returns false if this policy already has it.
  bool add_rule_of_replica(const std::string& rule);

 private:
  friend class authorization_policy;

  std::vector<principal_list> lists_;
  bool lists_users_ = false;
};

class authorization_policy {
 public:
  /// Separates the `$Troupe.allow` annotations of one method when they are joined into a single string. An
  /// inherited method can have several, and a caller must satisfy all of them.
  static constexpr std::string_view annotation_separator = " & ";

  /// Parses and validates the rules. Returns invalid_argument, naming the rule and its expected form, if one
  /// is invalid.
  static result<authorization_policy> parse(const authorization_rules& rules);
  /// Validates one `$Troupe.allow` annotation, such as "node:cart-* role:clerk". Returns invalid_argument if
  /// it is malformed.
  static result<void> check_annotation(std::string_view annotation);

  /// Returns the policy for `method`, such as "shop.Payment.charge". A caller must be listed in each of
  /// `annotations` and in each matching `allow` rule. If `allow_override` rules match, they take the place of
  /// the annotations. A malformed annotation or an undefined role matches no principal. For an admin service,
  /// users and claims match nothing. Every node may call `troupe.Admin.describe`.
  method_policy policy_for(std::string_view method, std::string_view annotations) const;
  /// Returns the `allow_override` rules that match `method`.
  std::vector<principal_list> overrides_of(std::string_view method) const {
    return matching_lists(overrides_, method);
  }
  /// Returns true if an `impersonate` rule lets `node`, such as "node:gateway-1", call on behalf of
  /// `principal`.
  bool may_impersonate(std::string_view node, std::string_view principal) const;
  /// Returns true if `node` may serve `service`. Every `served_by` rule that matches the service must list
  /// it.
  bool may_serve(std::string_view node, std::string_view service) const;

  /// Returns the method patterns of the rules that match none of `methods`, and so may be misspelled.
  std::vector<std::string> unused_subjects(const std::vector<std::string>& methods) const;
  /// Returns the service patterns of the `served_by` rules that match none of `services`.
  std::vector<std::string> unused_service_subjects(const std::vector<std::string>& services) const;
  /// Returns the roles that `annotations` use but the option `roles` does not define.
  std::vector<std::string> undefined_roles(std::string_view annotations) const;

 private:
  struct rule {
    std::string subject;
    principal_list principals;
  };

  static std::vector<principal_list> matching_lists(const std::vector<rule>& rules, std::string_view method);
  std::vector<principal_list> parse_annotations(std::string_view annotations) const;
  result<void> add_roles(const std::vector<std::string>& lines);
  result<std::vector<rule>> parse_rules(std::string_view option, const std::vector<std::string>& lines) const;
  std::vector<std::string> expand_roles(const std::vector<std::string>& patterns) const;

  std::map<std::string, std::vector<std::string>, std::less<>> roles_;
  std::vector<rule> allow_;
  std::vector<rule> overrides_;
  std::vector<rule> impersonate_;
  std::vector<rule> served_by_;
};

}  // namespace troupe::security
