// Methods whose responses are also valid requests, so that a test can decode what it has encoded.
#pragma once

#include <vector>

#include <troupe/reflection/interface_view.hpp>

namespace protobuf_test {

/// Returns two methods for each method `m` of `service`. "mParams" takes and returns the parameters of `m`,
/// and "mResults" takes and returns its results.
inline std::vector<troupe::reflection::method_view> echo_methods(
    const troupe::reflection::interface_view& service) {
  std::vector<troupe::reflection::method_view> methods;
  for (const auto& method : service.methods()) {
    auto& params_echo = methods.emplace_back(method);
    params_echo.info.name += "Params";
    params_echo.results = method.params;
    params_echo.result_item_type = method.param_item_type;
    auto& results_echo = methods.emplace_back(method);
    results_echo.info.name += "Results";
    results_echo.params = method.results;
    results_echo.param_item_type = method.result_item_type;
  }
  return methods;
}

}  // namespace protobuf_test
