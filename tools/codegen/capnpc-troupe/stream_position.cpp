#include "stream_position.hpp"

#include <optional>
#include <vector>

#include "types.hpp"
#include "wire/annotations.hpp"

namespace troupe::capnpc {

namespace {

std::vector<schema::Field::Reader> annotated_fields(schema::Node::Reader owner,
                                                    wire::known_annotation annotation) {
  std::vector<schema::Field::Reader> found;
  for (const auto field : owner.getStruct().getFields())
    if (wire::find_annotation(field.getAnnotations(), annotation.id)) found.push_back(field);
  return found;
}

std::optional<std::uint64_t> item_struct_of(schema::Node::Reader results) {
  for (const auto field : results.getStruct().getFields()) {
    if (!is_stream(field)) continue;
    if (const auto type = marker_argument(field); type && type->isStruct())
      return type->getStruct().getTypeId();
  }
  return std::nullopt;
}

}  // namespace

void read_stream_position(
    schema::Method::Reader proto, const capnp::SchemaLoader& loader, const node_names& names, method& target,
    const std::function<void(const char* parameter, const std::string& problem)>& report) {
  const auto resume = annotated_fields(names.node(proto.getParamStructType()), wire::resume_annotation);
  if (resume.empty()) return;
  const auto reject = [&](const std::string& reason) {
    report(resume.front().getName().cStr(), "$Troupe.resumeAfter: " + reason);
  };
  if (resume.size() > 1) return reject("only one parameter can have this annotation");
  const auto item = item_struct_of(names.node(proto.getResultStructType()));
  if (!item) return reject("the method must return a stream of structs");
  const auto positions = annotated_fields(names.node(*item), wire::position_annotation);
  if (positions.size() != 1)
    return reject("exactly one field of " + names.path(*item) + " must have $Troupe.position; found " +
                  std::to_string(positions.size()));
  for (const auto field : {resume.front(), positions.front()})
    if (field.isSlot() && wire::wrapped_value(loader.getType(field.getSlot().getType())))
      return reject("a wrapper cannot be a position; use the plain type, such as UInt64");
  if (!have_same_key_type(names, resume.front(), positions.front()))
    return reject("the parameter and " + names.path(*item) + "." + positions.front().getName().cStr() +
                  " must have the same type: an integer, enum, Text or Data");
  target.resume_after = title_case(member_name(resume.front()));
  target.position = title_case(member_name(positions.front()));
}

}  // namespace troupe::capnpc
