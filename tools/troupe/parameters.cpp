#include "parameters.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

#include "base/did_you_mean.hpp"
#include "command.hpp"

namespace troupe::command {

const reflection::method_view& find_method(const reflection::interface_view& interface,
                                           const std::string& name) {
  if (const auto* found = interface.find(name)) return *found;
  std::string signatures;
  std::vector<std::string_view> names;
  for (const auto& method : interface.methods()) {
    signatures += "\n  " + method.signature();
    names.emplace_back(method.info.name);
  }
  if (name.empty())
    throw command_error(exit_not_found,
                        interface.service() + " is a service; specify one of its methods:" + signatures);
  throw command_error(exit_not_found, interface.service() + " has no method '" + name + "'" +
                                          did_you_mean(name, names) + "\navailable methods:" + signatures);
}

result<std::string> read_file_contents(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  (void)file.peek();  // opening a directory succeeds, but reading it fails
  if (file.fail()) return error{code::invalid_argument, "cannot read " + path + ": " + std::strerror(errno)};
  return std::string(std::istreambuf_iterator<char>(file), {});
}

std::string read_params_argument(const std::string& argument) {
  return argument.starts_with('@') ? value_or_throw(read_file_contents(argument.substr(1)), exit_usage)
                                   : argument;
}

}  // namespace troupe::command
