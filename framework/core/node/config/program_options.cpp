#include <troupe/options/program_options.hpp>

#include "node/config/registry.hpp"

namespace troupe {

program_options& program_options::add_positional(std::string_view value_name,
                                                 std::vector<std::string>& target, std::string_view help) {
  positional_ = {value_name, help, &target};
  return *this;
}

const program_options::entry* program_options::find(std::string_view raw_name) const {
  const auto name = normalize_option_name(raw_name);
  for (const auto& candidate : entries_)
    if (candidate.spec.name == name) return &candidate;
  return nullptr;
}

result<void> program_options::check() const {
  for (const auto& declared : entries_) {
    const auto name = declared.spec.name;
    const bool is_reserved = name == "config" || name == "service" || name == "help" || name == "help_all";
    if (is_reserved || find_option(name) != nullptr || find(name) != &declared)
      return {code::already_exists, "the program cannot declare the option '" + std::string(name) +
                                        "': the name is reserved or already in use"};
  }
  return {};
}

program_options& program_options::add(const option& spec, void* target, presence requirement) {
  entries_.push_back({spec, target, requirement});
  return *this;
}

}  // namespace troupe
