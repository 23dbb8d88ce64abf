#include "parameters.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

#include "base/did_you_mean.hpp"
#include "command.hpp"

namespace troupe::command {

const reflection::method_view& find_method(const reflection::interface_view& in, const std::string& name) {
  if (const auto* found = in.find(name)) return *found;
  std::string all;
  std::vector<std::string_view> names;
  for (const auto& one : in.methods()) {
    all += "\n  " + one.signature();
    names.emplace_back(one.info.name);
  }
  if (name.empty())
    throw stopped(nothing_there, in.service() + " is a service: say which method; there are" + all);
  throw stopped(nothing_there, in.service() + " has no method '" + name + "'" + did_you_mean(name, names) +
                                   "\nthere are" + all);
}

result<std::string> content_of(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  (void)file.peek();  // a folder can be opened, but not read
  if (file.fail()) return error{code::invalid_argument, "cannot read " + path + ": " + std::strerror(errno)};
  return std::string(std::istreambuf_iterator<char>(file), {});
}

std::string params_text(const std::string& said) {
  return said.starts_with('@') ? take(content_of(said.substr(1)), usage_error) : said;
}

void add_metadata_option(CLI::App* command, router::metadata& into) {
  using texts = std::vector<std::string>;
  const auto with = [&into](const texts& all) {
    for (const auto& each : all) {
      const auto at = each.find('=');
      if (at == 0 || at == std::string::npos)
        throw CLI::ValidationError("--metadata", "'" + each + "' is not KEY=VALUE");
      into.emplace_back(each.substr(0, at), each.substr(at + 1));
    }
  };
  command->add_option_function<texts>("--metadata", with, "metadata of each call: a token, a tenant")
      ->allow_extra_args(false)
      ->type_name("KEY=VALUE");
}

}  // namespace troupe::command
