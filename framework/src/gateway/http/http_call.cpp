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

constexpr std::size_t initial_buffer_bytes = 512;

enum class read_status : std::uint8_t { complete, too_large, timed_out, no_memory };

/// A message builder whose first segment is inline, so that small parameters need no further allocation.
struct params_message {
  std::array<capnp::word, initial_buffer_bytes / sizeof(capnp::word)> scratch{};
  capnp::MallocMessageBuilder builder{kj::arrayPtr(scratch.data(), scratch.size())};
};

std::size_t size_in_bytes(capnp::DynamicStruct::Reader params) {
  return params.totalSize().wordCount * sizeof(capnp::word);
}

/// Appends `input` to `buffer` until the stream ends or `buffer` holds more than `max_bytes`.
kj::Promise<read_status> read_to_end(kj::AsyncInputStream& input, std::string& buffer,
                                     std::size_t max_bytes) {
  const auto old_size = buffer.size();
  const auto chunk_size = std::min(std::max(old_size, initial_buffer_bytes), max_bytes + 1 - old_size);
  buffer.resize(old_size + chunk_size);
  return input.tryRead(buffer.data() + old_size, chunk_size, chunk_size)
      .then([&input, &buffer, max_bytes, old_size,
             chunk_size](std::size_t bytes_read) -> kj::Promise<read_status> {
        buffer.resize(old_size + bytes_read);
        if (buffer.size() > max_bytes) return read_status::too_large;
        if (bytes_read < chunk_size) return read_status::complete;
        return read_to_end(input, buffer, max_bytes);
      });
}

kj::Promise<read_status> body_deadline(const options& config, kj::Timer& timer) {
  return timer.afterDelay(to_kj(config.body_timeout)).then([] { return read_status::timed_out; });
}

/// Reads a request body of up to `gateway.max_body_bytes` bytes into `buffer`.
///
/// Memory for a large body is reserved all at once, so that partly read bodies cannot deadlock waiting for
/// each other. It is reserved only after the first 32 KiB have arrived, so that a client cannot tie up memory
/// just by declaring a large Content-Length.
kj::Promise<read_status> read_bounded_body(kj::AsyncInputStream& body, std::string& buffer,
                                           reservation& memory, const options& config, kj::Timer& timer) {
  const std::size_t length = body.tryGetLength().orDefault(config.max_body_bytes);
  if (length > config.max_body_bytes) return read_status::too_large;
  if (body.tryGetLength() != nullptr && length <= memory_budget::small_bytes) {
    buffer.resize(length);
    return body.read(buffer.data(), buffer.size(), buffer.size())
        .then([](std::size_t) { return read_status::complete; })
        .exclusiveJoin(body_deadline(config, timer));
  }
  const auto read_rest = [&, length](bool is_granted) -> kj::Promise<read_status> {
    if (!is_granted) return read_status::no_memory;
    buffer.reserve(length + 1);
    return read_to_end(body, buffer, length).exclusiveJoin(body_deadline(config, timer));
  };
  return read_to_end(body, buffer, std::min(length, memory_budget::small_bytes))
      .exclusiveJoin(body_deadline(config, timer))
      .then([&, length, read_rest](read_status status) -> kj::Promise<read_status> {
        if (status != read_status::too_large || buffer.size() > length) return status;
        return wait_for_memory(memory, length, timer, config.body_timeout).then([read_rest](bool is_granted) {
          return read_rest(is_granted);
        });
      });
}

}  // namespace

kj::Promise<void> http_call::run() {
  if (auto cached = deps_.schemas.find_fresh(request_.service)) return dispatch(std::move(cached));
  return deps_.schemas.find(request_.service, errors_).then([this](const service_result& found) {
    return found ? dispatch(*found) : output_.send(error_reply(found.error()));
  });
}

kj::Promise<void> http_call::dispatch(service_ptr service_interface) {
  interface_ = std::move(service_interface);
  if (const auto rejection = resolve_method()) return output_.send(*rejection);
  return execute();
}

kj::Promise<void> http_call::execute() {
  if (method_->param_item_type) return call_client_stream().exclusiveJoin(fail_when_expired());
  return read_body().then([this](const std::optional<reply>& rejection) -> kj::Promise<void> {
    if (rejection) return output_.send(*rejection);
    auto message = std::make_shared<params_message>();
    const auto params = message->builder.initRoot<capnp::DynamicStruct>(method_->params);
    const auto filled = decode_params(params);
    std::string().swap(params_json_);
    if (!filled) return output_.send(error_reply(filled.error()));
    return method_->result_item_type ? call_server_stream(params.asReader())
                                     : call_unary(std::move(message), params.asReader());
  });
}

std::optional<reply> http_call::resolve_method() {
  method_ = interface_->find(request_.method);
  if (method_ == nullptr) {
    deps_.schemas.log_hidden(interface_->full_schema().find(request_.method));
    std::vector<std::string_view> names;
    for (const auto& method : interface_->methods()) names.emplace_back(method.info.name);
    return error_reply(error{code::not_found, request_.service + " has no method '" + request_.method + "'" +
                                                  did_you_mean(request_.method, names)});
  }
  if (request_.verb == request::http_verb::get &&
      method_->info.traits.idempotency != rpc::idempotency::read_only)
    return error_reply(
        405, {code::failed_precondition, request_.service + "." + request_.method +
                                             " is not read-only, so it cannot be called with GET; use POST"});
  return check_content_type();
}

std::optional<reply> http_call::check_content_type() const {
  const auto name = request_.service + "." + request_.method;
  if (method_->param_item_type && method_->result_item_type)
    return error_reply(
        error{code::unimplemented,
              name + " is a bidirectional streaming method, which the HTTP gateway does not support"});
  using format = request::body_format;
  const auto expected_format = !method_->param_item_type            ? format::json
                               : method_->param_item_type->isData() ? format::bytes
                                                                    : format::ndjson;
  // A GET request has no body, so it cannot call a method that takes a stream.
  if (request_.verb == request::http_verb::get ? !method_->param_item_type : request_.body == expected_format)
    return std::nullopt;
  constexpr std::array content_types = {"application/json", "application/octet-stream",
                                        "application/x-ndjson"};
  return error_reply(
      415, {code::invalid_argument,
            name + (method_->param_item_type ? " takes a stream: POST it" : " takes JSON: POST it") +
                " with the header Content-Type: " + content_types[static_cast<std::size_t>(expected_format)] +
                (method_->param_item_type ? ", and pass the other parameters as ?message=JSON" : "")});
}

kj::Promise<std::optional<reply>> http_call::read_body() {
  if (request_.verb == request::http_verb::get) {
    params_json_ = std::move(request_.message);
    return std::optional<reply>();
  }
  if (!request_.message.empty())
    return std::optional(error_reply(
        error{code::invalid_argument,
              "unexpected ?message= in the URL; a POST to this method takes its parameters in the body"}));
  const auto body_timeout = deps_.config.body_timeout;
  const auto length = body_.tryGetLength().orDefault(deps_.config.max_body_bytes);
  return read_bounded_body(body_, params_json_, *memory_, deps_.config, deps_.timer)
      .then([this, body_timeout, length](read_status status) -> std::optional<reply> {
        if (status == read_status::no_memory)
          return error_reply(buffers_full_error(length, "the call was not executed"));
        if (status == read_status::too_large)
          return error_reply(413, {code::resource_exhausted, "the request body exceeds " +
                                                                 std::to_string(deps_.config.max_body_bytes) +
                                                                 " bytes (gateway.max_body_bytes)"});
        if (status == read_status::timed_out)
          return error_reply(
              408, {code::deadline_exceeded, "the request body did not arrive within " +
                                                 format_duration(body_timeout) + " (gateway.body_timeout)"});
        return std::nullopt;
      });
}

result<void> http_call::decode_params(capnp::DynamicStruct::Builder params) const {
  if (auto filled = reflection::fill_params(*method_, params_json_.empty() ? "{}" : params_json_, params);
      !filled)
    return filled;
  if (request_.last_event_id.empty() || !method_->resume_fields) return {};
  const std::string resume_param(method_->resume_fields->first.getProto().getName().cStr());
  return reflection::fill_params(*method_, json_object().add(resume_param, request_.last_event_id).text(),
                                 params);
}

duration http_call::timeout() const {
  return request_.timeout > duration::zero() ? std::min(request_.timeout, deps_.config.max_timeout)
                                             : method_->info.traits.timeout;
}

template <class Call>
Call http_call::apply_request_options(Call unsent_call) const {
  if (request_.timeout > duration::zero()) unsent_call = std::move(unsent_call).timeout(timeout());
  if (request_.trace) unsent_call = std::move(unsent_call).parent_trace(request_.trace);
  if (caller_.user) unsent_call = std::move(unsent_call).as_user(*caller_.user);
  for (const auto& [key, value] : request_.metadata)
    unsent_call = std::move(unsent_call).metadata(key, value);
  return unsent_call;
}

kj::Promise<void> http_call::call_unary(std::shared_ptr<const void> message,
                                        capnp::DynamicStruct::Reader params) {
  auto build = [this, message = std::move(message), params] {
    return apply_request_options(cluster_client_.start(*method_, params));
  };
  unary_call_.emplace(buffered_call::request{std::move(build), size_in_bytes(params),
                                             method_->info.traits.idempotency, timeout()},
                      memory_, deps_.timer);
  return send_response(unary_call_->run());
}

kj::Promise<void> http_call::send_response(kj::Promise<buffered_call::outcome> outcome) {
  return outcome.then([this](buffered_call::outcome&& response) {
    if (!response) return output_.send(error_reply(response.error()));
    auto encoded = encode_reply(*response, method_->results, errors_);
    if (!memory_->try_resize(encoded.body.size()))
      return send_response(unary_call_->retry_with_memory(encoded.body.size()));
    return output_.send(std::move(encoded));
  });
}

std::size_t http_call::stream_request_bytes(capnp::DynamicStruct::Reader params) const {
  constexpr std::size_t stream_overhead = 5u << 10, entry_overhead = 64;
  auto bytes = stream_overhead + size_in_bytes(params) + (caller_.user ? caller_.user->bytes() : 0);
  for (const auto& [key, value] : request_.metadata) bytes += entry_overhead + key.size() + value.size();
  return bytes;
}

kj::Promise<void> http_call::call_client_stream() {
  capnp::MallocMessageBuilder message;
  const auto params = message.initRoot<capnp::DynamicStruct>(method_->params);
  params_json_ = std::move(request_.message);
  if (const auto filled = decode_params(params); !filled) return output_.send(error_reply(filled.error()));
  const auto bytes = stream_request_bytes(params.asReader());
  if (const auto limit_error = deps_.inflight.check_stream(client_.address, bytes))
    return output_.send(error_reply(*limit_error));
  // Reserve memory for the response separately, because it may arrive while `memory_` is still in use for the
  // request body.
  auto response_memory = client_.new_reservation();
  auto admit = [charge = std::make_shared<response_charge>(response_memory, 0)](std::size_t response_bytes) {
    return charge->admit(response_bytes);
  };
  return cancellable_call(apply_request_options(cluster_client_.start_upload(*method_, params.asReader()))
                              .limit_memory(std::move(admit)))
      .then([this, response_memory = std::move(response_memory)](
                std::shared_ptr<request_stream_reader::stream> upload_stream) -> kj::Promise<void> {
        if (!*upload_stream)
          return output_.send(error_reply(errors_.apply(upload_stream->error()), method_->results));
        auto reader =
            kj::heap<request_stream_reader>(body_, std::move(upload_stream), *method_, request_.body, errors_,
                                            deps_.config, deps_.timer, *memory_);
        auto responded = reader->run().then([this, response_memory](reply response) {
          response_memory->resize(0);
          return output_.send(std::move(response));
        });
        return responded.attach(kj::mv(reader));
      })
      .attach(deps_.inflight.charge_stream(client_.address, bytes));
}

kj::Promise<void> http_call::fail_when_expired() {
  if (!caller_.expires_at) return kj::NEVER_DONE;
  return deps_.timer.atTime(*caller_.expires_at).then([]() -> kj::Promise<void> {
    return KJ_EXCEPTION(DISCONNECTED, "the request's credentials expired");
  });
}

kj::Promise<void> http_call::call_server_stream(capnp::DynamicStruct::Reader params) {
  memory_->resize(0);
  const auto bytes = stream_request_bytes(params);
  if (const auto limit_error = deps_.inflight.check_stream(client_.address, bytes))
    return output_.send(error_reply(*limit_error));
  if (!stream_request_memory_.try_resize(bytes))
    return output_.send(error_reply(buffers_full_error(bytes, "the call was not executed")));
  auto memory = std::make_shared<stream_memory>(memory_, method_->resume_fields.has_value());
  auto unsent_call =
      apply_request_options(cluster_client_.start_stream(*method_, params, memory->admission()));
  auto started =
      cancellable_call(std::move(unsent_call).limit_memory(memory->partial_admission()),
                       [weak_memory = std::weak_ptr(memory)](response_stream_writer::stream items) {
                         if (const auto target = weak_memory.lock()) target->add_head(items.message_bytes());
                         return items;
                       });
  return started
      .then(
          [this, memory = std::move(memory)](std::shared_ptr<response_stream_writer::stream> items) mutable {
            return response_stream_writer::respond(output_, std::move(items), std::move(memory), *method_,
                                                   request_.response_format, errors_, deps_.timer,
                                                   deps_.shutdown, caller_.expires_at);
          })
      .attach(deps_.inflight.charge_stream(client_.address, bytes));
}

}  // namespace troupe::gateway
