// Parses the HTTP header "Authorization: Bearer TOKEN" (RFC 6750).
#pragma once

#include <string_view>

namespace troupe {

/// Returns the token in the value of an Authorization header, or an empty string if the scheme is not Bearer.
std::string_view parse_bearer_token(std::string_view authorization);

}  // namespace troupe
