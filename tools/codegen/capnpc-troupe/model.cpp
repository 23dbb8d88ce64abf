#include "model.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "actor_method.hpp"
#include "actor_state.hpp"
#include "balancing/policy_kind.hpp"
#include "base/name_validation.hpp"
#include "base/rpc/annotation_table.hpp"
#include "capabilities.hpp"
#include "error_type.hpp"
#include "http_routes.hpp"
#include "marked_params.hpp"
#include "names.hpp"
#include "proto_layout/layout.hpp"
#include "reflection/fields/marked_field.hpp"
#include "server/authorization/authorization_policy.hpp"
#include "stream_position.hpp"
#include "types.hpp"
#include "wire/annotations.hpp"

namespace troupe::capnpc {

namespace {

using wire::known_annotation;

// The id of `StreamResult` in /capnp/stream.capnp, the result type of methods declared with `-> stream`.
constexpr std::uint64_t stream_result_id = 0x995f9a3377c0b16eULL;

// Names that the generated classes use themselves. Schema names that collide get a trailing underscore.
constexpr std::array<std::string_view, 4> reserved_methods = {"client", "descriptor", "dispatch",
                                                              "interface"};
constexpr std::array<std::string_view, 4> reserved_arguments = {"client", "ctx", "descriptor", "params"};

template <class Names>
std::string identifier(const std::string& name, const Names& reserved) {
  const bool clashes = std::find(reserved.begin(), reserved.end(), name) != reserved.end();
  return clashes ? name + "_" : safe_identifier(name);
}

std::string in_quotes(std::string_view text) { return "'" + std::string(text) + "'"; }

// The source location of an interface or method, for diagnostics.
struct declaration {
  std::uint64_t file = 0;
  std::string path;  // For example, "Cart.add".

  std::string parameter(std::string_view name) const { return path + "(" + std::string(name) + ")"; }
  std::string result(std::string_view name) const { return path + " -> (" + std::string(name) + ")"; }
};

class schema_reader {
 public:
  explicit schema_reader(schema::CodeGeneratorRequest::Reader request)
      : names_(loader_), value_names_(names_, request.getNodes()) {
    for (const auto node : request.getNodes()) loader_.load(node);
    for (const auto node : request.getNodes())
      if (node.isInterface() && has(node.getAnnotations(), wire::service_annotation.id))
        for (const auto id : names_.lineage(node.getId())) served_.insert(id);
    for (const auto file : request.getRequestedFiles()) read_file(file);
  }

  model take() { return std::move(model_); }

 private:
  static bool has(wire::annotation_list annotations, std::uint64_t id) {
    return wire::find_annotation(annotations, id).has_value();
  }

  // Records an error once, even if several services inherit the declaration that causes it.
  void report(std::uint64_t file, const std::string& location, const std::string& message) {
    auto line = std::string(names_.node(file).getDisplayName().cStr()) + ": " + location + ": " + message;
    if (reported_.insert(line).second) model_.errors.push_back(std::move(line));
  }

  void report_member(std::uint64_t id, const std::string& member, const std::string& problem) {
    const auto parent = value_names_.parent_of(id);
    const auto path =
        names_.file_of(id) != 0 ? names_.path(id) : names_.path(parent) + "." + value_names_.local_name(id);
    report(value_names_.file_of(id), member.empty() ? path : path + "." + member, problem);
  }

  void read_file(schema::CodeGeneratorRequest::RequestedFile::Reader file) {
    schema_file& out = model_.files.emplace_back();
    out.id = file.getId();
    out.path = file.getFilename().cStr();
    out.cpp_namespace = names_.value_namespace(file.getId());
    out.is_imported = is_imported(names_.node(file.getId()));
    out.values = values_.read_file(file.getId());
    for (const auto imported : file.getImports())
      if (out.values.used_files.contains(imported.getId()))
        out.imports.push_back({imported.getId(), imported.getName().cStr()});
    if (!is_uncommitted(names_.node(file.getId()))) require_committed_imports(file);
    read_nested(file.getId(), out);
  }

  void require_committed_imports(schema::CodeGeneratorRequest::RequestedFile::Reader file) {
    for (const auto imported : file.getImports())
      KJ_IF_MAYBE (used, loader_.tryGet(imported.getId()))
        if (is_uncommitted(used->getProto()))
          report(file.getId(), "import \"" + std::string(imported.getName().cStr()) + "\"",
                 "this schema's fields can move whenever its .proto file changes; run `troupe idl import` on "
                 "that file, and commit the schema");
  }

  void read_nested(std::uint64_t scope, schema_file& out) {
    for (const auto nested : names_.node(scope).getNestedNodes()) {
      const auto node = names_.node(nested.getId());
      if (node.isInterface()) read_interface(node, out);
      if (node.isInterface() || node.isStruct()) read_nested(nested.getId(), out);
    }
  }

  void read_interface(schema::Node::Reader node, schema_file& out) {
    const auto id = node.getId();
    const declaration decl{names_.file_of(id), names_.path(id)};
    if (!has(node.getAnnotations(), wire::service_annotation.id)) return check_non_service(node, decl);
    const auto interface_ids = names_.lineage(id);
    bool is_generic = false;
    for (const auto ancestor : interface_ids) {
      if (!names_.node(ancestor).getIsGeneric()) continue;
      is_generic = true;
      report(decl.file, decl.path,
             ancestor == id ? "a generic interface cannot be a service; declare one interface for each type"
                            : "a service cannot inherit from the generic interface " + names_.path(ancestor) +
                                  "; declare its methods directly");
    }
    if (is_generic) return;

    service_interface service;
    service.id = id;
    service.cpp_type = names_.qualified(id);
    service.class_base = names_.joined(id);
    if (names_.has_values(decl.file)) service.value_type = value_names_.qualified(id);
    service.cpp_class =
        (out.cpp_namespace.empty() ? "::" : "::" + out.cpp_namespace + "::") + service.class_base + "Service";
    service.name = read_service_name(node, decl);
    service.policy = read_policy(node, decl);
    check_class_name(service, decl);
    for (const auto ancestor : interface_ids) read_methods(ancestor, service);
    check_method_names(service, decl);
    if (has(node.getAnnotations(), wire::virtual_annotation.id)) read_virtual(node, service, decl);
    out.interfaces.push_back(std::move(service));
  }

  std::string read_service_name(schema::Node::Reader node, const declaration& decl) {
    check_repeated(node.getAnnotations(), wire::service_annotation, decl);
    const auto annotation = wire::text_annotation(node.getAnnotations(), wire::service_annotation.id);
    std::string name(annotation.value_or(""));
    if (!is_valid_name(name, max_service_name_bytes))
      report(decl.file, decl.path,
             "$Troupe.service: " + in_quotes(name) + " is not a valid name; use 1 to 128 characters of " +
                 std::string(name_characters));
    const auto [first, inserted] = services_.emplace(name, decl.path);
    if (!inserted)
      report(decl.file, decl.path,
             "$Troupe.service: " + in_quotes(name) + " is already used by " + first->second +
                 "; give each service a unique name");
    return name;
  }

  std::string read_policy(schema::Node::Reader node, const declaration& decl) {
    check_repeated(node.getAnnotations(), wire::policy_annotation, decl);
    const auto annotation = wire::text_annotation(node.getAnnotations(), wire::policy_annotation.id);
    if (annotation)
      if (const auto kind = balancing::parse_policy_kind(*annotation); !kind)
        report(decl.file, decl.path, "$Troupe.policy: " + kind.error().message);
    return std::string(wire::declared_policy(node.getAnnotations()));
  }

  void read_virtual(schema::Node::Reader node, service_interface& service, const declaration& decl) {
    const auto reject = [&](const std::string& location, const std::string& reason) {
      report(decl.file, location, "$Troupe.virtualActor: " + reason);
    };
    if (has(node.getAnnotations(), wire::policy_annotation.id))
      reject(decl.path, "calls are routed to the actor's owner; remove $Troupe.policy");
    if (service.methods.empty()) reject(decl.path, "the interface has no methods; declare at least one");
    for (const auto& entry : service.methods)
      for (const auto& problem : check_actor_method(service, entry))
        reject(decl.path + "." + entry.name, problem);
    if (const auto state = wire::state_id_of(node); state != 0 && names_.node(state).isStruct())
      service.state = read_actor_state(loader_.get(state).asStruct(), value_names_,
                                       std::bind_front(&schema_reader::report_member, this));
  }

  // Reports an error if the generated class has the same name as another type in the file's namespace.
  void check_class_name(const service_interface& service, const declaration& decl) {
    const auto generated = service.class_base + "Service";
    for (const auto nested : names_.node(decl.file).getNestedNodes())
      if (names_.unqualified(nested.getId()) == generated)
        report(decl.file, decl.path,
               "the generated class " + generated + " conflicts with " + names_.path(nested.getId()) +
                   "; rename one of them with $Cxx.name");
    const auto cpp_namespace = names_.value_namespace(decl.file);
    const auto [first, inserted] = classes_.emplace(cpp_namespace + "::" + generated, decl.path);
    if (!inserted)
      report(decl.file, decl.path,
             "the generated class " + generated + " conflicts with the class generated for " + first->second +
                 "; rename one of them with $Cxx.name");
  }

  void check_method_names(const service_interface& service, const declaration& decl) {
    std::map<std::string, const method*> by_title;
    for (const auto& entry : service.methods) {
      const auto [first, inserted] = by_title.emplace(entry.title, &entry);
      if (inserted) continue;
      const auto path = [this](const method& member) {
        return names_.path(member.interface_id) + "." + member.name;
      };
      report(decl.file, decl.path,
             path(*first->second) + " and " + path(entry) +
                 " have the same name in C++; rename one of them with $Cxx.name");
    }
  }

  // Reports annotations that would be silently ignored because the interface is not a service.
  void check_non_service(schema::Node::Reader node, const declaration& decl) {
    const auto report_ignored = [&](std::string_view annotation, const std::string& location) {
      report(decl.file, location,
             "$Troupe." + std::string(annotation) + " has no effect because " + decl.path +
                 " is not a service; add $Troupe.service or remove the annotation");
    };
    for (const auto annotation : {wire::policy_annotation, wire::virtual_annotation})
      if (has(node.getAnnotations(), annotation.id)) report_ignored(annotation.name, decl.path);
    if (served_.contains(node.getId())) return;
    const auto check = [&](wire::annotation_list annotations, const std::string& location) {
      for (const auto& trait : rpc::declared_traits())
        if (has(annotations, trait.annotation)) report_ignored(trait.name, location);
      for (const auto annotation : {wire::allow_annotation, wire::expose_annotation,
                                    wire::interleave_annotation, wire::http_annotation})
        if (has(annotations, annotation.id)) report_ignored(annotation.name, location);
    };
    check(node.getAnnotations(), decl.path);
    for (const auto method : node.getInterface().getMethods())
      check(method.getAnnotations(), decl.path + "." + method.getName().cStr());
  }

  void check_repeated(wire::annotation_list annotations, known_annotation annotation,
                      const declaration& location) {
    if (wire::is_repeated(annotations, annotation.id))
      report(
          location.file, location.path,
          "$Troupe." + std::string(annotation.name) + " is specified more than once; remove the duplicate");
  }

  void read_methods(std::uint64_t owner, service_interface& service) {
    const auto file = names_.file_of(owner);
    const auto node = names_.node(owner);
    // Check the interface's annotations separately, because they may not apply to any method.
    for (const auto& problem : wire::read_traits(node.getAnnotations(), {}).interface_errors)
      report(file, names_.path(owner), problem);
    std::uint16_t ordinal = 0;
    for (const auto proto : node.getInterface().getMethods())
      read_method(node, proto, ordinal++, {file, names_.path(owner) + "." + proto.getName().cStr()}, service);
  }

  void read_method(schema::Node::Reader owner, schema::Method::Reader proto, std::uint16_t ordinal,
                   const declaration& decl, service_interface& service) {
    if (wire::is_removed(proto.getAnnotations()) || !is_callable(proto, decl)) return;
    method parsed;
    parsed.name = proto.getName().cStr();
    parsed.cpp_name = identifier(member_name(proto), reserved_methods);
    parsed.title = title_case(member_name(proto));
    parsed.interface_id = owner.getId();
    parsed.ordinal = ordinal;
    parsed.params = struct_type(proto.getParamStructType(), owner.getId(), parsed.title + "Params");
    parsed.results = struct_type(proto.getResultStructType(), owner.getId(), parsed.title + "Results");
    parsed.result_item = read_stream(
        names_.node(proto.getResultStructType()), [&decl](const char* field) { return decl.result(field); },
        decl.file);
    parsed.param_item = read_stream(
        names_.node(proto.getParamStructType()), [&decl](const char* field) { return decl.parameter(field); },
        decl.file);
    parsed.error_type = read_error_type(names_.node(proto.getResultStructType()), names_, capabilities_,
                                        [&](const char* field, const std::string& problem) {
                                          report(decl.file, decl.result(field), problem);
                                        });
    if (!service.value_type.empty()) {
      parsed.param_values = read_values(proto.getParamStructType(), decl);
      parsed.result_values = read_values(proto.getResultStructType(), decl);
    }
    read_stream_position(proto, loader_, names_, parsed, [&](const char* field, const std::string& problem) {
      report(decl.file, decl.parameter(field), problem);
    });
    read_overloads(names_.node(proto.getParamStructType()), parsed);
    read_marked_params(proto, decl, parsed);
    if (const auto keys = keys_.find(loader_.get(proto.getParamStructType()).asStruct());
        service.is_virtual() && !keys.empty())
      read_actor_key(keys.front(), value_names_, parsed, service);
    const auto declared =
        wire::read_traits(owner.getAnnotations(), proto.getAnnotations(), service.is_virtual());
    for (const auto& problem : declared.method_errors) report(decl.file, decl.path, problem);
    parsed.traits = declared.traits;
    if (parsed.result_item.empty() && has(proto.getAnnotations(), rpc::stream_idle_timeout_annotation))
      report(decl.file, decl.path, "$Troupe.streamIdleTimeout: the method does not return a stream");
    parsed.is_interleaved = has(proto.getAnnotations(), wire::interleave_annotation.id);
    if (parsed.is_interleaved && !service.is_virtual())
      report(decl.file, decl.path,
             "$Troupe.interleave: handlers always interleave outside virtual actors; remove the annotation");
    if (service.is_virtual() && !parsed.result_item.empty()) parsed.is_interleaved = true;
    parsed.allow = read_allow(service.id, owner, proto, decl);
    const auto loaded = loader_.get(owner.getId()).asInterface().getMethods()[ordinal];
    for (const auto& problem : routes_.check(service.name, loaded)) report(decl.file, decl.path, problem);
    parsed.layout = proto_layout::layout_of(loaded);
    if (service.is_virtual() && !parsed.layout.empty())
      report(decl.file, decl.path,
             "an imported service cannot be a virtual actor; call one from this method instead");
    service.methods.push_back(std::move(parsed));
  }

  value_list read_values(std::uint64_t id, const declaration& decl) {
    const auto type = loader_.get(id).asStruct();
    value_list list{.type = value_names_.qualified(id), .is_inline = type.getProto().getScopeId() == 0};
    if (wire::wrapped_value(type))
      report(decl.file, decl.path,
             "a wrapper cannot be all parameters or results; write a list, as in (value :Int32)");
    else if (!value_names_.has_value_type(id))
      report(decl.file, decl.path,
             "the parameters or results come from a file with $Troupe.zeroCopyOnly; remove that annotation, "
             "or add it to the service's file too");
    if (list.is_inline) list.fields = values_.read_plain_fields(id);
    for (const auto field : type.getFields()) {
      const auto item = is_stream(field.getProto()) ? wire::item_type(field) : std::nullopt;
      if (!item) continue;
      list.item = value_names_.type_of(*item);
      list.stream_name = value_identifier(field.getProto());
    }
    return list;
  }

  // Returns a method's access rules: its own `$Troupe.allow` (by default, its interface's), plus that of each
  // interface that inherits the method on the way to `service`. A caller must satisfy all of them, so
  // inheritance never loosens a restriction.
  std::string read_allow(std::uint64_t service, schema::Node::Reader owner, schema::Method::Reader proto,
                         const declaration& decl) {
    using security::authorization_policy;
    std::string joined;
    const auto add = [&](wire::annotation_list annotations, const declaration& location) {
      check_repeated(annotations, wire::allow_annotation, location);
      const auto annotation = wire::text_annotation(annotations, wire::allow_annotation.id);
      if (!annotation) return false;
      if (const auto valid = authorization_policy::check_annotation(*annotation); !valid)
        report(location.file, location.path, "$Troupe.allow: " + valid.error().message);
      joined.append(joined.empty() ? "" : authorization_policy::annotation_separator).append(*annotation);
      return true;
    };
    const auto add_interface = [&](std::uint64_t id) {
      add(names_.node(id).getAnnotations(), {names_.file_of(id), names_.path(id)});
    };
    if (!add(proto.getAnnotations(), decl)) add_interface(owner.getId());
    for (const auto derived : names_.lineage(service)) {
      const auto bases = names_.lineage(derived);
      if (derived != owner.getId() && std::find(bases.begin(), bases.end(), owner.getId()) != bases.end())
        add_interface(derived);
    }
    return joined;
  }

  // Returns the C++ type of parameters or results. If declared inline, they are named `owner::implicit`.
  std::string struct_type(std::uint64_t id, std::uint64_t owner, const std::string& implicit) const {
    return names_.node(id).getScopeId() == 0 ? names_.qualified(owner) + "::" + implicit
                                             : names_.qualified(id);
  }

  // Reports the method's unsupported features. Returns false if the method must be skipped.
  bool is_callable(schema::Method::Reader proto, const declaration& decl) {
    if (proto.getImplicitParameters().size() > 0) {
      report(decl.file, decl.path, "generic methods are not supported; declare one method for each type");
      return false;
    }
    bool is_supported = true;
    if (proto.getResultStructType() == stream_result_id) {
      report(decl.file, decl.path,
             "'-> stream' is not supported; use a parameter or result of type Troupe.Stream");
      is_supported = false;
    }
    const auto params = names_.node(proto.getParamStructType());
    const auto results = names_.node(proto.getResultStructType());
    for (const auto node : {params, results})
      if (node.getIsGeneric()) {
        report(decl.file, decl.path,
               names_.path(node.getId()) + " is generic; wrap it in a parameter list, such as (value :" +
                   names_.path(node.getId()) + "(Text))");
        is_supported = false;
      }
    for (const auto field : params.getStruct().getFields())
      if (!is_stream(field)) check_capabilities(field, decl.file, decl.parameter(field.getName().cStr()));
    for (const auto field : results.getStruct().getFields())
      if (!is_stream(field) && !is_error(field))
        check_capabilities(field, decl.file, decl.result(field.getName().cStr()));
    return is_supported;
  }

  // Returns the C++ item type of the stream among a struct's fields, or an empty string if it has no stream.
  template <class Locate>
  std::string read_stream(schema::Node::Reader fields_owner, const Locate& locate, std::uint64_t file) {
    std::string item;
    for (const auto field : fields_owner.getStruct().getFields()) {
      if (!is_stream(field)) continue;
      const auto location = locate(field.getName().cStr());
      if (!item.empty()) report(file, location, "a method can have only one stream in each direction");
      const auto type = marker_argument(field);
      item = type ? item_type(names_, *type) : "";
      if (!item.empty()) {
        check_items(*type, file, location);
        continue;
      }
      item = "?";
      report(file, location,
             "unsupported stream item type; use Stream(T), where T is a non-generic struct, Text, Data or a "
             "list");
    }
    return item;
  }

  void check_items(schema::Type::Reader type, std::uint64_t file, const std::string& location) {
    const auto found = capabilities_.find(type, "an item");
    if (found) report(file, location, "capabilities are not supported (" + *found + ")");
  }

  void check_capabilities(schema::Field::Reader field, std::uint64_t file, const std::string& location) {
    const auto found = capabilities_.find(field, field.getName().cStr());
    if (found)
      report(file, location,
             "capabilities are not supported (" + *found + "); pass a service name or an id instead");
  }

  // Lists a stub's overloads. Unlike default arguments, overloads let omitted fields keep schema defaults.
  void read_overloads(schema::Node::Reader params, method& target) const {
    if (params.getScopeId() != 0) return;
    target.overloads.emplace_back();
    std::vector<argument> arguments;
    bool all_are_plain = true;
    for (const auto field : params.getStruct().getFields()) {
      const auto type = field.getSlot().getType();
      if (type.isVoid() || is_stream(field)) continue;
      argument parameter;
      parameter.name = identifier(member_name(field), reserved_arguments);
      parameter.member = title_case(member_name(field));
      parameter.cpp_type = argument_type(names_, type);
      if (parameter.cpp_type.empty()) all_are_plain = false;
      if (type.isText() || type.isData()) parameter.blob_offset = field.getSlot().getOffset();
      arguments.push_back(std::move(parameter));
      if (!field.getSlot().getHadExplicitDefault()) target.overloads.clear();
      if (all_are_plain) target.overloads.push_back(arguments);
    }
    target.has_builder_overload = !arguments.empty();
  }

  void read_marked_params(schema::Method::Reader proto, const declaration& decl, method& target) {
    const auto results = loader_.get(proto.getResultStructType()).asStruct();
    // Reject an affinity key only in inline results. A named struct may be another method's parameters too.
    if (results.getProto().getScopeId() == 0)
      for (const auto& key : reflection::marked_fields(results, wire::affinity_annotation))
        report(decl.file, decl.result(key.name()),
               "a result cannot be the affinity key; mark a parameter instead");
    const auto params = loader_.get(proto.getParamStructType()).asStruct();
    const auto report_param = [&](const std::string& name, const std::string& problem) {
      report(decl.file, decl.parameter(name), problem);
    };
    read_affinity(keys_.find(params), names_, target, report_param);
    read_cost(costs_.find(params), target, report_param);
  }

  capnp::SchemaLoader loader_;
  node_names names_;
  value_names value_names_;
  value_reader values_{loader_, names_, value_names_, std::bind_front(&schema_reader::report_member, this)};
  capability_search capabilities_{names_};
  reflection::field_search keys_{wire::affinity_annotation}, costs_{wire::cost_annotation};
  std::set<std::uint64_t> served_;               // The ids of all services and their ancestors.
  std::map<std::string, std::string> services_;  // Maps a service name to its interface's path.
  std::map<std::string, std::string> classes_;
  std::set<std::string> reported_;
  route_checker routes_;
  model model_;
};

}  // namespace

model read_model(schema::CodeGeneratorRequest::Reader request) { return schema_reader(request).take(); }

}  // namespace troupe::capnpc
