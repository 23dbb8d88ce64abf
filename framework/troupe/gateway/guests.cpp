#include <cstddef>
#include <stdexcept>

#include <troupe/gateway/guests.hpp>
#include <troupe/gateway/promised.hpp>

namespace troupe::gateway {

namespace {

constexpr auto believed_for = 10 * kj::SECONDS;
constexpr std::size_t verdicts_max = 10'000;

}  // namespace

guests::guests(const own_node& node, kj::Timer& timer, const std::string& file, strangers others)
    : node_(node), timer_(timer), file_(file, timer), others_(others) {
  if (file.empty()) return;
  (void)file_.has_changed();
  auto read = tokens::read(file);
  if (!read) throw std::runtime_error(read.error().text);
  known_ = std::move(*read);
}

void guests::read_again() {
  if (file_.path().empty() || !file_.has_changed()) return;
  auto read = tokens::read(file_.path());
  if (!read) return node_.warn("the tokens stay as they were: " + read.error().text);
  known_ = std::move(*read);
}

result<std::string> guests::identify(std::string_view shown, std::string_view certified) {
  read_again();
  constexpr std::string_view scheme = "Bearer ";
  if (shown.empty() && is_caller(certified)) return std::string(certified);
  if (shown.empty() && !certified.empty())
    return error{code::unauthenticated,
                 "the common name of this certificate is '" + std::string(certified) +
                     "': it must be client:NAME or operator:NAME, as by troupe certs issue --kind"};
  if (shown.empty() && others_ == strangers::welcome) return std::string();
  if (!shown.starts_with(scheme))
    return error{code::unauthenticated,
                 "this gateway wants to know who calls: send a token with Authorization: Bearer TOKEN"};
  auto who = known_.owner_of(shown.substr(scheme.size()));
  if (!who) return error{code::unauthenticated, "this token is nobody's here"};
  return *std::move(who);
}

kj::Promise<std::optional<error>> guests::refusal_of(const std::string& who, const std::string& service,
                                                     const std::string& method) {
  if (who.empty()) return std::optional<error>();
  auto key = std::make_pair(who, service + "." + method);
  if (const auto known = verdicts_.find(key); known != verdicts_.end() && timer_.now() < known->second.until)
    return known->second.refusal;
  return promised<std::optional<error>>(
             [&](auto told) { node_.why_not(who, service, method, std::move(told)); })
      .then([this, key = kj::mv(key)](const std::shared_ptr<std::optional<error>>& told) {
        // What a node that did not answer would say is asked again.
        const bool is_verdict = !*told || (*told)->code == code::permission_denied;
        if (verdicts_.size() >= verdicts_max) verdicts_.clear();
        if (is_verdict) verdicts_.insert_or_assign(key, verdict{timer_.now() + believed_for, *told});
        return *told;
      });
}

}  // namespace troupe::gateway
