// The entry point of `troupe`.
#include "command_line.hpp"

int main(int argc, char** argv) {
  return troupe::command::run_command_line(argc, argv, troupe::command::add_commands);
}
