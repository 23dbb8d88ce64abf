// The body of the program that random_schema_test.cpp compiles for each random schema.
#pragma once

#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>

#include <troupe/detail/values/printer.hpp>

#include "core/wire/values/messages.hpp"

/// Compares the formatted values too, because a value that contains NaN does not equal itself.
template <class Value>
bool check_identical(const Value& expected, const Value& actual, const std::string& subject) {
  const auto expected_text = fmt::format("{}", expected);
  const auto actual_text = fmt::format("{}", actual);
  if (actual_text == expected_text && (actual == expected || expected != Value(expected))) return true;
  std::fprintf(stderr, "%s has changed\nfrom %s\nto   %s\n", subject.c_str(), expected_text.c_str(),
               actual_text.c_str());
  return false;
}

/// Decodes each message file, and checks that its value survives a round trip, both directly and through
/// `Older`. Replaces the file by the result of the latter. Returns the program's exit status.
template <class Newer, class Older>
int run_round_trips(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) {
    const std::string path = argv[i];
    std::ifstream input(path, std::ios::binary);
    const auto value = troupe::from_message<Newer>(std::string(std::istreambuf_iterator<char>(input), {}));
    const auto rewritten = troupe::to_message(convert<Older>(value));
    if (!check_identical(value, convert<Newer>(value), path) ||
        !check_identical(value, troupe::from_message<Newer>(rewritten), path + " through the older schema"))
      return 1;
    std::ofstream(path, std::ios::binary) << rewritten;
  }
  return 0;
}
