// The only place that reads OpenTelemetry's environment variables.
#include <cstdlib>
#include <string>
#include <vector>

#include <troupe/node.hpp>

#include "node/admin/http_extensions.hpp"
#include "node/config/otel_variables.hpp"

namespace troupe {

std::vector<std::string> apply_otel_environment(node_options& options) {
  const auto read = [](const std::string& name) {
    const char* const value = std::getenv(name.c_str());
    return std::string(value != nullptr ? value : "");
  };
  return apply_otel_variables(options, read, start_monitoring != nullptr);
}

}  // namespace troupe
