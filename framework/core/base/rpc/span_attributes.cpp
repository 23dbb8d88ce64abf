#include "base/rpc/span_attributes.hpp"

#include <algorithm>

namespace troupe::rpc {

namespace {

struct attribute_copier {
  span_attributes::value operator()(std::string_view text) const {
    return std::string(text.substr(0, max_span_text_bytes));
  }
  span_attributes::value operator()(auto scalar) const { return scalar; }
};

}  // namespace

void span_attributes::set(std::string_view key, const attribute_value& new_value) {
  key = key.substr(0, max_span_name_bytes);
  const auto existing =
      std::find_if(entries.begin(), entries.end(), [key](const auto& entry) { return entry.first == key; });
  if (existing != entries.end())
    existing->second = std::visit(attribute_copier(), new_value.value);
  else if (!key.empty() && entries.size() < max_count)
    entries.emplace_back(key, std::visit(attribute_copier(), new_value.value));
  else
    ++dropped;
}

}  // namespace troupe::rpc
