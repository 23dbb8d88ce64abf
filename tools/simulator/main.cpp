// The program `troupe_sim`: a standalone build of the simulator that does not link the framework's transport.
#include <cstdio>
#include <exception>

#include "command.hpp"

int main(int argc, char** argv) {
  CLI::App app("Simulate Troupe clusters in virtual time.", "troupe_sim");
  app.require_subcommand(1);
  std::function<void()> action;
  troupe::simulator::add_balance_command(app, action);
  troupe::simulator::add_membership_command(app, action);
  try {
    app.parse(argc, argv);
    action();
    return 0;
  } catch (const CLI::ParseError& failure) {
    return app.exit(failure) == 0 ? 0 : 2;
  } catch (const std::exception& failure) {
    std::fprintf(stderr, "troupe_sim: %s\n", failure.what());
    return 1;
  }
}
