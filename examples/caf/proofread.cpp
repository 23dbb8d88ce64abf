// The caller of plain.cpp. Its handle now stands for all replicas of the dictionary.
#include <chrono>
#include <cstdio>
#include <string>
#include <vector>

#include <caf/scoped_actor.hpp>

#include "spelling.caf.hpp"
#include "type_ids.hpp"

int main(int argc, char** argv) try {
  if (argc < 3) return std::fputs("usage: caf_proofread ADDRESS:PORT WORD...\n", stderr), 2;
  auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
  const auto checker = troupe::remote_actor<spelling::Dictionary>(node);
  const caf::scoped_actor self(node.system());
  int exit_code = 0;
  const auto report = [&](const caf::error& error) {
    std::fprintf(stderr, "%s\n", troupe::to_call_error(error).explain().c_str());
    exit_code = 1;
  };
  for (const auto& word : std::vector<std::string>(argv + 2, argv + argc))
    self->request(checker, std::chrono::seconds(5), spelling::dictionary_check_atom_v, word)
        .receive([&](bool known) { std::printf("%s: %s\n", word.c_str(), known ? "ok" : "unknown"); },
                 report);
  return exit_code;
} catch (const troupe::start_error& error) {
  return std::fprintf(stderr, "caf_proofread: %s\n", error.what()), 1;
}
