// The dictionary of plain.cpp, as a replica.
#include <set>
#include <string>

#include "spelling.caf.hpp"
#include "type_ids.hpp"

namespace {

spelling::DictionaryActor::behavior_type dictionary() {
  const std::set<std::string> words{"actor", "cast", "play", "scene", "stage"};
  return {[words](spelling::dictionary_check_atom, const std::string& word) { return words.contains(word); }};
}

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    const auto spawn = [&node] { return node.system().spawn(dictionary); };
    troupe::publish(node, spawn);
  });
}
