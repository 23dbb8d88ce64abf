#include "virtual_actors/hosting/stored_json.hpp"

#include <troupe/topics.troupe.hpp>

#include "reflection/json_mapping.hpp"
#include "virtual_actors/records/entries.hpp"
#include "virtual_actors/records/stored_row.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

std::string json_or_throw(capnp::AnyPointer::Reader value, capnp::Type type) {
  const auto text = reflection::to_redacted_json(value, type);
  if (!text) KJ_FAIL_REQUIRE(text.error().message.c_str());
  return *text;
}

std::string key_to_json(const std::string& key, const wire::collection_field& collection) {
  if (!collection.key) return "\"position\": \"" + std::to_string(decode_number(key)) + '"';
  const auto wrapped = wire::wrapped_value(*collection.key);
  const auto kind = (wrapped ? wrapped->getType() : *collection.key).which();
  const bool is_signed = kind >= capnp::schema::Type::INT8 && kind <= capnp::schema::Type::INT64;
  const auto value = !wrapped    ? opaque_value::of(key)
                     : is_signed ? opaque_value::of(detail::decode_key<std::int64_t>(key))
                                 : opaque_value::of(decode_number(key));
  return "\"key\": " + json_or_throw(value.reader(), *collection.key);
}

}  // namespace

result<std::string> item_to_json(const storage::entry& item, const wire::collection_field& collection,
                                 const std::vector<capnp::StructSchema>& message_types) {
  const auto parsed = parse_struct(item.bytes);
  if (!parsed) return parsed.error();
  std::string text;
  const auto status = wire::catch_kj_errors("the stored item is corrupt", [&] {
    const auto value = collection.value.isStruct()
                           ? parsed->get()
                           : detail::pointer_at(parsed->get().getAs<capnp::AnyStruct>(), 0);
    text =
        key_to_json(key_of_item(item.name), collection) + ", \"value\": " +
        (reflection::is_secret(collection.field) ? R"("<secret>")" : json_or_throw(value, collection.value));
    for (const auto type : message_types) {
      const auto message = value.getAs<topics::zero_copy::RetainedMessage>().getMessage();
      if (message.getTypeId() != type.getProto().getId()) continue;
      detail::decode_message(wire::bytes_of(message.getData()), [&](auto data, auto&) {
        text += ", \"message\": " + json_or_throw(data, type);
      });
    }
  });
  if (!status) return error{code::data_loss, status.error().message};
  return '{' + text + '}';
}

}  // namespace troupe::virtual_actors
