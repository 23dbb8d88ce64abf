#include <algorithm>
#include <chrono>

#include <troupe/base/hash.hpp>
#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/kj_errors.hpp>

#include "wire/load.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

namespace {

/// Far beyond any sane deadline, and small enough that adding it to a time cannot overflow.
constexpr std::uint64_t remaining_micros_max = to_micros(time_allowed_max);
constexpr std::uint64_t age_micros_max = ~std::uint32_t{0};

/// Releases that say nothing mean the usual.
std::uint32_t credit_of(std::uint32_t said) { return said != 0 ? said : streaming::stream_window::first; }

rpc::trace_context read(idl::Trace::Reader from) {
  return {from.getHigh(), from.getLow(), from.getSpan(), from.getFlags()};
}

request_head read(idl::Request::Reader from) {
  return {.method = {view_of(from.getService()), from.getInterfaceId(), from.getMethod()},
          .attempt = {.attempt = {from.getAttemptId()},
                      .call = {from.getCallId()},
                      .number = from.getAttempt(),
                      .criticality = rpc::criticality_from_wire(from.getCriticality()),
                      .bounce_at = from.getRedirectThreshold(),
                      .remaining = std::chrono::microseconds(
                          std::min<std::uint64_t>(from.getRemainingMicros(), remaining_micros_max)),
                      .stream_credit = credit_of(from.getStreamCredit()),
                      .sent = from.getSentMicros(),
                      .age = std::chrono::microseconds(from.getChainAgeMicros()),
                      .comes_back = from.getAdmitCycle()},
          .chain = view_of(from.getChain()),
          .origin = from.getOriginHash(),
          .level = {from.getSheddingPriority()},
          .on_behalf_of = from.hasOnBehalfOf() ? view_of(from.getOnBehalfOf()) : std::string_view(),
          .trace = read(from.getTrace()),
          .params = from.getParams()};
}

failure read(idl::Failure::Reader from) {
  const auto said = code_from_wire(from.getCode());
  return {.code = said == code::ok ? code::unknown : said,
          .how = from.getAbandoned()    ? ending::abandoned
                 : from.getExecuted()   ? ending::executed
                 : from.getRedirected() ? ending::bounced
                                        : ending::refused,
          .advice = from.getNoRetry() ? rpc::retry_advice::do_not_retry : rpc::retry_advice::may_retry,
          .text = view_of(from.getMessage()),
          .owner = {from.getOwner()}};
}

}  // namespace

// --- Requests ------------------------------------------------------------------------------------------

void request_envelope::begin(const method_address& to) {
  request_ = message_.initRoot<idl::Frame>().initRequest();
  request_.setInterfaceId(to.interface_id);
  request_.setMethod(to.ordinal);
  fill(request_.initService(size_of(to.service)), to.service);
}

void request_envelope::begin_as(const request_envelope& other) {
  auto frame = message_.initRoot<idl::Frame>();
  frame.setRequest(other.request_.asReader());
  request_ = frame.getRequest();
}

void request_envelope::set_metadata(std::span<const std::pair<std::string, std::string>> entries) {
  auto list = request_.initMetadata(static_cast<capnp::uint>(entries.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    fill(list[i].initKey(size_of(entries[i].first)), entries[i].first);
    fill(list[i].initValue(size_of(entries[i].second)), entries[i].second);
  }
}

void request_envelope::set_first_caller(std::string_view who) {
  fill(request_.initOriginIdentity(size_of(who)), who);
}

std::uint64_t request_envelope::origin_hash() const {
  const auto request = request_.asReader();
  if (!is_forwarded()) return request.getOriginHash();
  const auto principal = request.getOnBehalfOf();
  return hash_of(principal.begin(), principal.size());
}

void request_envelope::set_on_behalf_of(std::string_view principal) {
  fill(request_.initOnBehalfOf(size_of(principal)), principal);
}

std::string_view request_envelope::set_chain(std::string_view above, std::string_view last,
                                             std::uint16_t origin) {
  request_.setOriginHash(origin);
  const auto blank = above.empty() ? 0u : 1u;
  auto text = request_.initChain(size_of(above) + blank + size_of(last));
  auto* end = std::copy(above.begin(), above.end(), text.begin());
  if (blank > 0) *end++ = ' ';
  std::copy(last.begin(), last.end(), end);
  return {text.begin(), text.size()};
}

void request_envelope::stamp(const attempt_head& what, const rpc::trace_context& trace) {
  request_.setAttemptId(what.attempt.value);
  request_.setCallId(what.call.value);
  request_.setAttempt(what.number);
  request_.setCriticality(static_cast<std::uint8_t>(what.criticality));
  request_.setRedirectThreshold(what.bounce_at);
  request_.setRemainingMicros(std::max<std::uint64_t>(to_micros(what.remaining), 1));
  request_.setStreamCredit(what.stream_credit);
  request_.setSentMicros(what.sent);
  request_.setChainAgeMicros(static_cast<std::uint32_t>(std::min(to_micros(what.age), age_micros_max)));
  request_.setAdmitCycle(what.comes_back);
  auto traced = request_.getTrace();
  traced.setHigh(trace.high);
  traced.setLow(trace.low);
  traced.setSpan(trace.span);
  traced.setFlags(trace.flags);
}

result<request_head> read_request(const message& from) {
  request_head head;
  const auto whole = catching_kj("a request that cannot be read", [&] { head = head_of(from); });
  if (!whole) return whole.error();
  return head;
}

request_head head_of(const message& from) { return read(from.root().getRequest()); }

std::string_view first_caller_of(const message& from) {
  return view_of(from.root().getRequest().getOriginIdentity());
}

std::string_view metadata_of(const message& from, std::string_view key) {
  const auto entries = from.root().getRequest().getMetadata();
  if (entries.size() > from.bytes() / sizeof(capnp::word))
    return {};  // of nothing: they would cost time only
  for (const auto entry : entries)
    if (view_of(entry.getKey()) == key) return view_of(entry.getValue());
  return {};
}

// --- Replies -------------------------------------------------------------------------------------------

reply_envelope::reply_envelope()
    : message_(kj::arrayPtr(scratch_.data(), scratch_.size())),
      reply_(message_.initRoot<idl::Frame>().initReply()) {}

void reply_envelope::fail(const failure& what) {
  auto said = reply_.initFailure();
  said.setCode(static_cast<std::uint16_t>(what.code));
  said.setExecuted(what.how == ending::executed || what.how == ending::abandoned);
  said.setAbandoned(what.how == ending::abandoned);
  said.setRedirected(what.how == ending::bounced);
  said.setNoRetry(what.advice == rpc::retry_advice::do_not_retry);
  said.setOwner(what.owner.value);
  fill(said.initMessage(size_of(what.text)), what.text);
}

void reply_envelope::set_load(const rpc::load_report& what) {
  write(reply_.hasLoad() ? reply_.getLoad() : reply_.initLoad(), what);
}

std::optional<failure> reply_envelope::failed() {
  const auto said = reply_.asReader();
  if (!said.isFailure()) return std::nullopt;
  return read(said.getFailure());
}

rpc::load_report reply_envelope::load() { return read(reply_.asReader().getLoad()); }

result<reply> read_reply(const message& from) {
  result<reply> said(reply{});
  const auto whole = catching_kj("a reply that cannot be read", [&] {
    const auto root = from.root().getReply();
    said->attempt = {root.getAttemptId()};
    said->load = read(root.getLoad());
    said->opens = root.getOpensStream();
    said->stream_credit = credit_of(root.getStreamCredit());
    if (root.isFailure())
      said->failed = read(root.getFailure());
    else if (from.defect() != message_defect::none && !said->opens)
      said->failed =
          failure{.code = code::data_loss, .how = ending::executed, .text = describe(from.defect())};
    else
      said->results = root.getResults();
  });
  if (!whole) return whole.error();
  return said;
}

}  // namespace troupe::wire
