// Looks up and sets framework options by name, for `--set` and for the `[settings]` table of scenario files.
//
// Any unambiguous suffix of a dotted name is accepted, so "base_ejection_time" means
// "balancing.outlier_detection.base_ejection_time". Values are stored as numbers, with durations in seconds
// and flags as 0 or 1. They can be written as 0.002, "2ms" or "true".
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

#include "base/option_list.hpp"

namespace troupe::simulator {

/// Option overrides, keyed by the shortest unambiguous name of each option.
using settings = std::map<std::string, double>;

class option_names {
 public:
  /// Registers the options in `list`. `locate` receives the `object` argument of `apply` as a `Root`, and
  /// returns the `Struct` inside it that holds these options. It must not capture anything.
  template <class Root, class Struct, class Locate>
  void add(const option_list<Struct>& list, Locate) {
    const auto locate = [](void* object) -> void* {
      Struct& part = Locate{}(*static_cast<Root*>(object));
      return &part;
    };
    for (const auto& descriptor : list.options)
      entries_.push_back({list.full_name(descriptor), &descriptor, locate});
  }

  /// Parses one override and adds it to `overrides`. Returns `invalid_argument` if the name is unknown or
  /// ambiguous, or if the value cannot be parsed.
  result<void> read(std::string_view name, std::string_view value, settings& overrides) const;
  /// Applies `overrides` to `object`. Returns `invalid_argument` if a name is unknown or a value is out of
  /// range.
  result<void> apply(const settings& overrides, void* object) const;

 private:
  struct entry {
    std::string name;  // the full dotted name
    const option* descriptor;
    void* (*locate)(void* object);
  };

  std::vector<const entry*> ending_with(std::string_view name) const;
  result<const entry*> find(std::string_view name) const;
  std::string shortest_name(const entry& target) const;

  std::vector<entry> entries_;
};

}  // namespace troupe::simulator
