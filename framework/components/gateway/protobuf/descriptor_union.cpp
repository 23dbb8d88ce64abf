#include "gateway/protobuf/descriptor_union.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>

namespace troupe::protobuf {

namespace {

namespace pb = google::protobuf;

/// Calls `merge` for the declarations that both lists have, and copies those that only `source` has.
template <class Declaration, class Merge>
void merge_by_name(pb::RepeatedPtrField<Declaration>* target, const pb::RepeatedPtrField<Declaration>& source,
                   Merge merge) {
  std::map<std::string, Declaration*> by_name;
  for (auto& kept : *target) by_name[kept.name()] = &kept;
  for (const auto& other : source)
    by_name.contains(other.name()) ? merge(*by_name[other.name()], other) : target->Add()->CopyFrom(other);
}

/// Copies the fields or enum values whose name and number are both new, and returns the copies.
template <class Member>
std::vector<Member*> add_new_members(pb::RepeatedPtrField<Member>* target,
                                     const pb::RepeatedPtrField<Member>& source) {
  std::set<std::string> taken;
  for (const auto& kept : *target) taken.insert({kept.name(), std::to_string(kept.number())});
  std::vector<Member*> added;
  for (const auto& other : source)
    if (!taken.contains(other.name()) && taken.insert(std::to_string(other.number())).second)
      added.emplace_back(target->Add())->CopyFrom(other);
  return added;
}

void merge_enum(pb::EnumDescriptorProto& target, const pb::EnumDescriptorProto& source) {
  target.clear_reserved_range();
  target.clear_reserved_name();
  add_new_members(target.mutable_value(), source.value());
}

/// Gives `kept` 64 bits or presence if `other` has them. Returns true if it now needs the oneof of `other`.
bool widen(pb::FieldDescriptorProto& kept, const pb::FieldDescriptorProto& other) {
  for (const auto& [narrow, wide] : {std::pair(kept.TYPE_INT32, kept.TYPE_INT64),
                                     {kept.TYPE_UINT32, kept.TYPE_UINT64},
                                     {kept.TYPE_SINT32, kept.TYPE_SINT64}})
    if (kept.type() == narrow && other.type() == wide) kept.set_type(wide);
  if (kept.label() == kept.LABEL_REQUIRED && other.label() != kept.LABEL_REQUIRED)
    kept.set_label(kept.LABEL_OPTIONAL);
  if (!other.proto3_optional() || kept.has_oneof_index() || kept.label() != kept.LABEL_OPTIONAL) return false;
  kept.set_proto3_optional(true);
  kept.set_oneof_index(other.oneof_index());
  return true;
}

void merge_message(pb::DescriptorProto& target, const pb::DescriptorProto& source) {
  target.clear_reserved_range();
  target.clear_reserved_name();
  merge_by_name(target.mutable_nested_type(), source.nested_type(), merge_message);
  merge_by_name(target.mutable_enum_type(), source.enum_type(), merge_enum);
  std::map<std::string, int> oneofs;
  for (int i = 0; i < target.oneof_decl_size(); ++i) oneofs[target.oneof_decl(i).name()] = i;
  bool has_new_choice = false;
  std::map<int, pb::FieldDescriptorProto> by_number;
  for (const auto& field : source.field()) by_number[field.number()] = field;
  auto from_source = add_new_members(target.mutable_field(), source.field());
  for (auto& field : *target.mutable_field())
    if (widen(field, by_number[field.number()])) from_source.push_back(&field);
  for (auto* const field : from_source) {
    if (field->label() == field->LABEL_REQUIRED) field->set_label(field->LABEL_OPTIONAL);
    if (!field->has_oneof_index() || field->oneof_index() < 0 ||
        field->oneof_index() >= source.oneof_decl_size())
      continue;
    const auto& oneof = source.oneof_decl(field->oneof_index());
    if (oneofs.emplace(oneof.name(), target.oneof_decl_size()).second) *target.add_oneof_decl() = oneof;
    field->set_oneof_index(oneofs[oneof.name()]);
    has_new_choice |= !field->proto3_optional();
  }
  if (!has_new_choice) return;
  // The members of a oneof must be adjacent. The implicit oneofs of `optional` fields would also have to come
  // last, so they become explicit ones.
  auto& fields = *target.mutable_field();
  for (auto& field : fields) field.clear_proto3_optional();
  const auto rank = [](const auto* field) {
    return std::tuple(field->has_oneof_index(), field->oneof_index(), field->number());
  };
  std::sort(fields.pointer_begin(), fields.pointer_end(),
            [&](const auto* a, const auto* b) { return rank(a) < rank(b); });
}

void merge_file(pb::FileDescriptorProto& target, const pb::FileDescriptorProto& source) {
  const std::set<std::string> imports(target.dependency().begin(), target.dependency().end());
  for (const auto& name : source.dependency())
    if (!imports.contains(name)) target.add_dependency(name);
  merge_by_name(target.mutable_message_type(), source.message_type(), merge_message);
  merge_by_name(target.mutable_enum_type(), source.enum_type(), merge_enum);
  merge_by_name(target.mutable_service(), source.service(), [](auto& kept, const auto& other) {
    merge_by_name(kept.mutable_method(), other.method(), [](auto&, const auto&) {});
  });
}

/// Gives all files of a package one name if a declaration has moved between them, or if one was renamed.
void join_packages_with_moves(pb::FileDescriptorSet& versions) {
  std::map<std::string, std::string> file_of_symbol, file_of_package, new_names;
  for (const auto& file : versions.file()) {
    const auto find_moves = [&](const auto& declarations) {
      for (const auto& declaration : declarations) {
        const auto& first =
            file_of_symbol.emplace(file.package() + "." + declaration.name(), file.name()).first->second;
        if (first != file.name()) file_of_package.emplace(file.package(), first);
      }
    };
    find_moves(file.message_type()), find_moves(file.enum_type()), find_moves(file.service());
  }
  if (file_of_package.empty()) return;
  for (auto& file : *versions.mutable_file())
    if (file_of_package.contains(file.package()))
      file.set_name(new_names[file.name()] = file_of_package[file.package()]);
  for (auto& file : *versions.mutable_file()) {
    std::set<std::string> imports;
    for (const auto& name : file.dependency())
      imports.insert(new_names.contains(name) ? new_names[name] : name);
    imports.erase(file.name());
    file.mutable_dependency()->Assign(imports.begin(), imports.end());
    // The imports have new indexes. Making all of them public keeps every type visible.
    file.clear_weak_dependency();
    file.clear_public_dependency();
    for (int i = 0; i < file.dependency_size(); ++i) file.add_public_dependency(i);
  }
}

}  // namespace

std::vector<pb::FileDescriptorProto> merge_file_versions(pb::FileDescriptorSet versions) {
  join_packages_with_moves(versions);
  std::map<std::string, pb::FileDescriptorProto> by_name;
  for (const auto& file : versions.file())
    if (!by_name.try_emplace(file.name(), file).second) merge_file(by_name[file.name()], file);
  // A depth-first search. Each element of `path` has the index of the next import to visit.
  std::vector<pb::FileDescriptorProto> sorted;
  std::vector<std::pair<pb::FileDescriptorProto, int>> path;
  const auto visit = [&](const std::string& name) {
    if (auto unvisited = by_name.extract(name)) path.emplace_back(std::move(unvisited.mapped()), 0);
  };
  for (const auto& root : versions.file())
    for (visit(root.name()); !path.empty();) {
      if (auto& [file, next] = path.back(); next < file.dependency_size()) {
        visit(file.dependency(next++));
      } else {
        sorted.push_back(std::move(file));
        path.pop_back();
      }
    }
  return sorted;
}

}  // namespace troupe::protobuf
