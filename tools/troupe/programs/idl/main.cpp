// troupe-idl, the program behind the commands that read schema files: `troupe idl` and `troupe call --idl`.
#include "commands.hpp"
#include "idl_check/release.hpp"

int main(int argc, char** argv) {
  using namespace troupe;
  using namespace troupe::command;
  const auto read_services = [](const std::string& file, const std::vector<std::string>& import_dirs) {
    const idl::schema_source source{.import_directories = {import_dirs.begin(), import_dirs.end()}};
    return value_or_throw(idl_check::read_release({file}, source), exit_usage).services;
  };
  return run_separate_program(argc, argv,
                              {.check_idl = check_idl,
                               .import_idl = import_idl,
                               .write_protos = write_protos,
                               .read_services = read_services});
}
