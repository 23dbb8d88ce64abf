#include <stdexcept>

#include <troupe/detail/api/generated.hpp>

#include "api/decoding.hpp"
#include "server/incoming_request.hpp"
#include "server/result_stream.hpp"

namespace troupe::detail {

bool decode_params(context& ctx, read_function read) {
  auto& request = context_access::request(ctx);
  // Checking first keeps the threads that serve this method from contending for its cache line.
  if (auto& flag = request.head.method->has_value_handler; !flag.load(std::memory_order_relaxed)) flag = true;
  const auto read_params = [&](capnp::AnyPointer::Reader source, decode_budget& budget) {
    // The handler must get the values that an interceptor has checked. The parameters of an imported method
    // are already converted, so a known field among their unknown ones can only have been smuggled in.
    budget.may_parse_unknown_fields = !request.has_inspected_params && request.head.method->layout.empty();
    read(source, budget);
  };
  const auto decoded = decode_received(request.head.params, request.message.bytes(), read_params,
                                       "the parameters", code::invalid_argument);
  const auto cause = decoded ? request.charge_decoded_params(*decoded)
                             : server::failure::refused(decoded.error().code, decoded.error().message);
  if (cause) request.response.fail(*cause);
  return !cause;
}

bool has_failed(const context& ctx) { return context_access::request(ctx).response.failed(); }

capnp::AnyPointer::Builder stream_head(context& ctx) {
  context_access::require_running(ctx);
  if (context_access::stream(ctx)->has_started())
    throw std::logic_error("open() was given results after the stream had started; call it before any item");
  return context_access::request(ctx).response.results();
}

}  // namespace troupe::detail
