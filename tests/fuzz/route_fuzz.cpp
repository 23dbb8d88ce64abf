// Fuzzes the paths of HTTP routes. The input is two templates and a request target, on separate lines.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/escape.hpp"
#include "base/strings.hpp"
#include "expect.hpp"
#include "http/codec/uri.hpp"
#include "reflection/fields/path_template.hpp"

using namespace troupe;
using fuzz::expect;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto first = reflection::path_template::parse(strings::take_until(input, '\n'));
  const auto second = reflection::path_template::parse(strings::take_until(input, '\n'));
  const auto path = http::normalize_path(input);
  if (!first || !second || !path) return 0;
  expect(first->overlaps(*first), "a template overlaps itself");
  expect(first->overlaps(*second) == second->overlaps(*first), "overlapping is symmetric");
  const auto values = first->match(*path);
  if (!values) return 0;
  expect(values->size() == first->variables.size(), "each variable has a value");
  for (const auto& value : *values) {
    const auto decoded = percent_decode(value);
    expect(decoded && !decoded->empty(), "a value can be decoded");
    expect(("/" + *decoded + "/").find("/../") == std::string::npos, "a value has no dot segment");
  }
  if (second->match(*path))
    expect(first->overlaps(*second), "templates that match the same path are known to overlap");
  return 0;
}
