#include "params_template.hpp"

#include <charconv>
#include <utility>

#include <capnp/message.h>

namespace troupe::traffic {

namespace {

/// Consumes an integer followed by `delimiter` from the front of `text`. If the integer overflows 64 bits, it
/// is consumed but `value` is unchanged.
bool consume_number(std::string_view& text, std::int64_t& value, std::string_view delimiter) {
  const auto [end, parse_error] = std::from_chars(text.data(), text.data() + text.size(), value);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (parse_error == std::errc::invalid_argument || !text.starts_with(delimiter)) return false;
  text.remove_prefix(delimiter.size());
  return true;
}

}  // namespace

result<params_template> params_template::parse(const reflection::method_view& method, std::string_view json,
                                               reflection::file_reader files) {
  constexpr std::int64_t bound_limit = 1'000'000'000'000'000'000;
  params_template parsed;
  parsed.method_ = &method;
  parsed.files_ = std::move(files);
  while (!json.empty()) {
    auto remaining = json.substr(1);
    auto low = bound_limit, high = bound_limit;
    if (json.front() != '{' || !consume_number(remaining, low, "..") ||
        !consume_number(remaining, high, "}")) {
      parsed.suffix_ += json.front();
      json.remove_prefix(1);
      continue;
    }
    if (low <= -bound_limit || low > high || high >= bound_limit)
      return {code::invalid_argument,
              std::string(json.data(), remaining.data()) +
                  " is not a valid range; use {LOW..HIGH}, with LOW <= HIGH and at most 18 digits each"};
    parsed.ranges_.push_back({std::exchange(parsed.suffix_, {}), low, high});
    json = remaining;
  }
  for (const auto bound : {&range::low, &range::high}) {
    for (auto& placeholder : parsed.ranges_) placeholder.drawn = placeholder.*bound;
    if (const auto encoded = parsed.encode(); !encoded) return encoded.error();
  }
  return parsed;
}

result<capnp::DynamicStruct::Reader> params_template::draw(random_source& random) {
  for (auto& placeholder : ranges_)
    placeholder.drawn =
        placeholder.low + static_cast<std::int64_t>(random() >> 1) % (placeholder.high - placeholder.low + 1);
  return encode();
}

result<capnp::DynamicStruct::Reader> params_template::encode() {
  constexpr std::size_t max_cache_entries = 20'000, max_cache_bytes = 64 << 20;
  const auto read_params = [this](const kj::Array<capnp::word>& flat) {
    return capnp::readMessageUnchecked<capnp::AnyPointer>(flat.begin())
        .getAs<capnp::DynamicStruct>(method_->params);
  };
  std::uint64_t key = 1;
  for (const auto& placeholder : ranges_) key = mix(key) + static_cast<std::uint64_t>(placeholder.drawn);
  if (const auto cached = cache_.find(key); cached != cache_.end()) return read_params(cached->second);

  std::string json;
  for (const auto& placeholder : ranges_) json += placeholder.prefix + std::to_string(placeholder.drawn);
  capnp::MallocMessageBuilder message;
  const auto params = message.initRoot<capnp::DynamicStruct>(method_->params);
  if (const auto status = fill_params(*method_, json + suffix_, params, files_); !status)
    return status.error();
  uncached_ = message.getRoot<capnp::AnyStruct>().asReader().canonicalize();
  if (cache_.size() >= max_cache_entries || cache_bytes_ >= max_cache_bytes) return read_params(uncached_);
  cache_bytes_ += uncached_.asBytes().size();
  return read_params(cache_[key] = std::move(uncached_));
}

}  // namespace troupe::traffic
