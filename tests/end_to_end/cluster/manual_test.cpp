// Tests the built-in help of the `troupe` command: man pages and shell completion.
#include "cli_fixture.hpp"

TEST_CASE("without the separate programs, their commands have help and fail with a remedy") {
  const cli_fixture cli;
  const auto directory = cli.directory().path();
  std::filesystem::copy_file(required_env("TROUPE_BIN_DIR") + "/troupe", directory / "troupe");
  const auto run_copy = [&](const std::string& arguments) {
    return cli.run(arguments, R"(sh -c 'shift; PATH= exec ./troupe "$@"' sh)");
  };
  CHECK(contains(run_copy("idl check --help").out, "--against"));
  for (const auto* command : {"gateway", "idl proto a.capnp", "actor store check a.db", "attach"}) {
    const auto failed = run_copy(command);
    CHECK(failed.exit_code == 1);
    CHECK(contains(failed.err, "cannot find the program troupe-"));
  }
}

TEST_CASE("man writes a page for each command and subcommand") {
  const cli_fixture cli;
  cli.run_ok("man pages");
  for (const auto* page : {"troupe.1", "troupe-drain.1", "troupe-idl-check.1", "troupe-actor-store-copy.1"})
    CHECK(std::filesystem::exists(cli.directory().path() / "pages" / page));
  CHECK(contains(cli.run("man pages/troupe.1").err, "cannot write"));
}

TEST_CASE("completion suggests commands and options and enumerated values and node names") {
  const cli_fixture cli;
  const auto complete = [&](const std::string& line) {
    return cli.run("completion --line '" + line + "'").out;
  };
  CHECK(complete("troupe dra").starts_with("drain\t"));
  CHECK(complete("troupe --cluster up idl che").starts_with("check\t"));
  CHECK(complete("troupe policy ro").starts_with("rollback\t"));
  CHECK(complete("troupe drain --rea") == "--reason\treason to write to the node's log\n");
  CHECK(complete("troupe drain --clu").starts_with("--cluster\t"));
  CHECK(complete("troupe keyring ret") == "retire\t\n");
  CHECK(complete("troupe keyring new ").empty());
  CHECK(complete("troupe drain ").empty());
  cli.run_ok("up " + cli.hello_path());
  CHECK(complete("troupe drain --reason \"new kernel\" gr") == "greeter-1\t\ngreeter-2\t\n");
}
