#include <algorithm>

#include <troupe/detail/method_set.hpp>

namespace troupe {

method_set method_set::from_keys(std::vector<std::uint64_t> keys) {
  if (keys.empty()) return {{0, 0}};
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  method_set methods;
  for (const auto key : keys) {
    if (methods.bounds.empty() || methods.bounds.back() != key)
      methods.bounds.insert(methods.bounds.end(), 2, key);
    ++methods.bounds.back();
  }
  return methods;
}

bool method_set::lacks(std::uint64_t key) const {
  return !bounds.empty() && (std::upper_bound(bounds.begin(), bounds.end(), key) - bounds.begin()) % 2 == 0;
}

bool method_set::is_valid() const {
  return bounds.size() % 2 == 0 && std::is_sorted(bounds.begin(), bounds.end());
}

}  // namespace troupe
