#include "http_routes.hpp"

#include <utility>

#include "wire/annotations.hpp"
#include "wire/text.hpp"

namespace troupe::capnpc {

namespace {

bool has_header_field(capnp::StructSchema type) {
  for (const auto field : type.getFields())
    if (wire::find_annotation(field.getProto().getAnnotations(), wire::header_annotation.id)) return true;
  return false;
}

}  // namespace

// The routes of a .proto file are not checked here, because a mistake in them must not prevent its other
// uses. Gateways report them.
std::vector<std::string> route_checker::check(const std::string& service,
                                              capnp::InterfaceSchema::Method method) {
  const auto annotations = method.getProto().getAnnotations();
  std::vector<std::string> problems;
  auto rules = read_http_rules(method, reflection::route_source::declared);
  if (wire::is_repeated(annotations, wire::http_annotation.id))
    problems.emplace_back("$Troupe.http is specified more than once; separate its routes with commas");
  if (rules.empty() && !wire::find_annotation(annotations, wire::proto_http_annotation.id))
    for (const auto type : {method.getParamType(), method.getResultType()})
      if (type.getProto().getScopeId() == 0 && has_header_field(type))
        problems.emplace_back("$Troupe.header has no effect without a route; add $Troupe.http");
  for (auto& rule : rules) {
    if (!rule) {
      problems.push_back("$Troupe.http: " + rule.error().message);
      continue;
    }
    for (const auto& known : routes_)
      if (are_in_conflict(known.rule, *rule, known.service == service))
        problems.push_back("$Troupe.http: '" + rule->text + "' conflicts with '" + known.rule.text + "' of " +
                           known.service + "." + known.method + "; change one of the paths");
    routes_.push_back({service, wire::text_of(method.getProto().getName()), *std::move(rule)});
  }
  return problems;
}

}  // namespace troupe::capnpc
