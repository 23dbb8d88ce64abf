#include <troupe/base/endpoint.hpp>

/// Whether it says where somebody listens.
extern "C" bool is_address(const char* text) { return static_cast<bool>(troupe::parse_endpoint(text)); }
