#include <algorithm>

#include <troupe/principal.hpp>

#include "base/escape.hpp"

namespace troupe {

end_user::end_user(std::string subject, std::string issuer)
    : subject_(std::move(subject)), issuer_(std::move(issuer)), bytes_(subject_.size() + issuer_.size()) {}

std::string end_user::principal_name() const { return std::string(principal_kind::user) + ":" + subject_; }

std::string_view end_user::claim(std::string_view name) const {
  for (const auto& entry : claims_)
    if (entry.first == name) return entry.second;
  return {};
}

bool end_user::has_claim(std::string_view name, std::string_view value) const {
  return std::any_of(claims_.begin(), claims_.end(),
                     [&](const auto& entry) { return entry.first == name && entry.second == value; });
}

end_user& end_user::add_claim(std::string name, std::string value) {
  constexpr std::size_t entry_overhead = 32;
  bytes_ += entry_overhead + name.size() + value.size();
  claims_.emplace_back(std::move(name), std::move(value));
  return *this;
}

result<void> end_user::validate() const {
  if (subject_.empty() || subject_.size() > max_subject_bytes)
    return {code::invalid_argument, "the end user's subject has " + std::to_string(subject_.size()) +
                                        " bytes; it must have 1 to " + std::to_string(max_subject_bytes)};
  if (subject_.find_first_of("\n\t") != std::string::npos || escape_control_characters(subject_) != subject_)
    return {code::invalid_argument, "the end user's subject must not contain control characters"};
  if (bytes_ > max_bytes)
    return {code::invalid_argument,
            "the end user's claims exceed " + std::to_string(max_bytes) + " bytes; pass on fewer claims"};
  return {};
}

}  // namespace troupe
