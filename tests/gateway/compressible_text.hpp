// Test data that compresses like ordinary text, unlike a run of one character.
#pragma once

#include <cstddef>
#include <string>

inline std::string compressible_text(std::size_t size) {
  std::string text;
  for (int line = 0; text.size() < size; ++line)
    text += "order " + std::to_string(line) + " has been shipped. ";
  text.resize(size);
  return text;
}
