#include <troupe/detail/wire/kj_errors.hpp>

namespace troupe::wire {

std::string reason_of(const kj::Exception& problem) {
  const std::string said(problem.getDescription().cStr());
  if (said.find("traversal limit") != std::string::npos)
    return "it expands to more than its size on the wire, through aliased pointers or zero-sized list "
           "elements";
  if (said.find("deeply-nested") != std::string::npos)
    return "it is nested deeper than connections.frames.max_nesting_depth allows";
  // "expected size < max [5 < 3]; the reason"
  const auto asserted = said.starts_with("expected ") ? said.find("; ") : std::string::npos;
  return asserted == std::string::npos ? said : said.substr(asserted + 2);
}

}  // namespace troupe::wire
