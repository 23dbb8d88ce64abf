// Formats the receipt for an order.
#pragma once

#include <cstdint>
#include <string>

std::string receipt_for(std::int64_t cents);
