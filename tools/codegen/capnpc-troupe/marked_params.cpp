#include "marked_params.hpp"

#include "types.hpp"
#include "wire/annotations.hpp"

namespace troupe::capnpc {

namespace {

// Returns the getter chain that reads the field, such as "getOwner().getId()".
std::string getters_of(const reflection::marked_field& marked) {
  std::string text;
  for (const auto field : marked.path)
    text += (text.empty() ? "get" : ".get") + title_case(member_name(field.getProto())) + "()";
  return text;
}

}  // namespace

void read_affinity(const std::vector<reflection::marked_field>& marked, const node_names& names,
                   method& target, const param_reporter& report) {
  for (const auto& key : marked) {
    const auto type = key.path.back().getProto().getSlot().getType();
    if (wire::wrapped_value(key.path.back().getType()))
      report(key.name(), "a wrapper cannot be the affinity key; use the plain type, such as UInt64");
    else if (!can_be_key(type))
      report(key.name(), std::string(describe(type)) +
                             " cannot be the affinity key; use an integer, Bool, enum, Text or Data");
    else if (key.in_union)
      report(key.name(), "a union member cannot be the affinity key; mark a field that is always set");
    if (&key != &marked.front())
      report(key.name(),
             "a method can have only one affinity key, and " + marked.front().name() + " is already marked");
  }
  if (marked.empty()) return;
  target.affinity = getters_of(marked.front());
  target.key_type = argument_type(names, marked.front().path.back().getProto().getSlot().getType());
}

void read_cost(const std::vector<reflection::marked_field>& marked, method& target,
               const param_reporter& report) {
  if (marked.empty()) return;
  const auto& cost = marked.front();
  if (marked.size() > 1)
    report(marked[1].name(), "a method can have only one cost, and " + cost.name() + " is already marked");
  const auto typical = reflection::typical_amount(cost);
  if (!typical) return report(cost.name(), typical.error().message);
  const auto type = cost.path.back().getType();
  target.cost = getters_of(cost) + (type.isText() || type.isData() || type.isList() ? ".size()" : "");
  target.typical_cost = *typical;
}

}  // namespace troupe::capnpc
