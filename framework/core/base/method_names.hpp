// The name that a gRPC method has in a Cap'n Proto schema.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Converts "GetOrder" or "get_order" to "getOrder". The importer names methods with this function.
/// Authorization rules and the gateway's authenticator use it to accept gRPC's spelling without knowing the
/// schema.
inline std::string schema_method_name(std::string_view grpc_name) {
  std::string name;
  for (std::size_t i = 0; i < grpc_name.size(); ++i) {
    const char letter = grpc_name[i];
    if (name.empty() && letter >= '0' && letter <= '9') name = "x";
    if (name.empty() && letter >= 'A' && letter <= 'Z')
      name += static_cast<char>(letter - 'A' + 'a');
    else if (!name.empty() && letter >= 'a' && letter <= 'z' && grpc_name[i - 1] == '_')
      name += static_cast<char>(letter - 'a' + 'A');
    else if (letter != '_')
      name += letter;
  }
  return name.empty() ? "x" : name;
}

}  // namespace troupe
