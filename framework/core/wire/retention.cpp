#include "wire/retention.hpp"

#include <charconv>
#include <string_view>

#include <troupe/annotations.capnp.h>

#include "wire/annotations.hpp"

namespace troupe::wire {

namespace {

/// Unlike a timeout, an age can also be a number of days.
result<duration> parse_age(std::string_view text) {
  std::uint16_t days = 0;
  const auto [rest, status] = std::from_chars(text.data(), text.data() + text.size(), days);
  if (status == std::errc() && std::string_view(rest, text.data() + text.size()) == "d")
    return duration(days * 24h);
  return parse_duration(text);
}

template <class Limit>
bool is_lower_limit(Limit before, Limit after) {
  return after != Limit{} && (before == Limit{} || after < before);
}

}  // namespace

result<retention_limits> read_retention(capnp::StructSchema::Field field) {
  const auto annotation = find_annotation(field.getProto().getAnnotations(), retention_annotation.id);
  if (!annotation || !annotation->isStruct()) return retention_limits();
  const auto limits = annotation->getStruct().getAs<annotations::Retention>();
  const auto age = parse_age(limits.getMaxAge().cStr());
  if (!age) return error{code::invalid_argument, age.error().message + ", or whole days such as 30d"};
  return retention_limits{limits.getMaxItems(), limits.getMaxBytes(), *age};
}

bool lowers_retention(capnp::StructSchema::Field before, capnp::StructSchema::Field after) {
  const auto old_limits = read_retention(before), new_limits = read_retention(after);
  return !old_limits || !new_limits || is_lower_limit(old_limits->max_items, new_limits->max_items) ||
         is_lower_limit(old_limits->max_bytes, new_limits->max_bytes) ||
         is_lower_limit(old_limits->max_age, new_limits->max_age);
}

}  // namespace troupe::wire
