#include "base/did_you_mean.hpp"

#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;

namespace {

const std::vector<std::string_view> names = {"name",
                                             "listen",
                                             "keyring",
                                             "drain_timeout",
                                             "membership.probe_interval",
                                             "balancing.outlier_detection.base_ejection_time"};

}  // namespace

TEST_CASE("edit distance counts insertions and deletions as well as substitutions and transpositions") {
  CHECK(edit_distance("", "") == 0);
  CHECK(edit_distance("listen", "listen") == 0);
  CHECK(edit_distance("", "abc") == 3);
  CHECK(edit_distance("lsten", "listen") == 1);
  CHECK(edit_distance("listten", "listen") == 1);
  CHECK(edit_distance("lisyen", "listen") == 1);
  CHECK(edit_distance("naem", "name") == 1);
  CHECK(edit_distance("kitten", "sitting") == 3);
  CHECK(edit_distance("drain-timeout", "drain_timeout") == 0);
  // Very long strings are not compared; their distance is the length of the longer one.
  CHECK(edit_distance(std::string(500, 'a'), std::string(400, 'a')) == 500);
}

TEST_CASE("edit distance is symmetric") {
  for (const auto left : names)
    for (const auto right : names) CHECK(edit_distance(left, right) == edit_distance(right, left));
}

TEST_CASE("the nearest name is suggested unless no name is close enough") {
  CHECK(nearest_name("lsten", names) == "listen");
  CHECK(nearest_name("keyrng", names) == "keyring");
  CHECK(nearest_name("naem", names) == "name");
  CHECK(nearest_name("drain-timout", names) == "drain_timeout");
  CHECK(nearest_name("listen", names) == "listen");
  CHECK(nearest_name("colour", names).empty());
  CHECK(nearest_name("game", std::vector<std::string_view>{"gone", "name"}) == "name");
  CHECK(nearest_name("mane", std::vector<std::string_view>{"mine", "mace"}) ==
        "mine");  // the first name wins a tie
  CHECK(nearest_name("", names).empty());
  CHECK(nearest_name("abc", std::vector<std::string_view>{}).empty());
}

TEST_CASE("a dotted name with a missing or wrong section is matched by its last part") {
  CHECK(nearest_dotted_name("probe_intervl", names) == "membership.probe_interval");
  CHECK(nearest_dotted_name("membership.probe_intervl", names) == "membership.probe_interval");
  CHECK(nearest_dotted_name("discovery.probe_interval", names) == "membership.probe_interval");
  CHECK(nearest_dotted_name("outlier_detection.base_ejection_time", names) ==
        "balancing.outlier_detection.base_ejection_time");
  CHECK(nearest_dotted_name("first", std::vector<std::string_view>{"a.first", "b.first"}).empty());
  CHECK(did_you_mean("probe-interval", names) == "; did you mean 'membership.probe_interval'?");
  CHECK(did_you_mean("colour", names).empty());
}
