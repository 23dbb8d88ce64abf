// The comparisons of a C string with a KJ string, which Cap'n Proto 0.9 omits in C++20. Its own headers do
// not compile without them in GCC 13 and Clang 16 or later, so the build includes this file first, with
// `-include`.
#pragma once

namespace kj {

template <class String>
concept has_c_string = requires(const String& text) {
  text.cStr();
};

template <has_c_string String>
bool operator==(const char* left, const String& right) {
  return right.operator==(left);
}

template <has_c_string String>
bool operator!=(const char* left, const String& right) {
  return !right.operator==(left);
}

}  // namespace kj
