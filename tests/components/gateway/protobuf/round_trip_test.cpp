// For random schemas and values, the conversion to protobuf and back is the identity. Between the two
// conversions, libprotobuf parses the message and writes it again. To try more schemas, set TROUPE_SEEDS.
#include <cstdlib>

#include <google/protobuf/util/json_util.h>

#include "components/gateway/protobuf/echo_methods.hpp"
#include "components/gateway/protobuf/mapped_service.hpp"

namespace protobuf_test {
namespace {

class round_trip {
 public:
  round_trip(const troupe::protobuf::method_mapping& method, const pb::Message& prototype, encoding format)
      : method_(method), prototype_(prototype), format_(format) {}

  void check_struct(troupe::random_source& random) const {
    capnp::MallocMessageBuilder sent, received;
    auto original = sent.initRoot<capnp::DynamicStruct>(method_.method().results);
    random_schema::fill_struct(original, random);
    const auto message = rewrite(
        method_.encode_results(sent.getRoot<capnp::AnyPointer>(), format_, max_message_bytes).value());
    auto copy = received.initRoot<capnp::DynamicStruct>(method_.method().params);
    const auto decoded = method_.decode_params(message, format_, copy);
    REQUIRE_MESSAGE(decoded, decoded.error().message);
    CHECK(random_schema::find_difference(original.asReader(), copy.asReader(), presence) == "");
  }

  void check_item(capnp::Type type, troupe::random_source& random) const {
    capnp::MallocMessageBuilder sent, received;
    auto original = sent.getRoot<capnp::AnyPointer>();
    random_schema::fill_item(original, type, random);
    const auto message = rewrite(method_.encode_response_item(original, format_, max_message_bytes).value());
    auto copy = received.getRoot<capnp::AnyPointer>();
    REQUIRE(method_.decode_request_item(message, format_, true, copy).value());
    CHECK(random_schema::find_difference(random_schema::read_item(original, type),
                                         random_schema::read_item(copy, type), presence) == "");
  }

 private:
  /// The places where protobuf cannot express null; see "Defaults and presence" in the reference.
  static constexpr random_schema::presence_rules presence{.in_union_members = false, .of_empty_lists = false};

  std::string rewrite(const std::string& encoded) const {
    const std::unique_ptr<pb::Message> message(prototype_.New());
    if (format_ == encoding::binary) {
      REQUIRE(message->ParseFromString(encoded));
      message->DiscardUnknownFields();
      CHECK(message->SerializeAsString() == encoded);
      return message->SerializeAsString();
    }
    REQUIRE(pb::util::JsonStringToMessage(encoded, message.get()).ok());
    return encoded;
  }

  const troupe::protobuf::method_mapping& method_;
  const pb::Message& prototype_;
  encoding format_;
};

TEST_CASE("random values of random schemas survive the conversion to protobuf and back") {
  const char* seeds_text = std::getenv("TROUPE_SEEDS");
  const std::uint64_t seed_count = seeds_text != nullptr ? std::stoull(seeds_text) : 25;
  for (std::uint64_t seed = 1; seed <= seed_count; ++seed) {
    const auto service = random_schema::generate_service(seed);
    INFO("seed ", seed, "\n", service.text);
    const auto methods = echo_methods(service.view);
    const auto mapping = service_mapping::create(service.view.service(), methods).value();
    CHECK(mapping->unmapped().empty());
    pb::DescriptorPool pool;
    const auto* descriptor = load_file(*mapping, pool)->service(0);
    pb::DynamicMessageFactory factory;
    troupe::random_source random(seed);
    for (int i = 0; i < descriptor->method_count(); ++i) {
      const auto& method = *mapping->find(descriptor->method(i)->name());
      for (const auto format : {encoding::binary, encoding::binary, encoding::json}) {
        INFO(method.method().info.name, format == encoding::json ? " in JSON" : "");
        const round_trip trip(method, *factory.GetPrototype(descriptor->method(i)->output_type()), format);
        trip.check_struct(random);
        if (const auto type = method.method().result_item_type) trip.check_item(*type, random);
      }
    }
  }
}

}  // namespace
}  // namespace protobuf_test
