#include "http_option.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/unknown_field_set.h>

namespace troupe::idl {

namespace {

constexpr int http_option_number = 72295728;

/// The fields of the option's message. The five verbs start at `get`.
enum class rule_field { get = 2, body = 7, custom = 8, additional_bindings = 11, response_body = 12 };

/// Returns the values of a string or message field. Troupe does not link the option's generated code.
std::vector<std::string> field_values(const std::string& message, auto number) {
  google::protobuf::UnknownFieldSet fields;
  std::vector<std::string> values;
  if (!fields.ParseFromString(message)) return values;
  for (int i = 0; i < fields.field_count(); ++i)
    if (const auto& field = fields.field(i);
        field.number() == static_cast<int>(number) &&
        field.type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED)
      values.emplace_back(field.length_delimited());
  return values;
}

/// Replaces the characters that would end the value early. They make the route invalid.
std::string last_text(const std::string& message, auto number) {
  const auto values = field_values(message, number);
  auto text = values.empty() ? "" : values.back();
  std::ranges::replace_if(
      text,
      [](char letter) {
        return letter <= ' ' || letter > '~' || letter == '"' || letter == '\\' || letter == ',';
      },
      '?');
  return text;
}

std::string format_rule(const std::string& rule) {
  constexpr std::array verbs = {"GET", "PUT", "POST", "DELETE", "PATCH"};
  std::string text = "? ?";
  for (std::size_t i = 0; i < verbs.size(); ++i)
    if (const auto path = last_text(rule, static_cast<std::size_t>(rule_field::get) + i); !path.empty())
      text = verbs[i] + (" " + path);
  for (const auto& custom : field_values(rule, rule_field::custom))
    text = last_text(custom, 1) + " " + last_text(custom, 2);
  const auto response = last_text(rule, rule_field::response_body);
  return text + " body=" + last_text(rule, rule_field::body) +
         (response.empty() ? "" : " response=" + response);
}

}  // namespace

std::string http_routes_of(const google::protobuf::MethodDescriptor& method) {
  // Each statement such as `option (google.api.http).body = "*"` is a part of the same message.
  std::string rule;
  for (const auto& part : field_values(method.options().SerializeAsString(), http_option_number))
    rule += part;
  if (rule.empty()) return "";
  auto routes = format_rule(rule);
  for (const auto& further : field_values(rule, rule_field::additional_bindings))
    routes += ", " + format_rule(further);
  return routes;
}

}  // namespace troupe::idl
