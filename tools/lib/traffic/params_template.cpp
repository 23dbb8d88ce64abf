#include "params_template.hpp"

#include <charconv>
#include <utility>

#include <capnp/message.h>

namespace troupe::traffic {

namespace {

/// Takes a number and what has to follow it from the front of `text`. One beyond 64 bits leaves `into` alone.
bool take_number(std::string_view& text, std::int64_t& into, std::string_view follows) {
  const auto [end, wrong] = std::from_chars(text.data(), text.data() + text.size(), into);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (wrong == std::errc::invalid_argument || !text.starts_with(follows)) return false;
  text.remove_prefix(follows.size());
  return true;
}

}  // namespace

result<params_template> params_template::parse(const reflection::method_view& of, std::string_view json,
                                               reflection::file_reader files) {
  constexpr std::int64_t beyond = 1'000'000'000'000'000'000;
  params_template made;
  made.method_ = &of;
  made.files_ = std::move(files);
  while (!json.empty()) {
    auto behind = json.substr(1);
    auto low = beyond, high = beyond;
    if (json.front() != '{' || !take_number(behind, low, "..") || !take_number(behind, high, "}")) {
      made.rest_ += json.front();
      json.remove_prefix(1);
      continue;
    }
    if (low <= -beyond || low > high || high >= beyond)
      return {code::invalid_argument, std::string(json.data(), behind.data()) +
                                          " is no range: say {LOW..HIGH}, of at most 18 digits each"};
    made.ranges_.push_back({std::exchange(made.rest_, {}), low, high});
    json = behind;
  }
  for (const auto end : {&range::low, &range::high}) {
    for (auto& each : made.ranges_) each.drawn = each.*end;
    if (const auto tried = made.filled(); !tried) return tried.error();
  }
  return made;
}

result<capnp::DynamicStruct::Reader> params_template::draw(random_source& random) {
  for (auto& each : ranges_)
    each.drawn = each.low + static_cast<std::int64_t>(random() >> 1) % (each.high - each.low + 1);
  return filled();
}

result<capnp::DynamicStruct::Reader> params_template::filled() {
  constexpr std::size_t kept_max = 20'000, kept_bytes_max = 64 << 20;
  const auto read = [this](const kj::Array<capnp::word>& flat) {
    return capnp::readMessageUnchecked<capnp::AnyPointer>(flat.begin())
        .getAs<capnp::DynamicStruct>(method_->params);
  };
  std::uint64_t key = 1;
  for (const auto& each : ranges_) key = mix(key) + static_cast<std::uint64_t>(each.drawn);
  if (const auto found = kept_.find(key); found != kept_.end()) return read(found->second);

  std::string json;
  for (const auto& each : ranges_) json += each.before + std::to_string(each.drawn);
  capnp::MallocMessageBuilder message;
  const auto params = message.initRoot<capnp::DynamicStruct>(method_->params);
  if (const auto done = fill_params(*method_, json + rest_, params, files_); !done) return done.error();
  last_ = message.getRoot<capnp::AnyStruct>().asReader().canonicalize();
  if (kept_.size() >= kept_max || kept_bytes_ >= kept_bytes_max) return read(last_);
  kept_bytes_ += last_.asBytes().size();
  return read(kept_[key] = std::move(last_));
}

}  // namespace troupe::traffic
