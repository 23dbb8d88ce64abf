#include "base/field_count.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/time.hpp>

// These types need external linkage. `field_count` instantiates a conversion operator for them that is never
// defined, and clang reports that as an error for types in an anonymous namespace.
namespace troupe::test {

struct empty_struct {};
struct inner {
  int a = 0, b = 0;
};
enum class yes_or_no : bool { no, yes };
struct outer {
  inner nested;
  std::string text = "text";
  std::vector<std::string> strings;
  std::map<std::string, int, std::less<>> table;
  std::function<int()> function;
  std::optional<inner> optional;
  duration time{1};
  double number = 0;
  bool flag = false;
  yes_or_no choice = yes_or_no::no;
};

}  // namespace troupe::test

using namespace troupe;
using namespace troupe::test;

TEST_CASE("field_count counts a nested aggregate as one field") {
  static_assert(field_count<empty_struct>() == 0);
  static_assert(field_count<inner>() == 2);
  static_assert(field_count<outer>() == 10);
  CHECK(field_count<outer>() == 10);
}
