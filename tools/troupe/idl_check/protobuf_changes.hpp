// Detects the schema changes that break clients of the gateway's protobuf API (gRPC, gRPC-Web and Connect).
// It maps both releases of a service to Protocol Buffers, and compares the results.
#pragma once

#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

#include "gateway/protobuf/proto_file.hpp"
#include "wire/schemas/schema_change.hpp"

namespace troupe::idl_check {

class protobuf_changes {
 public:
  /// Appends its findings to `changes`. All arguments must outlive this object.
  protobuf_changes(const reflection::interface_view& before, const reflection::interface_view& after,
                   std::vector<change>& changes);

  /// Compares two releases of a method, and all types reachable from it. `name` is the qualified method name,
  /// such as "shop.Cart.add". Does nothing if protobuf clients could not call the old method.
  void compare_method(const std::string& name, const reflection::method_view& before,
                      const reflection::method_view& after);

 private:
  struct type_pair {
    const protobuf::proto_type *before, *after;
    std::string list_name{};  // see `protobuf::field_location`
  };

  void report(const std::string& location, const std::string& description);
  void enqueue(type_pair types);
  void compare_messages(const type_pair& messages);
  void compare_fields(const std::string& location, const protobuf::proto_field& before,
                      const protobuf::proto_field& after);
  /// Queues the named types of two fields. Returns false if one field cannot be read as the other.
  bool compare_types(const protobuf::proto_field& before, const protobuf::proto_field& after);
  void compare_enums(const protobuf::proto_type& before, const protobuf::proto_type& after);

  result<protobuf::proto_file> before_, after_;
  std::vector<change>& changes_;
  std::deque<type_pair> pending_;
  std::set<std::pair<const protobuf::proto_type*, const protobuf::proto_type*>> seen_;
};

}  // namespace troupe::idl_check
