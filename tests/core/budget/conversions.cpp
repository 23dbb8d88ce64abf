// Converts a list of records as the gateway does, for check_budget.py to count the instructions.
//
//   budget_conversions RECORDS to_json|from_json|to_protobuf|from_protobuf
#include <iostream>
#include <string>

#include <capnp/message.h>

#include <troupe/reflection/interface_view.hpp>

#include "gateway/protobuf/service_mapping.hpp"
#include "reflection/json_mapping.hpp"
#include "shapes.troupe.hpp"

int main(int argc, char** argv) {
  using namespace troupe;
  if (argc != 3) {
    std::cerr << "usage: budget_conversions RECORDS to_json|from_json|to_protobuf|from_protobuf\n";
    return 2;
  }
  const auto view =
      reflection::interface_view::load("budget.Catalog", capnp::Schema::from<budget::zero_copy::Catalog>())
          .value();
  const auto& method = view.methods().front();
  const auto service = protobuf::service_mapping::create(view.service(), view.methods()).value();
  const auto& mapping = *service->find("Exchange");

  budget::Page page;
  for (std::uint32_t i = 1; i <= 100; ++i)
    page.records.push_back({i,
                            "Product " + std::to_string(i),
                            "A sturdy thing for everyday use",
                            i * 37 / 100.,
                            i % 90,
                            true,
                            {"kitchen", "on sale"}});
  capnp::MallocMessageBuilder message;
  detail::write_pointer(message.getRoot<capnp::AnyPointer>(), page);
  constexpr std::size_t max_bytes = 1 << 20;
  const auto root = message.getRoot<capnp::AnyPointer>().asReader();
  const auto to_json = [&] {
    return reflection::to_json_line(root, *method.entries.results, max_bytes).value();
  };
  const auto to_protobuf = [&] {
    return mapping.encode_results(root, protobuf::encoding::binary, max_bytes).value();
  };
  const std::string json = to_json(), binary = to_protobuf(), direction = argv[2];

  for (std::size_t done = 0; done < std::stoul(argv[1]); done += page.records.size()) {
    capnp::MallocMessageBuilder decoded;
    const auto params = decoded.initRoot<capnp::DynamicStruct>(method.params);
    const bool succeeded = direction == "to_json"       ? to_json() == json
                           : direction == "to_protobuf" ? to_protobuf() == binary
                           : direction == "from_json"
                               ? static_cast<bool>(reflection::fill_params(method, json, params))
                               : direction == "from_protobuf" &&
                                     mapping.decode_params(binary, protobuf::encoding::binary, params);
    if (!succeeded) return 1;
  }
}
