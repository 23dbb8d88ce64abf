// What the command tells of itself: documentation, manual pages, completion.
#include "desk.hpp"

TEST_CASE("troupe docs finds a section by its words, and prints it by its name") {
  const desk at;
  CHECK(has(at.succeeds("docs").out, "tutorial"));
  const auto best = at.succeeds("docs CHANGING key -o json").read().at(0).at("page").get<std::string>();
  CHECK(best == "security#changing-keys");
  const auto section = at.succeeds("docs " + best).out;
  CHECK(section.starts_with("## Changing keys\n"));
  CHECK(has(at.succeeds("docs security").out, section));
  CHECK(has(at.troupe("docs tutorail").err, "did you mean 'tutorial'"));
  for (const std::string nothing : {"''", "'.*'", "../../../etc/passwd"})
    CHECK(at.troupe("docs " + nothing).code == 3);
}

TEST_CASE("each command has a manual page, subcommands too") {
  const desk at;
  at.succeeds("man pages");
  for (const auto* page : {"troupe.1", "troupe-drain.1", "troupe-sim-balance.1"})
    CHECK(std::filesystem::exists(at.folder().path() / "pages" / page));
  CHECK(has(at.troupe("man pages/troupe.1").err, "cannot write"));
}

TEST_CASE("a line is completed by commands, options, choices and nodes") {
  const desk at;
  const auto after = [&](const std::string& line) {
    return at.troupe("completion --line '" + line + "'").out;
  };
  CHECK(after("troupe dra").starts_with("drain\t"));
  CHECK(after("troupe --cluster up sim mem").starts_with("membership\t"));
  CHECK(after("troupe drain --rea") == "--reason\tfor the node's log\n");
  CHECK(after("troupe drain --clu").starts_with("--cluster\t"));
  CHECK(after("troupe keyring ret") == "retire\t\n");
  CHECK(after("troupe keyring new ").empty());
  CHECK(after("troupe drain ").empty());
  at.succeeds("up " + at.hello());
  CHECK(after("troupe drain --reason \"new kernel\" gr") == "greeter-1\t\ngreeter-2\t\n");
}
