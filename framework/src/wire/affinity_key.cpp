#include "wire/affinity_key.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "wire/annotations.hpp"

namespace troupe::wire {

namespace {

using field = capnp::StructSchema::Field;

bool is_marked(field one) {
  return find_annotation(one.getProto().getAnnotations(), affinity_annotation.id).has_value();
}

bool is_in_union(field one) {
  return one.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
}

/// A struct with what is in it, the nearest first. Each type is entered once, so recursive ones end, and a
/// schema that a stranger wrote costs no stack.
class inside {
 public:
  explicit inside(capnp::StructSchema root) : entered_{root.getProto().getId()}, places_{{root, {}, 0}} {}

  std::size_t size() const { return places_.size(); }
  capnp::StructSchema type(std::size_t place) const { return places_[place].type; }
  void enter(std::size_t place, field by) {
    const auto type = by.getType().asStruct();
    if (entered_.insert(type.getProto().getId()).second) places_.push_back({type, by, place});
  }
  marked_field marked(std::size_t place, field one) const {
    marked_field made{{one}, is_in_union(one)};
    for (; place > 0; place = places_[place].outer) {
      made.path.push_back(*places_[place].by);
      made.in_union |= is_in_union(made.path.back());
    }
    std::reverse(made.path.begin(), made.path.end());
    return made;
  }
  std::set<std::uint64_t>& entered() { return entered_; }

 private:
  struct found {
    capnp::StructSchema type;
    std::optional<field> by;  // none for the root
    std::size_t outer;
  };
  std::set<std::uint64_t> entered_;
  std::vector<found> places_;
};

}  // namespace

std::string marked_field::name() const {
  std::string text;
  for (const auto one : path) {
    if (!text.empty()) text += ".";
    text += one.getProto().getName().cStr();
  }
  return text;
}

std::vector<marked_field> marked_fields(capnp::StructSchema in) {
  std::vector<marked_field> all;
  inside groups(in);
  for (std::size_t i = 0; i < groups.size(); ++i)
    for (const auto one : groups.type(i).getFields())
      if (one.getProto().isGroup())
        groups.enter(i, one);
      else if (is_marked(one))
        all.push_back(groups.marked(i, one));
  return all;
}

std::vector<marked_field> affinity_search::in(capnp::StructSchema params) {
  if (auto own = marked_fields(params); !own.empty()) return own;
  inside structs(params);
  for (std::size_t i = 0; i < structs.size(); ++i)
    for (const auto one : structs.type(i).getFields()) {
      if (is_in_union(one)) continue;
      if (is_marked(one)) return {structs.marked(i, one)};
      if (!one.getType().isStruct()) continue;
      const auto type = one.getType().asStruct().getProto();
      if (!type.getIsGeneric() && !without_.contains(type.getId())) structs.enter(i, one);
    }
  without_.merge(structs.entered());
  return {};
}

}  // namespace troupe::wire
