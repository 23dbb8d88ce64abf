#include "response_diff.hpp"

#include <algorithm>
#include <utility>

#include "reflection/redaction.hpp"

namespace troupe::traffic {

namespace {

std::string member_of(capnp::DynamicStruct::Reader in) {
  KJ_IF_MAYBE (chosen, in.which()) return chosen->getProto().getName().cStr();
  return "unknown";
}

struct comparison {
  const std::vector<std::string>& ignored;
  std::vector<response_diff> found;

  bool same(const std::string& path, const std::string& was, const std::string& is) {
    if (was == is) return true;
    if (std::none_of(found.begin(), found.end(), [&](const auto& each) { return each.path == path; }))
      found.push_back({path, was, is});
    return false;
  }

  void fields(const std::string& path, capnp::DynamicStruct::Reader was, capnp::DynamicStruct::Reader is) {
    const auto type = was.getSchema();
    const bool same_member = same(path, member_of(was), member_of(is));
    for (const auto field : type.getFields()) {
      if (!same_member && field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT)
        continue;
      if (!reflection::may_be_shown(field) || (!was.has(field) && !is.has(field))) continue;
      const auto below = path + (path.empty() ? "" : ".") + field.getProto().getName().cStr();
      if (std::find(ignored.begin(), ignored.end(), below) == ignored.end())
        values(below, was.get(field), is.get(field));
    }
  }

  void values(const std::string& path, const capnp::DynamicValue::Reader& was,
              const capnp::DynamicValue::Reader& is) {
    if (was.getType() == capnp::DynamicValue::STRUCT)
      return fields(path, was.as<capnp::DynamicStruct>(), is.as<capnp::DynamicStruct>());
    if (was.getType() != capnp::DynamicValue::LIST)
      return void(same(path, kj::str(was).cStr(), kj::str(is).cStr()));
    const auto before = was.as<capnp::DynamicList>(), now = is.as<capnp::DynamicList>();
    if (same(path, "a list of " + std::to_string(before.size()), "a list of " + std::to_string(now.size())))
      for (capnp::uint i = 0; i < now.size(); ++i) values(path, before[i], now[i]);
  }
};

}  // namespace

std::vector<response_diff> diff_responses(capnp::DynamicStruct::Reader was, capnp::DynamicStruct::Reader is,
                                          const std::vector<std::string>& ignored) {
  comparison made{ignored, {}};
  made.fields("", was, is);
  return std::move(made.found);
}

}  // namespace troupe::traffic
