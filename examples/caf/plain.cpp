// The starting point: a CAF program in one process, without Troupe. server.cpp and proofread.cpp split it up.
#include <chrono>
#include <cstdio>
#include <set>
#include <string>

#include <caf/all.hpp>

namespace {

caf::behavior dictionary() {
  const std::set<std::string> words{"actor", "cast", "play", "scene", "stage"};
  return {[words](caf::get_atom, const std::string& word) { return words.contains(word); }};
}

}  // namespace

void caf_main(caf::actor_system& system) {
  const auto checker = system.spawn(dictionary);
  const caf::scoped_actor self(system);
  for (const std::string word : {"actor", "stage", "teatre"})
    self->request(checker, std::chrono::seconds(5), caf::get_atom_v, word)
        .receive([&](bool known) { std::printf("%s: %s\n", word.c_str(), known ? "ok" : "unknown"); },
                 [](const caf::error& error) { std::printf("%s\n", caf::to_string(error).c_str()); });
}

CAF_MAIN()
