#include "gateway/http/http_call.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/message.h>

#include <troupe/reflection/json.hpp>
#include <troupe/rpc/idempotency.hpp>

#include "base/did_you_mean.hpp"
#include "base/json_writer.hpp"
#include "gateway/cancellable_call.hpp"
#include "gateway/http/request_stream_reader.hpp"
#include "gateway/http/response_stream_writer.hpp"
#include "gateway/response_charge.hpp"

namespace troupe::gateway {

namespace {

constexpr std::size_t first_piece = 512;

enum class reading : std::uint8_t { done, too_long, too_slow, no_memory };

/// A message builder that allocates nothing more for small parameters.
struct params_message {
  std::array<capnp::word, first_piece / sizeof(capnp::word)> scratch{};
  capnp::MallocMessageBuilder builder{kj::arrayPtr(scratch.data(), scratch.size())};
};

std::size_t bytes_of(capnp::DynamicStruct::Reader params) {
  return params.totalSize().wordCount * sizeof(capnp::word);
}

/// Appends what comes until its end, or until there is more than `most`.
kj::Promise<reading> read_all(kj::AsyncInputStream& from, std::string& into, std::size_t most) {
  const auto had = into.size();
  const auto piece = std::min(std::max(had, first_piece), most + 1 - had);
  into.resize(had + piece);
  return from.tryRead(into.data() + had, piece, piece)
      .then([&from, &into, most, had, piece](std::size_t got) -> kj::Promise<reading> {
        into.resize(had + got);
        if (into.size() > most) return reading::too_long;
        if (got < piece) return reading::done;
        return read_all(from, into, most);
      });
}

kj::Promise<reading> too_slow(const options& config, kj::Timer& timer) {
  return timer.afterDelay(to_kj(config.body_timeout)).then([] { return reading::too_slow; });
}

/// Reads a request body of up to `gateway.max_body_bytes` bytes. A large body waits for memory for its whole
/// length, so that half-read bodies cannot block each other. It does so only after its first part has
/// arrived, so that merely declaring a length reserves nothing.
kj::Promise<reading> read_whole(kj::AsyncInputStream& body, std::string& text, reservation& memory,
                                const options& config, kj::Timer& timer) {
  const std::size_t length = body.tryGetLength().orDefault(config.max_body_bytes);
  if (length > config.max_body_bytes) return reading::too_long;
  if (body.tryGetLength() != nullptr && length <= memory_budget::small_bytes) {
    text.resize(length);
    return body.read(text.data(), text.size(), text.size())
        .then([](std::size_t) { return reading::done; })
        .exclusiveJoin(too_slow(config, timer));
  }
  const auto read_rest = [&, length](bool granted) -> kj::Promise<reading> {
    if (!granted) return reading::no_memory;
    text.reserve(length + 1);
    return read_all(body, text, length).exclusiveJoin(too_slow(config, timer));
  };
  return read_all(body, text, std::min(length, memory_budget::small_bytes))
      .exclusiveJoin(too_slow(config, timer))
      .then([&, length, read_rest](reading outcome) -> kj::Promise<reading> {
        if (outcome != reading::too_long || text.size() > length) return outcome;
        return wait_for_memory(memory, length, timer, config.body_timeout).then([read_rest](bool granted) {
          return read_rest(granted);
        });
      });
}

}  // namespace

kj::Promise<void> http_call::run() {
  if (auto known = in_.known.current(asked_.service)) return admit(std::move(known));
  return in_.known.find(asked_.service).then([this](const found_interface& found) {
    return found ? admit(*found) : to_.say(refusal(found.error()));
  });
}

kj::Promise<void> http_call::admit(interface_ptr of) {
  interface_ = std::move(of);
  if (const auto problem = choose_method()) return to_.say(*problem);
  return answer();
}

kj::Promise<void> http_call::answer() {
  if (method_->param_item_type) return upload();
  return read_body().then([this](const std::optional<reply>& problem) -> kj::Promise<void> {
    if (problem) return to_.say(*problem);
    auto message = std::make_shared<params_message>();
    const auto params = message->builder.initRoot<capnp::DynamicStruct>(method_->params);
    const auto filled = fill(params);
    std::string().swap(text_);
    if (!filled) return to_.say(refusal(filled.error()));
    return method_->result_item_type ? stream(params.asReader())
                                     : call(std::move(message), params.asReader());
  });
}

std::optional<reply> http_call::choose_method() {
  method_ = interface_->find(asked_.method);
  if (method_ == nullptr) {
    std::vector<std::string_view> names;
    for (const auto& each : interface_->methods()) names.emplace_back(each.info.name);
    return refusal(error{code::not_found, asked_.service + " has no method '" + asked_.method + "'" +
                                              did_you_mean(asked_.method, names)});
  }
  if (asked_.by == request::verb::get && method_->info.traits.idempotency != rpc::idempotency::read_only)
    return refusal(405, {code::failed_precondition, asked_.service + "." + asked_.method +
                                                        " may change something, so it is called by POST"});
  return check_body();
}

std::optional<reply> http_call::check_body() const {
  const auto name = asked_.service + "." + asked_.method;
  if (method_->param_item_type && method_->result_item_type)
    return refusal(
        error{code::unimplemented, name + " has streams both ways, which HTTP does not bring here"});
  using form = request::body_form;
  const auto wanted = !method_->param_item_type            ? form::json
                      : method_->param_item_type->isData() ? form::bytes
                                                           : form::lines;
  // A GET has none.
  if (asked_.by == request::verb::get ? !method_->param_item_type : asked_.body == wanted)
    return std::nullopt;
  constexpr std::array types = {"application/json", "application/octet-stream", "application/x-ndjson"};
  return refusal(415,
                 {code::invalid_argument,
                  name + (method_->param_item_type ? " takes a stream: POST it" : " takes JSON: POST it") +
                      " with the header Content-Type: " + types[static_cast<std::size_t>(wanted)] +
                      (method_->param_item_type ? ", and other parameters as ?message=JSON" : "")});
}

kj::Promise<std::optional<reply>> http_call::read_body() {
  if (asked_.by == request::verb::get) {
    text_ = std::move(asked_.message);
    return std::optional<reply>();
  }
  if (!asked_.message.empty())
    return std::optional(
        refusal(error{code::invalid_argument, "the parameters of this POST are its body, not ?message="}));
  const auto within = in_.how.body_timeout;
  const auto length = body_.tryGetLength().orDefault(in_.how.max_body_bytes);
  return read_whole(body_, text_, *memory_, in_.how, in_.timer)
      .then([this, within, length](reading how) -> std::optional<reply> {
        if (how == reading::no_memory) return refusal(buffers_full(length, "the call was not executed"));
        if (how == reading::too_long)
          return refusal(413, {code::resource_exhausted, "the request has more than " +
                                                             std::to_string(in_.how.max_body_bytes) +
                                                             " bytes (gateway.max_body_bytes)"});
        if (how == reading::too_slow)
          return refusal(
              408, {code::deadline_exceeded, "the request has not come within " + format_duration(within) +
                                                 " (gateway.body_timeout)"});
        return std::nullopt;
      });
}

result<void> http_call::fill(capnp::DynamicStruct::Builder params) const {
  if (auto filled = reflection::fill_params(*method_, text_.empty() ? "{}" : text_, params); !filled)
    return filled;
  if (asked_.last_event.empty() || !method_->resume_fields) return {};
  const std::string after(method_->resume_fields->first.getProto().getName().cStr());
  return reflection::fill_params(*method_, json_object().add(after, asked_.last_event).text(), params);
}

duration http_call::timeout() const {
  return asked_.timeout > duration::zero() ? std::min(asked_.timeout, in_.how.max_timeout)
                                           : method_->info.traits.timeout;
}

template <class Call>
Call http_call::prepared(Call made) const {
  if (asked_.timeout > duration::zero()) made = std::move(made).timeout(timeout());
  if (asked_.trace) made = std::move(made).parent_trace(asked_.trace);
  for (const auto& [key, value] : asked_.metadata) made = std::move(made).metadata(key, value);
  return made;
}

kj::Promise<void> http_call::call(std::shared_ptr<const void> message, capnp::DynamicStruct::Reader params) {
  auto build = [this, message = std::move(message), params] {
    return prepared(calls_.start(*method_, params));
  };
  unary_.emplace(
      buffered_call::request{std::move(build), bytes_of(params), method_->info.traits.idempotency, timeout()},
      memory_, in_.timer);
  return respond(unary_->run());
}

kj::Promise<void> http_call::respond(kj::Promise<buffered_call::outcome> outcome) {
  return outcome.then([this](buffered_call::outcome&& response) {
    if (!response) return to_.say(refusal(response.error()));
    auto encoded = reply_of(*response, method_->results);
    if (!memory_->try_resize(encoded.body.size())) return respond(unary_->repeat(encoded.body.size()));
    return to_.say(std::move(encoded));
  });
}

std::size_t http_call::stream_request_bytes(capnp::DynamicStruct::Reader params) const {
  constexpr std::size_t stream_overhead = 5u << 10, entry_overhead = 64;
  auto bytes = stream_overhead + bytes_of(params);
  for (const auto& [key, value] : asked_.metadata) bytes += entry_overhead + key.size() + value.size();
  return bytes;
}

kj::Promise<void> http_call::upload() {
  capnp::MallocMessageBuilder message;
  const auto params = message.initRoot<capnp::DynamicStruct>(method_->params);
  text_ = std::move(asked_.message);
  if (const auto filled = fill(params); !filled) return to_.say(refusal(filled.error()));
  const auto bytes = stream_request_bytes(params.asReader());
  if (const auto full = in_.unanswered.stream_refusal(client_.address, bytes)) return to_.say(refusal(*full));
  // The response may arrive while `memory_` still covers the body.
  auto response_memory = client_.new_reservation();
  auto admit = [charge = std::make_shared<response_charge>(response_memory, 0)](std::size_t response_bytes) {
    return charge->admit(response_bytes);
  };
  return cancellable_call(
             prepared(calls_.start_upload(*method_, params.asReader())).limit_memory(std::move(admit)))
      .then([this, response_memory = std::move(response_memory)](
                std::shared_ptr<request_stream_reader::stream> begun) -> kj::Promise<void> {
        if (!*begun) return to_.say(refusal(begun->error()));
        auto reader = kj::heap<request_stream_reader>(body_, std::move(begun), *method_, asked_.body, in_.how,
                                                      in_.timer, *memory_);
        auto answered = reader->run().then([this, response_memory](reply said) {
          response_memory->resize(0);
          return to_.say(std::move(said));
        });
        return answered.attach(kj::mv(reader));
      })
      .attach(in_.unanswered.charge_stream(client_.address, bytes));
}

kj::Promise<void> http_call::stream(capnp::DynamicStruct::Reader params) {
  memory_->resize(0);
  const auto bytes = stream_request_bytes(params);
  if (const auto full = in_.unanswered.stream_refusal(client_.address, bytes)) return to_.say(refusal(*full));
  if (!stream_params_.try_resize(bytes))
    return to_.say(refusal(buffers_full(bytes, "the call was not executed")));
  auto memory = std::make_shared<stream_memory>(memory_, method_->resume_fields.has_value());
  auto unsent = prepared(calls_.start_stream(*method_, params, memory->admission()));
  auto started = cancellable_call(std::move(unsent).limit_memory(memory->partial_admission()),
                                  [weak = std::weak_ptr(memory)](response_stream_writer::stream items) {
                                    if (const auto target = weak.lock())
                                      target->add_head(items.message_bytes());
                                    return items;
                                  });
  return started
      .then(
          [this, memory = std::move(memory)](std::shared_ptr<response_stream_writer::stream> items) mutable {
            return response_stream_writer::answer(to_, std::move(items), std::move(memory), *method_,
                                                  asked_.form, in_.timer, in_.closing);
          })
      .attach(in_.unanswered.charge_stream(client_.address, bytes));
}

}  // namespace troupe::gateway
