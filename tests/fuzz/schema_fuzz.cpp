// Fuzzes schema loading. The input is loaded as a peer's response to `Admin.describe`, and the schema is then
// used as the gateway and the CLI use it. A schema that loads must never cause an exception, invalid JSON or
// unprintable text afterwards, and the JSON decoder must accept what the encoder writes.
//
// The seed corpus consists of the `Admin.describe` responses for the interfaces in
// tests/support/schemas/desk.capnp, and for `Inventory` in tests/support/schemas/catalog.capnp.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <capnp/message.h>

#include <troupe/admin.capnp.h>
#include <troupe/reflection/json.hpp>

#include "base/escape.hpp"
#include "expect.hpp"
#include "gateway/http/openapi.hpp"
#include "gateway/protobuf/service_mapping.hpp"
#include "reflection/json_document.hpp"
#include "reflection/schema_text.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schema_nodes.hpp"

namespace {

using namespace troupe;

void expect_printable(const std::string& text) {
  fuzz::expect(escape_control_characters(text) == text, "text is printable");
}

void expect_accepted(const reflection::method_view& method, const std::string& json) {
  capnp::MallocMessageBuilder message;
  const auto filled =
      reflection::fill_params(method, json, message.initRoot<capnp::DynamicStruct>(method.params));
  const auto mentions = [&](const char* text) {
    return filled.error().message.find(text) != std::string::npos;
  };
  fuzz::expect(filled || mentions("nested deeper than") || mentions("would make the message larger"),
               "encoded JSON is accepted unless it exceeds a limit");
}

void use_method(const reflection::method_view& method) {
  expect_printable(method.signature() + reflection::affinity_name(method));
  for (const auto& line : reflection::types_text({method.params, method.results})) expect_printable(line);
  const auto example = reflection::example_json(method.params);
  expect_printable(example);
  fuzz::expect(bool(reflection::json_document::parse(example)), "the example is JSON");
  for (const auto& json : {example, std::string("{}"), std::string(R"({"unknown": 1})")}) {
    capnp::MallocMessageBuilder message;
    const auto params = message.initRoot<capnp::DynamicStruct>(method.params);
    if (!reflection::fill_params(method, json, params)) continue;
    (void)reflection::affinity_key(method, params.asReader());
    if (const auto text = reflection::to_json_text(params.asReader())) {
      expect_printable(*text);
      expect_accepted(method, *text);
    }
  }
  if (method.result_item_type) (void)reflection::to_json_line({}, *method.result_item_type);
}

void use_protobuf_mapping(const reflection::interface_view& view) {
  const auto mapping = protobuf::service_mapping::create(view.service(), view.methods());
  if (mapping)
    expect_printable((*mapping)->proto_text());
  else
    fuzz::expect(!mapping.error().message.starts_with("libprotobuf"), "libprotobuf accepts the .proto file");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  auto words = kj::heapArray<capnp::word>(size / sizeof(capnp::word));
  std::copy_n(bytes, words.asBytes().size(), words.asBytes().begin());
  std::shared_ptr<const reflection::interface_view> view;
  (void)wire::catch_kj_errors("the response", [&] {
    const kj::ArrayPtr<const capnp::word> segment = words;
    capnp::SegmentArrayMessageReader message(kj::arrayPtr(&segment, 1));
    const auto response = message.getRoot<admin::Admin::DescribeResults>();
    auto loaded = reflection::interface_view::load("a.B", response.getInterfaceId(), response.getNodes());
    if (loaded)
      view = std::make_shared<const reflection::interface_view>(*std::move(loaded));
    else
      expect_printable(loaded.error().message);
  });
  if (!view) return 0;
  use_protobuf_mapping(*view);
  static auto previous = view;  // Consecutive inputs are mostly variants of one schema.
  if (const auto merged = reflection::interface_view::merge({previous.get(), view.get()}))
    use_protobuf_mapping(*merged);
  previous = view;
  expect_printable(view->policy());
  for (const auto& method : view->methods()) use_method(method);
  (void)reflection::schema_nodes(view->schema());
  const std::vector<std::string> all_methods = {"*"};
  (void)gateway::generate_openapi({std::make_shared<gateway::exposed_service>(view, all_methods)}, {});
  return 0;
}
