#include "wire/kj_errors.hpp"

namespace troupe::wire {

std::string describe_exception(const kj::Exception& exception) {
  const std::string description(exception.getDescription().cStr());
  if (description.find("traversal limit") != std::string::npos)
    return "the message expands to more than its size on the wire, through aliased pointers or zero-sized "
           "list elements";
  if (description.find("deeply-nested") != std::string::npos) return "the message is nested too deeply";
  // Strip the assertion from descriptions such as "expected size < max [5 < 3]; the reason".
  const auto separator = description.starts_with("expected ") ? description.find("; ") : std::string::npos;
  return separator == std::string::npos ? description : description.substr(separator + 2);
}

error error_of(std::string_view context, const kj::Exception& exception) {
  return {code::invalid_argument, std::string(context) + ": " + describe_exception(exception)};
}

}  // namespace troupe::wire
