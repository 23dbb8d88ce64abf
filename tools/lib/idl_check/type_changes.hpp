// Whether what one release writes is what the other one reads.
//
// Types are compared by their layout, as a message has neither ids nor names. Members are paired by name
// first, and only then by number: two that have changed places fit each other, and mean something else. Cap'n
// Proto's own check, which goes by ids and numbers alone, has the last word on structs in which nothing is
// found here (decision 22).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include <capnp/schema.h>

#include <troupe/reflection/interface_view.hpp>

#include "change.hpp"

namespace troupe::idl_check {

/// Throws kj::Exception for a schema that makes no sense.
class type_changes {
 public:
  /// Adds to `found`, which must outlive it.
  explicit type_changes(std::vector<change>& found) : found_(found) {}

  /// Parameters and results, and all that they name. `name`: "shop.Cart.add".
  void compare_method(const std::string& name, const reflection::method_view& before,
                      const reflection::method_view& after);
  /// After all methods: the structs that none of them has led to.
  void compare_others(const std::vector<capnp::StructSchema>& before,
                      const std::vector<capnp::StructSchema>& after);
  /// Of two types that stand in the same place.
  void compare_names(const std::string& where, capnp::Schema before, capnp::Schema after);

 private:
  /// Who suffers where a value is misread, by the release that wrote it.
  struct flow {
    party old_writes, new_writes;
    party either() const { return static_cast<party>(old_writes | new_writes); }
  };
  struct struct_pair {
    capnp::StructSchema before, after;
    flow way;
    std::string list;  // "shop.Cart.add", "shop.Cart.add -> ", where `before` has no name of its own
    std::string place_of(const std::string& field) const;
  };
  struct slot;

  void enqueue(struct_pair next);
  void compare_waiting();
  void compare_structs(const struct_pair& both);
  void compare_slots(const std::string& where, const slot& before, const slot& after, flow way);
  /// False where values of the one cannot be read as the other.
  bool compare_types(const std::string& where, capnp::Type before, capnp::Type after, flow way);
  void compare_enums(capnp::EnumSchema before, capnp::EnumSchema after, flow way);
  void compare_stubs(const std::string& method, capnp::StructSchema before, capnp::StructSchema after);

  std::vector<change>& found_;
  std::deque<struct_pair> waiting_;
  /// By the old struct's id: the uses of it that were compared, as a generic one has many.
  std::map<std::uint64_t, std::set<std::tuple<unsigned, unsigned, party>>> seen_;
};

}  // namespace troupe::idl_check
