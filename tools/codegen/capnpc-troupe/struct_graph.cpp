#include "struct_graph.hpp"

#include <algorithm>

namespace troupe::capnpc {

std::vector<std::uint64_t> struct_graph::named_by(capnp::Type type, edges kind) const {
  if (kind == edges::all) type = innermost_type(type);
  if (!type.isStruct() || wire::wrapped_value(type)) return {};
  const auto id = type.asStruct().getProto().getId();
  if (type.asStruct().getProto().getStruct().getIsGroup()) return used_by(id, kind);
  if (id == wire::map_id ? kind == edges::in_place : !names_->has_value_type(id)) return {};
  std::vector<std::uint64_t> named;
  if (id != wire::map_id) named.push_back(id);
  for (const auto argument : names_->arguments_of(type.asStruct()))
    std::ranges::copy(named_by(argument, kind), std::back_inserter(named));
  return named;
}

std::vector<std::uint64_t> struct_graph::used_by(std::uint64_t id, edges kind) const {
  std::vector<std::uint64_t> used;
  for (const auto field : loader_->get(id).asStruct().getFields())
    std::ranges::copy(named_by(field.getType(), kind), std::back_inserter(used));
  return used;
}

const std::set<std::uint64_t>& struct_graph::reachable_from(std::uint64_t from, edges kind) {
  const auto [entry, is_new] = reachable_.try_emplace({from, kind});
  for (std::vector<std::uint64_t> pending(is_new, from); !pending.empty();) {
    const auto id = pending.back();
    pending.pop_back();
    if (entry->second.insert(id).second) std::ranges::copy(used_by(id, kind), std::back_inserter(pending));
  }
  return entry->second;
}

bool struct_graph::reaches(std::uint64_t from, std::uint64_t to, edges kind) {
  return reachable_from(from, kind).contains(to);
}

bool struct_graph::reaches(capnp::Type from, std::uint64_t to, edges kind) {
  return std::ranges::any_of(named_by(from, kind), [&](std::uint64_t id) { return reaches(id, to, kind); });
}

bool struct_graph::expands_forever(std::uint64_t id) const {
  constexpr std::size_t max_type_parts = 100;  // For example, "Box(Box(Text))" has three.
  std::vector<capnp::StructSchema> seen, pending{loader_->get(id).asStruct()};
  while (!pending.empty()) {
    const auto type = pending.back();
    pending.pop_back();
    if (!type.getProto().getIsGeneric() || std::find(seen.begin(), seen.end(), type) != seen.end()) continue;
    seen.push_back(type);
    std::vector<capnp::Type> parts{type};
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (parts.size() > max_type_parts) return true;
      if (const auto part = innermost_type(parts[i]); part.isStruct())
        std::ranges::copy(names_->arguments_of(part.asStruct()), std::back_inserter(parts));
    }
    for (const auto field : type.getFields())
      if (const auto used = innermost_type(field.getType()); used.isStruct())
        pending.push_back(used.asStruct());
  }
  return false;
}

}  // namespace troupe::capnpc
