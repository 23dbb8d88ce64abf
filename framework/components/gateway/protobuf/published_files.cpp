#include "gateway/protobuf/published_files.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/descriptor_database.h>

#include "gateway/protobuf/grpc_messages.hpp"
#include "gateway/protobuf/names.hpp"

namespace troupe::protobuf {

namespace {

namespace pb = google::protobuf;
using file_map = std::map<std::string, pb::FileDescriptorProto>;
using name_set = std::set<std::string>;

std::string full_name(const std::string& scope, const std::string& name) {
  return scope.empty() ? name : scope + "." + name;
}

void erase_elements(auto& elements, const auto& should_erase) {
  elements.erase(std::remove_if(elements.begin(), elements.end(), should_erase), elements.end());
}

file_map merge_files(std::span<const service_mapping* const> services) {
  file_map files;
  pb::FileDescriptorProto file;
  for (const auto* service : services)
    for (const auto& serialized : service->file_descriptors())
      if (file.ParseFromString(serialized) && files[file.name()].ByteSizeLong() < serialized.size())
        files[file.name()] = file;
  for (const auto& serialized : standard_files())
    if (file.ParseFromString(serialized)) files.try_emplace(file.name(), file);
  return files;
}

/// Which types refer to which. A nested type counts as a part of its top-level message.
class type_graph {
 public:
  explicit type_graph(const file_map& files) {
    for (const auto& [name, file] : files) {
      for (const auto& message : file.message_type())
        add_message(message, uses_[full_name(file.package(), message.name())]);
      for (const auto& type : file.enum_type()) uses_[full_name(file.package(), type.name())];
    }
  }

  /// Returns the top-level types of `references`, such as ".shop.Order.Line", and all that they use.
  name_set reachable_from(std::vector<std::string> references) const {
    name_set reached;
    while (!references.empty()) {
      auto name = references.back().substr(references.back().starts_with('.') ? 1 : 0);
      references.pop_back();
      while (!name.empty() && !uses_.contains(name)) name = scope_of(name);
      if (!name.empty() && reached.insert(name).second)
        std::ranges::copy(uses_.at(name), std::back_inserter(references));
    }
    return reached;
  }

  /// Returns the top-level types that only `hidden` references need, and that no other type uses.
  name_set used_only_by(const std::vector<std::string>& hidden, std::vector<std::string> shown) const {
    auto types = reachable_from(hidden);
    for (const auto& [name, uses] : uses_)
      if (!types.contains(name)) shown.push_back(name);
    for (const auto& name : reachable_from(std::move(shown))) types.erase(name);
    return types;
  }

  static void add_uses(const pb::RepeatedPtrField<pb::FieldDescriptorProto>& fields,
                       std::vector<std::string>& uses) {
    for (const auto& field : fields) {
      if (field.has_type_name()) uses.push_back(field.type_name());
      if (field.has_extendee()) uses.push_back(field.extendee());
    }
  }

 private:
  static void add_message(const pb::DescriptorProto& message, std::vector<std::string>& uses) {
    add_uses(message.field(), uses);
    add_uses(message.extension(), uses);
    for (const auto& nested : message.nested_type()) add_message(nested, uses);
  }

  std::map<std::string, std::vector<std::string>> uses_;
};

void remove_hidden(file_map& files, std::span<const service_mapping* const> services) {
  const auto is_shown = [&](const std::string& service, const std::string& method) {
    if (service == health_service_name) return method == "Check" || method == "Watch";
    return std::ranges::any_of(services, [&](const service_mapping* mapping) {
      return mapping->service() == service && mapping->find(method) != nullptr;
    });
  };
  std::vector<std::string> hidden, shown;
  for (auto& [name, file] : files) {
    type_graph::add_uses(file.extension(), shown);
    for (auto& service : *file.mutable_service()) {
      const auto service_name = full_name(file.package(), service.name());
      erase_elements(*service.mutable_method(), [&](const pb::MethodDescriptorProto& method) {
        auto& references = is_shown(service_name, method.name()) ? shown : hidden;
        references.insert(references.end(), {method.input_type(), method.output_type()});
        return &references == &hidden;
      });
    }
    erase_elements(*file.mutable_service(), [](const auto& service) { return service.method().empty(); });
  }
  if (hidden.empty()) return;
  const auto unused = type_graph(files).used_only_by(hidden, std::move(shown));
  for (auto& entry : files) {
    auto& file = entry.second;
    const auto is_unused = [&](const auto& type) {
      return unused.contains(full_name(file.package(), type.name()));
    };
    erase_elements(*file.mutable_message_type(), is_unused);
    erase_elements(*file.mutable_enum_type(), is_unused);
  }
}

void list_types(const std::string& scope, const pb::RepeatedPtrField<pb::DescriptorProto>& messages,
                const pb::RepeatedPtrField<pb::EnumDescriptorProto>& enums,
                std::vector<std::string>& symbols) {
  for (const auto& type : enums) symbols.push_back(full_name(scope, type.name()));
  for (const auto& message : messages) {
    const auto name = full_name(scope, message.name());
    symbols.push_back(name);
    list_types(name, message.nested_type(), message.enum_type(), symbols);
  }
}

}  // namespace

published_files::published_files(std::span<const service_mapping* const> services) {
  auto files = merge_files(services);
  remove_hidden(files, services);
  for (const auto& [name, file] : files) {
    files_[name] = {file.SerializeAsString(), {file.dependency().begin(), file.dependency().end()}};
    std::vector<std::string> symbols;
    list_types(file.package(), file.message_type(), file.enum_type(), symbols);
    for (const auto& service : file.service()) {
      symbols.push_back(services_.emplace_back(full_name(file.package(), service.name())));
      for (const auto& method : service.method())
        symbols.push_back(full_name(services_.back(), method.name()));
    }
    for (auto& symbol : symbols) files_by_symbol_.emplace(std::move(symbol), name);
  }
  std::ranges::sort(services_);
  services_.erase(std::unique(services_.begin(), services_.end()), services_.end());
}

std::string published_files::file_defining(std::string_view symbol) const {
  const auto found = files_by_symbol_.find(symbol);
  return found == files_by_symbol_.end() ? "" : found->second;
}

std::vector<std::string> published_files::descriptors_of(const std::string& name) const {
  std::vector<std::string> descriptors;
  name_set seen;
  for (std::vector<std::string> pending{name}; !pending.empty();) {
    const auto file = files_.find(pending.back());
    pending.pop_back();
    if (file == files_.end() || !seen.insert(file->first).second) continue;
    descriptors.push_back(file->second.descriptor);
    std::ranges::copy(file->second.imports, std::back_inserter(pending));
  }
  return descriptors;
}

std::map<std::string, std::string> published_files::texts_of(const std::string& name) const {
  pb::SimpleDescriptorDatabase database;
  std::vector<std::string> names;
  for (const auto& serialized : descriptors_of(name))
    if (pb::FileDescriptorProto file; file.ParseFromString(serialized) && database.Add(file))
      names.push_back(file.name());
  pb::DescriptorPool pool(&database);
  pool.AllowUnknownDependencies();
  std::map<std::string, std::string> texts;
  for (const auto& file_name : names)
    if (const auto* file = pool.FindFileByName(file_name)) texts[file_name] = file->DebugString();
  return texts;
}

}  // namespace troupe::protobuf
