#include "release.hpp"

#include <utility>

#include "import_proto/import.hpp"
#include "wire/annotations.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/text.hpp"

namespace troupe::idl_check {

namespace {

void collect_actor(const reflection::interface_view& service, capnp::ParsedSchema interface,
                   std::uint64_t file_id, release& output) {
  if (service.policy() != rpc::owner_policy || service.methods().empty() ||
      service.methods().front().affinity.empty())
    return;
  std::optional<capnp::StructSchema> state;
  for (const auto nested : interface.getAllNested())
    if (nested.getProto().getId() == wire::state_id_of(interface.getProto()) && nested.getProto().isStruct())
      state = nested.asStruct();
  output.actors[service.service()] = {
      reflection::stored_schema::of_actors(service.methods().front().affinity.back().getType(), state),
      interface.getProto().getId(), file_id};
}

result<void> collect_nested(capnp::ParsedSchema scope, const idl::schema_parser& parser, release& output,
                            std::uint64_t file_id = 0) {
  if (scope.getProto().isFile()) file_id = scope.getProto().getId();
  for (const auto nested : scope.getAllNested()) {
    const auto proto = nested.getProto();
    if (proto.isStruct()) output.structs.push_back(nested.asStruct());
    if (const auto name = wire::text_annotation(proto.getAnnotations(), wire::service_annotation.id)) {
      auto loaded = reflection::interface_view::load(std::string(*name), nested.asInterface());
      if (!loaded) return error{code::invalid_argument, loaded.error().message};
      collect_actor(*loaded, nested, file_id, output);
      output.services.push_back(std::move(*loaded));
      for (const auto used : reflection::schema_nodes(nested.asInterface()))
        KJ_IF_MAYBE (info, parser.source_info(used)) output.source_info[used.getProto().getId()] = *info;
    }
    if (auto collected = collect_nested(nested, parser, output, file_id); !collected) return collected;
  }
  return {};
}

result<void> collect_protos(const std::vector<std::filesystem::path>& files, const idl::schema_source& source,
                            release& output) {
  const auto protos = idl::parse_protos(files, source);
  if (!protos) return protos.error();
  const auto imported = idl::import_protos(*protos);
  if (!imported) return imported.error();
  output.parsers.push_back(imported->parser);
  for (const auto schema : imported->schemas)
    if (auto collected = collect_nested(schema, *imported->parser, output); !collected) return collected;
  return {};
}

}  // namespace

std::string release::doc_comment(std::uint64_t node_id, std::optional<std::size_t> member) const {
  const auto found = source_info.find(node_id);
  if (found == source_info.end()) return "";
  if (!member) return wire::text_of(found->second.getDocComment());
  const auto members = found->second.getMembers();
  return *member < members.size() ? wire::text_of(members[static_cast<capnp::uint>(*member)].getDocComment())
                                  : "";
}

result<release> read_release(const std::vector<std::filesystem::path>& files,
                             const idl::schema_source& source) {
  const auto parser = std::make_shared<idl::schema_parser>(source);
  release output{.parsers = {parser}};
  std::vector<std::filesystem::path> protos;
  for (const auto& file : files) {
    if (file.extension() == ".proto") {
      protos.push_back(file);
      continue;
    }
    const auto parsed = parser->parse(file);
    if (!parsed) return parsed.error();
    if (const auto collected = collect_nested(*parsed, *parser, output); !collected) return collected.error();
  }
  if (!protos.empty())
    if (const auto collected = collect_protos(protos, source, output); !collected) return collected.error();
  return output;
}

}  // namespace troupe::idl_check
