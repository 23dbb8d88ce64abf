// What a customer takes home.
#pragma once

#include <cstdint>
#include <string>

std::string receipt_for(std::int64_t cents);
