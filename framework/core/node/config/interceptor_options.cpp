#include <algorithm>
#include <string>

#include <troupe/options/service_config.hpp>

namespace troupe {

result<void> interceptor_options::validate() const {
  const auto has_null = [](const auto& list) {
    return std::find(list.begin(), list.end(), nullptr) != list.end();
  };
  const auto invalid = [](const std::string& list) {
    return error{code::invalid_argument, "node_options::interceptors." + list + " contains a null pointer"};
  };
  if (has_null(server)) return invalid("server");
  if (has_null(admin)) return invalid("admin");
  if (has_null(client)) return invalid("client");
  for (const auto& [service, list] : client_by_service)
    if (has_null(list)) return invalid("client_by_service[\"" + service + "\"]");
  return {};
}

}  // namespace troupe
