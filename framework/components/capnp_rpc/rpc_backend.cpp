#include "capnp_rpc/rpc_backend.hpp"

#include <algorithm>
#include <utility>

#include <capnp/dynamic.h>

#include <troupe/principal.hpp>

#include "gateway/error_filter.hpp"

namespace troupe::gateway {

result<std::string> rpc_backend::principal_of(const credentials& presented) {
  auto principal = clients_.authenticate(presented);
  if (!principal) return error{principal.error().code, principal.error().describe()};
  return principal;
}

task<result<std::string>> rpc_backend::authenticate(credentials presented) {
  co_return principal_of(presented);
}

task<service_result> rpc_backend::find_service(credentials presented, std::string name) {
  const auto principal = principal_of(presented);
  const error_filter errors(config_, principal ? *principal : "", log_error_);
  auto lookup =
      principal ? schemas_.find(std::move(name), errors) : schemas_.find_anonymous(std::move(name), errors);
  auto service = co_await std::move(lookup);
  if (service && *service == nullptr) co_return principal.error();
  co_return service;
}

task<result<std::vector<service_ptr>>> rpc_backend::list_services(credentials presented) {
  if (const auto principal = principal_of(presented); !principal) co_return principal.error();
  co_return co_await schemas_.find_all();
}

result<const reflection::method_view*> rpc_backend::find_method(const exposed_service& service,
                                                                const rpc_request& request) {
  const auto* const method = service.find(request.interface_id, request.ordinal);
  if (method == nullptr) {
    schemas_.log_hidden(service.full_schema().find(request.interface_id, request.ordinal));
    return error{
        code::unimplemented,
        request.service +
            " does not have the requested method; check that the client's schema matches the service"};
  }
  if (method->result_item_type || method->param_item_type)
    return error{
        code::unimplemented,
        request.service + "." + method->info.name +
            " is a streaming method, which Cap'n Proto RPC clients cannot call; use the HTTP gateway"};
  return method;
}

task<result<raw_response>> rpc_backend::send(credentials presented, rpc_request request) {
  auto lookup = find_service(presented, request.service);
  const auto service = co_await std::move(lookup);
  if (!service) co_return service.error();
  auto principal = principal_of(presented);
  const auto max_timeout = principal ? duration::max() : config_.unauthenticated_timeout;
  if (const auto* const marked = (*service)->find(request.interface_id, request.ordinal);
      !principal && marked != nullptr && marked->allows_anonymous)
    principal = std::string(principal_kind::anonymous);
  if (!principal) co_return principal.error();
  const error_filter errors(config_, *principal, log_error_);
  const auto found = find_method(**service, request);
  if (!found) co_return found.error();
  const auto* const method = *found;
  const auto params =
      request.params->getRoot<capnp::AnyPointer>().asReader().getAs<capnp::DynamicStruct>(method->params);
  auto sending = send_within(
      request.memory, node_.cluster_client.on_behalf_of(*principal)
                          .start(*method, params)
                          .timeout(std::min(node_.cluster_client.timeout_of(method->info), max_timeout)));
  request.params = nullptr;
  auto outcome = co_await std::move(sending);
  if (!outcome || *outcome) co_return outcome;
  const auto failure = errors.apply(outcome->error());
  co_return error{failure.code,
                  failure.describe() + (failure.call_id.empty() ? "" : " (call " + failure.call_id + ")")};
}

}  // namespace troupe::gateway
