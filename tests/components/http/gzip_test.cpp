#include "http/codec/gzip.hpp"

#include <doctest/doctest.h>

namespace troupe::http {

TEST_CASE("accepts_gzip follows the weights in Accept-Encoding") {
  for (const std::string value : {"gzip", "identity,deflate, GZIP", "gzip ; q=0.001", "br, *", "*;q=0, gzip"})
    CHECK_MESSAGE(accepts_gzip(value), value);
  for (const std::string value : {"", "identity", "gzipped", "gzip;q=0", "*, gzip; Q=0.000", "*;q=0"})
    CHECK_MESSAGE(!accepts_gzip(value), value);
}

TEST_CASE("gunzip restores what gzip compressed, up to the limit") {
  std::string text;
  for (unsigned i = 0; i < 20'000; ++i) text += std::to_string(i * 2654435761u);
  CHECK((gunzip(gzip(text), text.size()).value() == text));
  CHECK(gunzip(gzip(text), text.size() - 1).error().code == code::resource_exhausted);
  CHECK(gunzip(gzip(""), 0).value().empty());
  CHECK(gunzip(gzip("two ") + gzip("members"), 100).value() == "two members");
}

TEST_CASE("gunzip rejects truncated and damaged data") {
  const auto valid = gzip("some text");
  for (std::size_t size = 0; size < valid.size(); ++size)
    CHECK(gunzip(valid.substr(0, size), 100).error().code == code::invalid_argument);
  CHECK(gunzip(valid + "x", 100).error().code == code::invalid_argument);
  auto damaged = valid;
  damaged[damaged.size() - 5] ^= 1;
  CHECK(gunzip(damaged, 100).error().code == code::invalid_argument);
}

}  // namespace troupe::http
