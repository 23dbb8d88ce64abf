#include "model.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include <troupe/balancing/policy.hpp>

#include "base/name_validation.hpp"
#include "capabilities.hpp"
#include "names.hpp"
#include "rpc/annotation_table.hpp"
#include "security/authorization/authorization_policy.hpp"
#include "types.hpp"
#include "wire/affinity_key.hpp"
#include "wire/annotations.hpp"

namespace troupe::capnpc {

namespace {

using wire::known_annotation;

// `-> stream` is this struct of /capnp/stream.capnp.
constexpr std::uint64_t stream_result_id = 0x995f9a3377c0b16eULL;

// Names that the generated classes need for themselves.
constexpr std::array<std::string_view, 5> taken_methods = {"client", "descriptor", "dispatch", "interface",
                                                           "start"};
constexpr std::array<std::string_view, 5> taken_arguments = {"client", "ctx", "descriptor", "params",
                                                             "start"};

template <class Names>
std::string identifier(const std::string& name, const Names& taken) {
  const bool clashes = std::find(taken.begin(), taken.end(), name) != taken.end();
  return clashes ? name + "_" : safe_identifier(name);
}

std::string in_quotes(std::string_view text) { return "'" + std::string(text) + "'"; }

// One method's place: what its problems are reported against.
struct declaration {
  std::uint64_t file = 0;
  std::string path;  // "Cart.add"

  std::string parameter(std::string_view name) const { return path + "(" + std::string(name) + ")"; }
  std::string result(std::string_view name) const { return path + " -> (" + std::string(name) + ")"; }
};

class schema_reader {
 public:
  explicit schema_reader(schema::CodeGeneratorRequest::Reader request) : names_(loader_) {
    for (const auto node : request.getNodes()) loader_.load(node);
    for (const auto node : request.getNodes())
      if (node.isInterface() && has(node.getAnnotations(), wire::service_annotation.id))
        for (const auto id : lineage(node.getId())) served_.insert(id);
    for (const auto file : request.getRequestedFiles()) read_file(file);
  }

  model take() { return std::move(answer_); }

 private:
  static bool has(wire::annotation_list all, std::uint64_t id) {
    return wire::find_annotation(all, id).has_value();
  }

  // Once, however many ways lead to the same declaration.
  void report(std::uint64_t file, const std::string& where, const std::string& what) {
    auto line = std::string(names_.node(file).getDisplayName().cStr()) + ": " + where + ": " + what;
    if (reported_.insert(line).second) answer_.problems.push_back(std::move(line));
  }

  // The interface, then its superclasses, depth first, each once.
  std::vector<std::uint64_t> lineage(std::uint64_t id) const {
    std::vector<std::uint64_t> answer;
    append_lineage(id, answer);
    return answer;
  }

  void append_lineage(std::uint64_t id, std::vector<std::uint64_t>& answer) const {
    if (std::find(answer.begin(), answer.end(), id) != answer.end()) return;
    answer.push_back(id);
    for (const auto super : names_.node(id).getInterface().getSuperclasses())
      append_lineage(super.getId(), answer);
  }

  void read_file(schema::CodeGeneratorRequest::RequestedFile::Reader file) {
    schema_file& out = answer_.files.emplace_back();
    out.path = file.getFilename().cStr();
    out.cpp_namespace = names_.cpp_namespace(file.getId());
    read_nested(file.getId(), out);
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
    const declaration self{names_.file_of(id), names_.path(id)};
    if (!has(node.getAnnotations(), wire::service_annotation.id)) return check_unserved(node, self);
    const auto line_up = lineage(id);
    bool generic = false;
    for (const auto one : line_up) {
      if (!names_.node(one).getIsGeneric()) continue;
      generic = true;
      report(self.file, self.path,
             one == id ? "a generic interface cannot be a service; write one interface for each type"
                       : "it inherits " + names_.path(one) +
                             ", a generic interface, which cannot be a service; declare its methods here");
    }
    if (generic) return;

    service_interface made;
    made.id = id;
    made.cpp_type = names_.qualified(id);
    made.class_base = names_.joined(id);
    made.cpp_class = names_.qualified(self.file) + "::" + made.class_base + "Service";
    made.service = read_service_name(node, self);
    made.policy = read_policy(node, self);
    check_class_name(made, self);
    for (const auto one : line_up) read_methods(one, made);
    check_method_names(made, self);
    if (has(node.getAnnotations(), wire::virtual_annotation.id)) check_virtual(node, made, self);
    out.interfaces.push_back(std::move(made));
  }

  std::string read_service_name(schema::Node::Reader node, const declaration& self) {
    check_repeated(node.getAnnotations(), wire::service_annotation, self);
    const auto said = wire::text_annotation(node.getAnnotations(), wire::service_annotation.id);
    std::string name(said.value_or(""));
    if (!is_name(name, service_name_bytes_max))
      report(self.file, self.path,
             "$Troupe.service: " + in_quotes(name) + " is not a service name; write 1 to 128 characters of " +
                 std::string(name_characters));
    const auto [first, fresh] = services_.emplace(name, self.path);
    if (!fresh)
      report(self.file, self.path,
             "$Troupe.service: " + in_quotes(name) + " is the name of " + first->second +
                 " already; give each interface a name of its own");
    return name;
  }

  std::string read_policy(schema::Node::Reader node, const declaration& self) {
    check_repeated(node.getAnnotations(), wire::policy_annotation, self);
    const auto said = wire::text_annotation(node.getAnnotations(), wire::policy_annotation.id);
    if (said)
      if (const auto kind = balancing::parse_policy_kind(*said); !kind)
        report(self.file, self.path, "$Troupe.policy: " + kind.error().message);
    return std::string(wire::declared_policy(node.getAnnotations()));
  }

  void check_virtual(schema::Node::Reader node, const service_interface& made, const declaration& self) {
    const auto refuse = [&](const std::string& where, const std::string& why) {
      report(self.file, where, "$Troupe.virtualActor: " + why);
    };
    if (has(node.getAnnotations(), wire::policy_annotation.id))
      refuse(self.path, "calls go to their key's owner; remove $Troupe.policy");
    if (made.methods.empty()) refuse(self.path, "without a method there is no key; declare one");
    const method* first = nullptr;
    for (const auto& one : made.methods) {
      const auto where = self.path + "." + one.name;
      if (one.affinity.empty())
        refuse(where, "it has no key; mark the parameter that says which actor with $Troupe.affinityKey");
      else if (first == nullptr)
        first = &one;
      else if (one.key_type != first->key_type)
        refuse(where, "its key is of another type than that of " + first->name + "; give all the same");
      if (!one.item.empty() || !one.sent.empty())
        refuse(where,
               "a stream would keep all other calls of its key waiting; have an ordinary service stream");
      if (one.traits.hedge == rpc::hedging::on)
        refuse(where, "only its owner executes it; say $Troupe.hedge(false)");
    }
  }

  // CartService goes into the namespace of the file, where other names are.
  void check_class_name(const service_interface& made, const declaration& self) {
    const auto generated = made.class_base + "Service";
    for (const auto nested : names_.node(self.file).getNestedNodes())
      if (names_.unqualified(nested.getId()) == generated)
        report(self.file, self.path,
               "its generated class " + generated + " would have the name of " + names_.path(nested.getId()) +
                   "; rename one of them with $Cxx.name");
    const auto space = names_.cpp_namespace(self.file);
    const auto [first, fresh] = classes_.emplace(space + "::" + generated, self.path);
    if (!fresh)
      report(self.file, self.path,
             "its generated class " + generated + " would have the name of that of " + first->second +
                 "; rename one of them with $Cxx.name");
  }

  void check_method_names(const service_interface& made, const declaration& self) {
    std::map<std::string, const method*> by_title;
    for (const auto& one : made.methods) {
      const auto [first, fresh] = by_title.emplace(one.title, &one);
      if (fresh) continue;
      const auto path = [this](const method& which) {
        return names_.path(which.interface_id) + "." + which.name;
      };
      report(self.file, self.path,
             path(*first->second) + " and " + path(one) +
                 " have the same name in C++; rename one of them with $Cxx.name");
    }
  }

  // Annotations that would silently mean nothing.
  void check_unserved(schema::Node::Reader node, const declaration& self) {
    const auto useless = [&](std::string_view annotation, const std::string& where) {
      report(self.file, where,
             "$Troupe." + std::string(annotation) + " has no effect, as " + self.path +
                 " is no service; give it a name with $Troupe.service, or remove the annotation");
    };
    for (const auto own : {wire::policy_annotation, wire::virtual_annotation})
      if (has(node.getAnnotations(), own.id)) useless(own.name, self.path);
    if (served_.contains(node.getId())) return;
    const auto check = [&](wire::annotation_list annotations, const std::string& where) {
      for (const auto& trait : rpc::declared_traits())
        if (has(annotations, trait.annotation)) useless(trait.name, where);
      if (has(annotations, wire::allow_annotation.id)) useless(wire::allow_annotation.name, where);
    };
    check(node.getAnnotations(), self.path);
    for (const auto method : node.getInterface().getMethods())
      check(method.getAnnotations(), self.path + "." + method.getName().cStr());
  }

  void check_repeated(wire::annotation_list all, known_annotation what, const declaration& where) {
    if (wire::is_repeated(all, what.id))
      report(where.file, where.path, "$Troupe." + std::string(what.name) + " is said twice; say it once");
  }

  void read_methods(std::uint64_t owner, service_interface& made) {
    const auto file = names_.file_of(owner);
    const auto node = names_.node(owner);
    // By itself too, as it may have no method left that it counts for.
    for (const auto& problem : wire::read_traits(node.getAnnotations(), {}).problems_of_interface)
      report(file, names_.path(owner), problem);
    std::uint16_t ordinal = 0;
    for (const auto proto : node.getInterface().getMethods())
      read_method(node, proto, ordinal++, {file, names_.path(owner) + "." + proto.getName().cStr()}, made);
  }

  void read_method(schema::Node::Reader owner, schema::Method::Reader proto, std::uint16_t ordinal,
                   const declaration& self, service_interface& made) {
    if (!is_callable(proto, self)) return;
    method one;
    one.name = proto.getName().cStr();
    one.cpp_name = identifier(member_name(proto), taken_methods);
    one.title = title_case(member_name(proto));
    one.interface_id = owner.getId();
    one.ordinal = ordinal;
    one.params = struct_type(proto.getParamStructType(), owner.getId(), one.title + "Params");
    one.results = struct_type(proto.getResultStructType(), owner.getId(), one.title + "Results");
    one.item = read_stream(
        names_.node(proto.getResultStructType()), [&self](const char* field) { return self.result(field); },
        self.file);
    one.sent = read_stream(
        names_.node(proto.getParamStructType()), [&self](const char* field) { return self.parameter(field); },
        self.file);
    read_positions(proto, self, one);
    read_plain(names_.node(proto.getParamStructType()), one);
    read_affinity(proto, self, one);
    const auto declared = wire::read_traits(owner.getAnnotations(), proto.getAnnotations());
    for (const auto& problem : declared.problems_of_method) report(self.file, self.path, problem);
    one.traits = declared.traits;
    if (one.item.empty() && has(proto.getAnnotations(), rpc::idle_annotation))
      report(self.file, self.path,
             "$Troupe.streamIdleTimeout: the method gives no stream, whose items it could be about");
    one.allow = read_allow(made.id, owner, proto, self);
    made.methods.push_back(std::move(one));
  }

  // The annotation of the method or of its declaring interface, and that of each interface through which the
  // service inherits the method. A caller must satisfy all of them, so inheritance never loosens a
  // restriction.
  std::string read_allow(std::uint64_t service, schema::Node::Reader owner, schema::Method::Reader proto,
                         const declaration& self) {
    using security::authorization_policy;
    std::string joined;
    const auto add = [&](wire::annotation_list annotations, const declaration& where) {
      check_repeated(annotations, wire::allow_annotation, where);
      const auto annotation = wire::text_annotation(annotations, wire::allow_annotation.id);
      if (!annotation) return false;
      if (const auto valid = authorization_policy::check_annotation(*annotation); !valid)
        report(where.file, where.path, "$Troupe.allow: " + valid.error().message);
      joined.append(joined.empty() ? "" : authorization_policy::annotation_separator).append(*annotation);
      return true;
    };
    const auto add_interface = [&](std::uint64_t id) {
      add(names_.node(id).getAnnotations(), {names_.file_of(id), names_.path(id)});
    };
    if (!add(proto.getAnnotations(), self)) add_interface(owner.getId());
    for (const auto derived : lineage(service)) {
      const auto bases = lineage(derived);
      if (derived != owner.getId() && std::find(bases.begin(), bases.end(), owner.getId()) != bases.end())
        add_interface(derived);
    }
    return joined;
  }

  // An implicit struct has no scope of its own: capnpc-c++ puts it into the interface.
  std::string struct_type(std::uint64_t id, std::uint64_t owner, const std::string& implicit) const {
    return names_.node(id).getScopeId() == 0 ? names_.qualified(owner) + "::" + implicit
                                             : names_.qualified(id);
  }

  // Whether Troupe can carry such a method at all.
  bool is_callable(schema::Method::Reader proto, const declaration& self) {
    if (proto.getImplicitParameters().size() > 0) {
      report(self.file, self.path,
             "a generic method cannot be called remotely; write one method for each type");
      return false;
    }
    bool callable = true;
    if (proto.getResultStructType() == stream_result_id) {
      report(self.file, self.path,
             "-> stream is not supported; for many results return one of the type Troupe.Stream");
      callable = false;
    }
    const auto params = names_.node(proto.getParamStructType());
    const auto results = names_.node(proto.getResultStructType());
    for (const auto side : {params, results})
      if (side.getIsGeneric()) {
        report(self.file, self.path,
               names_.path(side.getId()) + " is generic; wrap it in a parameter list, such as (value :" +
                   names_.path(side.getId()) + "(Text))");
        callable = false;
      }
    for (const auto field : params.getStruct().getFields())
      if (!is_stream(field)) check_capabilities(field, self.file, self.parameter(field.getName().cStr()));
    for (const auto field : results.getStruct().getFields())
      if (!is_stream(field)) check_capabilities(field, self.file, self.result(field.getName().cStr()));
    return callable;
  }

  // The type of its items in C++; empty where there is no stream among the parameters, or the results.
  template <class Where>
  std::string read_stream(schema::Node::Reader among, const Where& place_of, std::uint64_t file) {
    std::string item;
    for (const auto field : among.getStruct().getFields()) {
      if (!is_stream(field)) continue;
      const auto where = place_of(field.getName().cStr());
      if (!item.empty()) report(file, where, "it is a second stream; a method has one each way");
      const auto type = items_of(field);
      item = type ? item_type(names_, *type) : "";
      if (!item.empty()) {
        check_items(*type, file, where);
        continue;
      }
      item = "?";
      report(file, where,
             "its items have no type that can be sent; write Stream(Event), of a struct that is not generic, "
             "Text, Data or a list");
    }
    return item;
  }

  // What makes its stream go on elsewhere: a parameter, and a field of the items that it is set to.
  void read_positions(schema::Method::Reader proto, const declaration& self, method& into) {
    const auto marked = [](auto fields, std::uint64_t id) {
      std::vector<schema::Field::Reader> found;
      for (const auto field : fields)
        if (has(field.getAnnotations(), id)) found.push_back(field);
      return found;
    };
    const auto after =
        marked(names_.node(proto.getParamStructType()).getStruct().getFields(), wire::resume_annotation.id);
    if (after.empty()) return;
    const auto where = self.parameter(after.front().getName().cStr());
    const auto refuse = [&](const std::string& why) {
      report(self.file, where, "$Troupe.resumeAfter: " + why);
    };
    if (after.size() > 1) return refuse("it is said of another parameter, too; say it of one");
    const auto item = item_struct_of(proto);
    if (!item) return refuse("the method gives no stream of structs, which could be resumed");
    const auto at = marked(names_.node(*item).getStruct().getFields(), wire::position_annotation.id);
    if (at.size() != 1)
      return refuse("one field of " + names_.path(*item) + " must say $Troupe.position, and " +
                    std::to_string(at.size()) + " do");
    if (!is_same_value(after.front(), at.front()))
      return refuse("it is of another type than " + names_.path(*item) + "." + at.front().getName().cStr() +
                    "; both are of one, an integer, enum, Text or Data");
    into.resume_after = title_case(member_name(after.front()));
    into.position = title_case(member_name(at.front()));
  }

  std::optional<std::uint64_t> item_struct_of(schema::Method::Reader proto) const {
    for (const auto field : names_.node(proto.getResultStructType()).getStruct().getFields()) {
      if (!is_stream(field)) continue;
      if (const auto type = items_of(field); type && type->isStruct()) return type->getStruct().getTypeId();
    }
    return std::nullopt;
  }

  bool is_same_value(schema::Field::Reader one, schema::Field::Reader other) const {
    if (!one.isSlot() || !other.isSlot()) return false;
    const auto type = one.getSlot().getType();
    return can_be_key(type) &&
           argument_type(names_, type) == argument_type(names_, other.getSlot().getType());
  }

  void check_items(schema::Type::Reader type, std::uint64_t file, const std::string& where) {
    const auto found = capabilities_.find(type, "an item");
    if (found) report(file, where, "a capability cannot be sent (" + *found + ")");
  }

  void check_capabilities(schema::Field::Reader field, std::uint64_t file, const std::string& where) {
    const auto found = capabilities_.find(field, field.getName().cStr());
    if (found)
      report(file, where,
             "a capability cannot be sent (" + *found + "); send the name of a service or an id instead");
  }

  // Overloads and not default arguments: what is left out is not set, so Cap'n Proto alone knows the values.
  void read_plain(schema::Node::Reader params, method& into) const {
    if (params.getScopeId() != 0) return;
    into.plain.emplace_back();
    std::vector<argument> so_far;
    bool all_are_plain = true;
    for (const auto field : params.getStruct().getFields()) {
      const auto type = field.getSlot().getType();
      if (type.isVoid() || is_stream(field)) continue;
      argument one;
      one.name = identifier(member_name(field), taken_arguments);
      one.member = title_case(member_name(field));
      one.cpp_type = argument_type(names_, type);
      if (one.cpp_type.empty()) all_are_plain = false;
      if (type.isText()) one.passing = argument::passing::text;
      if (type.isData()) one.passing = argument::passing::data;
      so_far.push_back(std::move(one));
      if (!field.getSlot().getHadExplicitDefault()) into.plain.clear();
      if (all_are_plain) into.plain.push_back(so_far);
    }
    into.has_builder_form = !so_far.empty();
  }

  // The fields' getters in generated code: "getOwner().getId()".
  static std::string getters_of(const wire::marked_field& marked) {
    std::string text;
    for (const auto field : marked.path)
      text += (text.empty() ? "get" : ".get") + title_case(member_name(field.getProto())) + "()";
    return text;
  }

  void read_affinity(schema::Method::Reader proto, const declaration& self, method& into) {
    const auto results = loader_.get(proto.getResultStructType()).asStruct();
    // A named struct may be another method's parameters, so a key in it is no mistake.
    if (results.getProto().getScopeId() == 0)
      for (const auto& one : wire::marked_fields(results))
        report(self.file, self.result(one.name()),
               "a result cannot be the affinity key; mark a parameter, which is known before the call");
    const auto marked = keys_.in(loader_.get(proto.getParamStructType()).asStruct());
    for (const auto& one : marked) {
      const auto type = one.path.back().getProto().getSlot().getType();
      if (!can_be_key(type))
        report(self.file, self.parameter(one.name()),
               "it is " + std::string(describe(type)) +
                   " and cannot be the affinity key; mark an integer, Bool, enum, Text or Data");
      else if (one.in_union)
        report(self.file, self.parameter(one.name()),
               "it is in a union and cannot be the affinity key; mark a field that is always there");
      if (&one != &marked.front())
        report(self.file, self.parameter(one.name()),
               "it is a second affinity key, after " + marked.front().name() + "; mark one a method");
    }
    if (marked.empty()) return;
    into.affinity = getters_of(marked.front());
    into.key_type = argument_type(names_, marked.front().path.back().getProto().getSlot().getType());
  }

  capnp::SchemaLoader loader_;
  node_names names_;
  capability_search capabilities_{names_};
  wire::affinity_search keys_;
  std::set<std::uint64_t> served_;               // interfaces whose methods some service has
  std::map<std::string, std::string> services_;  // name -> who has it
  std::map<std::string, std::string> classes_;
  std::set<std::string> reported_;
  model answer_;
};

}  // namespace

model read_model(schema::CodeGeneratorRequest::Reader request) { return schema_reader(request).take(); }

}  // namespace troupe::capnpc
