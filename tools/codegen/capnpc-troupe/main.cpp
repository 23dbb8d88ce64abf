// capnpc-troupe: a plugin for the Cap'n Proto compiler that generates value types, service base classes and
// client stubs.
//
//   capnp compile -o./capnpc-troupe -I idl cart.capnp
//
// This command writes cart.troupe.hpp and cart.troupe.cpp, and runs capnpc-c++ for cart.capnp.h and
// cart.capnp.c++. As with any plugin, `-o./capnpc-troupe:DIR` and `--src-prefix` select the output directory.
// In CMake, use `troupe_add_idl(TARGET cart.capnp)` instead.
//
// The environment variable TROUPE_ZERO_COPY_ONLY can list the ids of files, in lowercase hexadecimal, that
// are treated as if they had `$Troupe.zeroCopyOnly`. If TROUPE_CAF_ACTORS is 1, the plugin also writes
// cart.caf.hpp, with a CAF typed actor for each interface.
//
// The compiler sends the parsed schema to standard input. If the schema is not valid for Troupe, the plugin
// prints one line per error to standard error, writes no files, and exits with status 1.
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

#include <capnp/serialize.h>
#include <kj/exception.h>
#include <unistd.h>

#include <troupe/ids.hpp>

#include "capnp_classes.hpp"
#include "emit.hpp"
#include "model.hpp"

namespace {

namespace capnpc = troupe::capnpc;

bool write_file(const std::string& path, const std::string& text) {
  const auto directory = std::filesystem::path(path).parent_path();
  std::error_code failure;
  if (!directory.empty()) std::filesystem::create_directories(directory, failure);
  std::ofstream out(path, std::ios::binary | std::ios::trunc);
  out << text;
  out.close();
  if (!out) std::fprintf(stderr, "capnpc-troupe: cannot write %s\n", path.c_str());
  return static_cast<bool>(out);
}

/// Adds `$Troupe.zeroCopyOnly` to the files whose ids occur in `ids`.
void mark_zero_copy_only(capnp::schema::CodeGeneratorRequest::Builder request, std::string_view ids) {
  for (auto node : request.getNodes()) {
    if (!node.isFile() || ids.find(troupe::to_hex(node.getId())) == std::string_view::npos) continue;
    const auto declared = node.disownAnnotations();
    auto all = node.initAnnotations(declared.getReader().size() + 1);
    all[0].setId(troupe::wire::zero_copy_only_annotation.id);
    for (capnp::uint i = 1; i < all.size(); ++i) all.setWithCaveats(i, declared.getReader()[i - 1]);
  }
}

int generate(int input) {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = 1ULL << 30;  // The input is trusted, so allow large schemas.
  capnp::StreamFdMessageReader message(input, options);
  capnp::MallocMessageBuilder edited;
  edited.setRoot(message.getRoot<capnp::schema::CodeGeneratorRequest>());
  const auto request = edited.getRoot<capnp::schema::CodeGeneratorRequest>();
  if (const auto* const ids = std::getenv("TROUPE_ZERO_COPY_ONLY")) mark_zero_copy_only(request, ids);
  auto model = capnpc::read_model(request);
  const auto* const caf_option = std::getenv("TROUPE_CAF_ACTORS");
  const bool wants_caf_actors = caf_option != nullptr && std::string_view(caf_option) == "1";
  for (const auto& file : model.files)
    if (wants_caf_actors && !file.interfaces.empty() && file.interfaces.front().value_type.empty())
      model.errors.push_back(file.path +
                             ": CAF actors need value types; remove $Troupe.zeroCopyOnly, or the option CAF");
  for (const auto& diagnostic : model.errors) std::fprintf(stderr, "%s\n", diagnostic.c_str());
  if (!model.errors.empty()) return 1;
  for (const auto& file : model.files)
    if (!write_file(capnpc::header_path(file), capnpc::emit_header(file)) ||
        !write_file(capnpc::source_path(file), capnpc::emit_source(file)) ||
        (wants_caf_actors && !write_file(capnpc::caf_header_path(file), capnpc::emit_caf_header(file))))
      return 1;
  const auto generated = capnpc::generate_capnp_classes(request);
  if (!generated) std::fprintf(stderr, "capnpc-troupe: %s\n", generated.error().message.c_str());
  return generated ? 0 : 1;
}

}  // namespace

int main(int argc, char**) {
  if (argc > 1 || isatty(STDIN_FILENO) == 1) {
    std::fputs(
        "capnpc-troupe is a plugin for the Cap'n Proto schema compiler. Run it through capnp:\n"
        "  capnp compile -o/path/to/capnpc-troupe -I /path/to/troupe/idl cart.capnp\n",
        stderr);
    return 1;
  }
  try {
    return generate(STDIN_FILENO);
  } catch (const kj::Exception& failure) {
    std::fprintf(stderr, "capnpc-troupe: standard input is not a valid CodeGeneratorRequest: %s\n",
                 failure.getDescription().cStr());
    return 1;
  }
}
