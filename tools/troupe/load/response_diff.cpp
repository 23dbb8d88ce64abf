#include "response_diff.hpp"

#include <algorithm>
#include <utility>

#include "base/json_writer.hpp"
#include "reflection/redaction.hpp"
#include "reflection/standard_forms.hpp"

namespace troupe::traffic {

namespace {

std::string active_union_member(capnp::DynamicStruct::Reader value) {
  KJ_IF_MAYBE (active, value.which()) return active->getProto().getName().cStr();
  return "unknown";
}

struct comparison {
  const std::vector<std::string>& ignored;
  std::vector<response_diff> diffs;

  bool check_equal(const std::string& path, const std::string& recorded, const std::string& replayed) {
    if (recorded == replayed) return true;
    if (std::none_of(diffs.begin(), diffs.end(), [&](const auto& diff) { return diff.path == path; }))
      diffs.push_back({path, recorded, replayed});
    return false;
  }

  void compare_fields(const std::string& path, capnp::DynamicStruct::Reader recorded,
                      capnp::DynamicStruct::Reader replayed) {
    const auto type = recorded.getSchema();
    const bool same_member = check_equal(path, active_union_member(recorded), active_union_member(replayed));
    for (const auto field : type.getFields()) {
      if (!same_member && field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT)
        continue;
      if (!reflection::may_be_shown(field) || (!recorded.has(field) && !replayed.has(field))) continue;
      const auto field_path = path + (path.empty() ? "" : ".") + field.getProto().getName().cStr();
      if (std::find(ignored.begin(), ignored.end(), field_path) != ignored.end()) continue;
      const auto presence = [&](capnp::DynamicStruct::Reader parent) {
        return parent.has(field) ? "a value" : "absent";
      };
      if (!reflection::may_be_absent(field) ||
          check_equal(field_path, presence(recorded), presence(replayed)))
        compare_values(field_path, recorded.get(field), replayed.get(field));
    }
  }

  /// Compares the entries that have the same key, regardless of their order.
  void compare_maps(const std::string& path, const reflection::map_index& recorded,
                    const reflection::map_index& replayed) {
    if (!check_equal(path, "a map of " + std::to_string(recorded.positions.size()),
                     "a map of " + std::to_string(replayed.positions.size())))
      return;
    for (const auto& [key, position] : recorded.positions) {
      const auto counterpart = replayed.positions.find(key);
      if (counterpart == replayed.positions.end())
        check_equal(path, "the key " + json_string(reflection::key_text(key)), "no such key");
      else if (reflection::may_be_shown(recorded.fields.value))
        compare_values(path, recorded.entry(position).get(recorded.fields.value),
                       replayed.entry(counterpart->second).get(replayed.fields.value));
    }
  }

  void compare_structs(const std::string& path, capnp::DynamicStruct::Reader recorded,
                       capnp::DynamicStruct::Reader replayed) {
    // If a map's keys are secret, the recording does not have them, so entries can be paired only by
    // position.
    if (const auto map = reflection::typed_map_of(recorded.getSchema());
        map && reflection::may_be_shown(map->key))
      return compare_maps(path, reflection::map_index(recorded), reflection::map_index(replayed));
    if (const auto wrapped = wire::wrapped_value(recorded.getSchema());
        wrapped && reflection::may_be_shown(*wrapped))
      return compare_values(path, recorded.get(*wrapped), replayed.get(*wrapped));
    compare_fields(path, recorded, replayed);
  }

  void compare_values(const std::string& path, const capnp::DynamicValue::Reader& recorded,
                      const capnp::DynamicValue::Reader& replayed) {
    if (recorded.getType() == capnp::DynamicValue::STRUCT)
      return compare_structs(path, recorded.as<capnp::DynamicStruct>(), replayed.as<capnp::DynamicStruct>());
    if (recorded.getType() != capnp::DynamicValue::LIST)
      return void(check_equal(path, kj::str(recorded).cStr(), kj::str(replayed).cStr()));
    const auto recorded_list = recorded.as<capnp::DynamicList>(),
               replayed_list = replayed.as<capnp::DynamicList>();
    if (check_equal(path, "a list of " + std::to_string(recorded_list.size()),
                    "a list of " + std::to_string(replayed_list.size())))
      for (capnp::uint i = 0; i < replayed_list.size(); ++i)
        compare_values(path, recorded_list[i], replayed_list[i]);
  }
};

}  // namespace

std::vector<response_diff> diff_responses(capnp::DynamicStruct::Reader recorded,
                                          capnp::DynamicStruct::Reader replayed,
                                          const std::vector<std::string>& ignored) {
  comparison comparer{ignored, {}};
  comparer.compare_structs("", recorded, replayed);
  return std::move(comparer.diffs);
}

}  // namespace troupe::traffic
