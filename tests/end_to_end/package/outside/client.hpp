// The interface of a shared library that uses Troupe internally. Programs that link it do not depend on
// Troupe.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

/// Places an order and returns its total in cents. Throws `std::runtime_error` if the order fails.
std::int64_t place_order(const std::string& address, const std::string& user,
                         const std::vector<std::string>& items);
