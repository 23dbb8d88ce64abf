#include "request_metadata.hpp"

#include "base/escape.hpp"
#include "base/rpc/metadata.hpp"
#include "base/strings.hpp"

namespace troupe::attach {

result<metadata_list> metadata_for_server(metadata_list metadata, const call_origin& origin) {
  for (auto& entry : metadata) entry.first = strings::to_lower(entry.first);
  std::erase_if(metadata, [](const auto& entry) {
    return entry.first.starts_with("troupe-") || rpc::is_protocol_header(entry.first);
  });
  for (const auto& [key, value] : metadata)
    if (const auto checked = rpc::check_entry_syntax("request", key, value); !checked) return checked.error();

  metadata.reserve(metadata.size() + 3);
  metadata.emplace_back("troupe-call-id", origin.call_id);
  if (auto trace = origin.trace) {
    trace.span = rpc::server_span_of(trace.span);
    if (trace.is_sampled()) trace.flags |= 1;
    metadata.emplace_back("traceparent", trace.traceparent());
  }
  if (origin.caller != nullptr)
    metadata.emplace_back("troupe-caller", percent_encode(short_name(*origin.caller)));
  if (origin.user == nullptr) return metadata;
  metadata.emplace_back("troupe-user", percent_encode(origin.user->subject()));
  if (!origin.user->issuer().empty())
    metadata.emplace_back("troupe-user-issuer", percent_encode(origin.user->issuer()));
  for (const auto& [name, value] : origin.user->claims()) {
    auto encoded = percent_encode(name);
    for (auto equals = encoded.find('='); equals != std::string::npos; equals = encoded.find('='))
      encoded.replace(equals, 1, "%3D");
    metadata.emplace_back("troupe-user-claim", encoded + "=" + percent_encode(value));
  }
  return metadata;
}

}  // namespace troupe::attach
