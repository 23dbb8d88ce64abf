// What a shared library gives to programs that know nothing of Troupe.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

/// In cents; throws std::runtime_error where nothing came of it.
std::int64_t place_order(const std::string& address, const std::string& user,
                         const std::vector<std::string>& items);
