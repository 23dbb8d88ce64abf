#include "capnp_classes.hpp"

#include <csignal>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <set>
#include <string>

#include <capnp/message.h>
#include <capnp/serialize.h>

#include "names.hpp"

namespace troupe::capnpc {

namespace {

/// Returns the constants that capnpc-c++ declares for the members of the unions in `file`, such as
/// "FORWARD_TO".
std::set<std::string> union_constants(capnp::List<schema::Node>::Reader nodes, const std::string& file) {
  std::set<std::string> constants;
  for (const auto node : nodes) {
    if (!node.isStruct() || !node.getDisplayName().startsWith((file + ":").c_str())) continue;
    for (const auto field : node.getStruct().getFields()) {
      std::string constant;
      for (const char letter : member_name(field))
        constant += (letter >= 'A' && letter <= 'Z' ? "_" : "") + title_case({&letter, 1});
      if (field.getDiscriminantValue() != schema::Field::NO_DISCRIMINANT) constants.insert(constant);
    }
  }
  return constants;
}

/// Undefines macros that have the name of one of the `constants`, such as EOF or DOMAIN, within a header that
/// capnpc-c++ has written. The author of a .proto file had no reason to avoid such names.
bool suspend_macros(const std::string& header, const std::set<std::string>& constants) {
  std::ifstream input(header, std::ios::binary);
  std::string text(std::istreambuf_iterator<char>(input), {});
  std::string before, after;
  for (const auto& name : constants) {
    before += "#pragma push_macro(\"" + name + "\")\n#undef " + name + "\n";
    after += "#pragma pop_macro(\"" + name + "\")\n";
  }
  const auto end_of_includes = text.find("namespace capnp {");
  return end_of_includes != std::string::npos &&
         (std::ofstream(header, std::ios::binary) << text.insert(end_of_includes, before) << after).flush();
}

bool run_capnp_plugin(capnp::MessageBuilder& request) {
  const auto words = capnp::messageToFlatArray(request);
  std::signal(SIGPIPE, SIG_IGN);  // the caller reports a missing program
  FILE* const plugin = ::popen("capnpc-c++", "w");
  if (plugin == nullptr) return false;
  std::fwrite(words.begin(), sizeof(capnp::word), words.size(), plugin);
  return ::pclose(plugin) == 0;
}

}  // namespace

result<void> generate_capnp_classes(schema::CodeGeneratorRequest::Reader request) {
  capnp::MallocMessageBuilder message;
  message.setRoot(request);
  auto nodes = message.getRoot<schema::CodeGeneratorRequest>().getNodes();
  const auto original = request.getNodes();
  for (capnp::uint i = 0; i < nodes.size(); ++i) {
    const auto file = original[i];
    if (!file.isFile() || !has_values(file)) continue;
    // capnpc-c++ reads no other annotation of a file.
    auto annotation = nodes[i].initAnnotations(1)[0];
    annotation.setId(cxx_namespace_id);
    annotation.initValue().setText(capnp_namespace(file));
  }

  if (!run_capnp_plugin(message))
    return error{code::unavailable, "capnpc-c++ has failed or is not on the PATH; it is part of Cap'n Proto"};
  for (const auto requested : request.getRequestedFiles())
    for (const auto file : original) {
      if (file.getId() != requested.getId() || !is_imported(file)) continue;
      const std::string name = file.getDisplayName().cStr();
      if (!suspend_macros(name + ".h", union_constants(original, name)))
        return error{code::unavailable, "cannot rewrite " + name + ".h"};
    }
  return {};
}

}  // namespace troupe::capnpc
