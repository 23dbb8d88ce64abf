#include "server/request_log.hpp"

#include <troupe/detail/wire/call.hpp>

namespace troupe::server {

void request_log::note(incoming_request& one, std::string_view service, code how) {
  const auto& trace = one.trace();
  if (!trace || (how == code::ok && !trace.is_sampled())) return;
  auto& into = kept_.add();
  into.trace = trace;
  into.service = service;
  into.method = one.method_number();
  into.caller = one.caller_name();
  into.arrived = one.arrived();
  into.completed = one.completed();
  into.spent = one.spent();
  into.code = how;
  into.order = ++added_;
}

std::vector<served_request> request_log::since(std::uint64_t order, std::size_t most) const {
  std::vector<served_request> found;
  kept_.for_each([&](const served_request& each) {
    if (each.order > order && found.size() < most) found.push_back(each);
  });
  return found;
}

}  // namespace troupe::server
