// The entries of one virtual actor that were used recently, including the knowledge that an entry does not
// exist. The cache has two generations, and drops the older one whenever the newer one is full.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "virtual_actors/records/change_set.hpp"

namespace troupe::virtual_actors {

class entry_cache {
 public:
  using value = std::optional<std::string>;  // empty if the entry does not exist

  /// Returns null if `name` is not in the cache. The pointer is valid until the cache next changes.
  const value* find(std::string_view name) const {
    for (const auto* const searched : {&newer_, &older_})
      if (const auto found = searched->values.find(name); found != searched->values.end())
        return &found->second;
    return nullptr;
  }

  void add(const std::string& name, const value& bytes) {
    erase(name_range::only(name));
    const auto size = size_of(name, bytes);
    if (size > generation_bytes) return;
    if (newer_.bytes + size > generation_bytes) older_ = std::exchange(newer_, {});
    newer_.values.emplace(name, bytes);
    newer_.bytes += size;
  }

  /// Updates the entries that are in the cache, and adds the items of collections.
  void apply(const change_set& changes) {
    for (const auto& [first, end] : changes.erased()) erase({first, end});
    for (const auto& [name, written] : changes.puts())
      if (kind_of_entry(name) == entry_kind::item || find(name) != nullptr) add(name, written.bytes);
  }

  std::size_t bytes() const { return newer_.bytes + older_.bytes; }

 private:
  static constexpr std::size_t generation_bytes = 128 << 10;

  struct generation {
    std::map<std::string, value, std::less<>> values;
    std::size_t bytes = 0;
  };

  static std::size_t size_of(const std::string& name, const value& bytes) {
    constexpr std::size_t node_bytes = 128;
    return node_bytes + name.size() + (bytes ? bytes->size() : 0);
  }

  void erase(const name_range& names) {
    for (auto* const searched : {&newer_, &older_}) {
      auto& values = searched->values;
      for (auto found = values.lower_bound(names.first); found != values.end() && found->first < names.end;) {
        searched->bytes -= size_of(found->first, found->second);
        found = values.erase(found);
      }
    }
  }

  generation newer_, older_;
};

}  // namespace troupe::virtual_actors
