#include "gateway/http/proxied_call.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include <capnp/dynamic.h>
#include <capnp/message.h>

#include <troupe/combinators.hpp>
#include <troupe/timer.hpp>

#include "base/os/resource_limits.hpp"
#include "gateway/cancellable_call.hpp"
#include "gateway/http/body_reader.hpp"
#include "reflection/stream_position.hpp"
#include "runtime/clock.hpp"
#include "wire/streaming/flow_control.hpp"

namespace troupe::gateway {

namespace {

/// Proxies typically close a connection that has been idle for a minute.
constexpr duration keepalive_interval = 15s;
constexpr std::size_t max_urgent_bytes = 256u << 10;

/// JSON can be many times larger than its message. An unusually large encoding is attempted a second time,
/// with half of the free part of `memory`.
result<std::string> encode_within(const runtime::budget_ptr& memory, std::size_t message_bytes,
                                  const auto& encode) {
  const auto usual_bytes = std::clamp<std::size_t>(2 * message_bytes, 8u << 20, max_encoded_bytes);
  auto encoded = encode(usual_bytes);
  if (encoded) return encoded;
  const auto limit = memory->limit();
  const runtime::permit extra(
      memory, std::min((limit - std::min(limit, memory->used())) / 2, max_encoded_bytes - usual_bytes));
  return encode(usual_bytes + extra.size());
}

/// Grows `memory` for a response, and for the copy that the gateway encodes for its client. It never shrinks,
/// because the responses of hedged attempts can arrive at the same time. `memory` is null if the request has
/// ended.
result<void> reserve_response(const http::memory_ptr& memory, std::size_t message_bytes) {
  if (!memory) return http::buffers_full_error(message_bytes, http::response_dropped);
  return http::reserve(*memory, std::max(memory->size(), 2 * message_bytes), http::response_dropped);
}

task<> fail_at(time_point time, code status, const char* message) {
  co_await sleep(time - runtime::now());
  throw request_failure(error{status, message});
}

task<> fail_when_draining(http::client_request& request, const async_event& draining) {
  co_await draining.wait();
  request.blame(http::end_reason::draining);
  throw request_failure(
      error{code::unavailable, "this gateway is shutting down; resume the stream at another gateway"});
}

}  // namespace

/// Lets small messages do without a further allocation.
struct inline_segment {
  std::array<capnp::word, 64> words{};
};

/// The Cap'n Proto message into which the gateway decodes a request. It can be many times larger than the
/// request, so it reserves its memory as it grows.
/// Throws `request_failure` if it exceeds `max_bytes` or its client's memory. It may outlive the request, and
/// move to another thread.
class decoded_message final : private inline_segment, public capnp::MallocMessageBuilder {
 public:
  decoded_message(http::client_request& request, std::size_t input_bytes, std::size_t max_bytes)
      : MallocMessageBuilder(kj::arrayPtr(words.data(), words.size())),
        node_memory_(input_bytes > http::max_small_message_bytes ? request.node_memory() : nullptr),
        input_bytes_(input_bytes),
        max_bytes_(max_bytes),
        memory_(request.account().memory) {}

  capnp::AnyPointer::Reader root() { return getRoot<capnp::AnyPointer>().asReader(); }
  capnp::DynamicStruct::Reader as(capnp::StructSchema schema) {
    return root().getAs<capnp::DynamicStruct>(schema);
  }
  /// Call this when the message is complete, and something else has reserved its `bytes`.
  void release_reservation() { memory_ = {}; }
  std::size_t bytes() { return sizeInWords() * sizeof(capnp::word); }

  /// Reserves the worst case for the parser's index of the input.
  runtime::permit reserve_for_parsing() const {
    runtime::permit index(node_memory_);
    if (!node_memory_) return index;
    reserve(index, std::min(10 * input_bytes_, node_memory_->limit() / 4));
    os::release_free_memory_before_copying(index.size());
    return index;
  }

 private:
  static void reserve(runtime::permit& memory, std::size_t size) {
    succeed_or_fail(http::reserve(memory, size, "the message was not forwarded"));
  }

  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint min_words) override {
    const auto needed = allocated_bytes_ + min_words * sizeof(capnp::word);
    if (needed > max_bytes_) throw body_reader::expands_too_much();
    reserve(memory_, needed);
    // Pointers between segments are slow, so each later one has room for the expected size of the message.
    constexpr std::size_t max_expected_bytes = 64u << 10;
    const auto expected_words =
        static_cast<capnp::uint>(std::min(2 * input_bytes_, max_expected_bytes) / sizeof(capnp::word));
    const auto segment = MallocMessageBuilder::allocateSegment(
        allocated_bytes_ == 0 ? min_words : std::max(min_words, expected_words));
    allocated_bytes_ += segment.size() * sizeof(capnp::word);
    return segment;
  }

  const runtime::budget_ptr node_memory_;  // null for a small input
  const std::size_t input_bytes_, max_bytes_;
  runtime::permit memory_;
  std::size_t allocated_bytes_ = 0;
};

proxied_call::proxied_call(http::client_request& request, call_protocol& protocol, call_spec spec,
                           const options& config, const async_event& draining)
    : request_(request),
      protocol_(protocol),
      spec_(std::move(spec)),
      method_(spec_.codec->method()),
      config_(config),
      draining_(draining) {
  spec_.cluster_client.set_client_deadline(client_deadline());
}

// --- All call types ------------------------------------------------------------------------------------

task<proxied_call::decoded_ptr> proxied_call::read_params() {
  auto message = spec_.params;
  if (!message) {
    auto reading = method_.param_item_type ? protocol_.read_stream_params(method_) : protocol_.read_request();
    message = co_await std::move(reading);
  }
  co_await request_.yield_if_busy();
  auto params =
      std::make_shared<decoded_message>(request_, message->size(), protocol_.body().max_decoded_bytes());
  const auto root = params->initRoot<capnp::DynamicStruct>(method_.params);
  const auto decoded =
      co_await request_.convert(protocol_.body().decoding_cost(*message),
                                [codec = spec_.codec, message, params, root, reserved = request_.memory()] {
                                  const auto working_memory = params->reserve_for_parsing();
                                  return codec->decode_params(*message, root);
                                });
  if (!decoded) request_.blame(http::end_reason::invalid_request);
  succeed_or_fail(decoded);
  if (method_.resume_fields && !spec_.options.last_event_id.empty())
    succeed_or_fail(reflection::fill_position(method_, spec_.options.last_event_id, root));
  co_return params;
}

result<void> proxied_call::admit(http::request_kind kind, std::size_t params_bytes) {
  // The gateway and the router each keep a copy of the user and the metadata.
  auto context_bytes = spec_.user ? spec_.user->bytes() : 0;
  for (const auto& entry : spec_.options.metadata)
    context_bytes += sizeof entry + entry.first.size() + entry.second.size();
  return request_.admit(kind, params_bytes + 2 * context_bytes);
}

duration proxied_call::remaining_timeout() const {
  if (!spec_.options.timeout) return spec_.cluster_client.timeout_of(method_.info);
  const auto remaining =
      request_.arrived_at() + std::min(*spec_.options.timeout, config_.max_timeout) - runtime::now();
  if (remaining > duration::zero()) return remaining;
  throw request_failure(
      error{code::deadline_exceeded,
            "the timeout expired before the gateway had read the request; the call was not executed"});
}

time_point proxied_call::client_deadline() const {
  return spec_.options.timeout && protocol_.protobuf_encoding()
             ? request_.arrived_at() + *spec_.options.timeout
             : never;
}

template <class Call>
auto proxied_call::prepare(Call unsent_call, router::partial_admission admit_response) const {
  if (spec_.node) unsent_call = std::move(unsent_call).to_node(spec_.node);
  if (spec_.options.trace) unsent_call = std::move(unsent_call).parent_trace(spec_.options.trace);
  if (spec_.user) unsent_call = std::move(unsent_call).as_user(*spec_.user);
  return cancellable_call(std::move(unsent_call)
                              .metadata(spec_.options.metadata)
                              .timeout(remaining_timeout())
                              .limit_memory(std::move(admit_response)));
}

request_failure proxied_call::to_failure(const call_error& cause) const {
  return {spec_.errors.apply(cause), spec_.codec->encode_details(cause)};
}

task<response_message> proxied_call::encode_message(std::size_t message_bytes, encoder encode) {
  const auto framing = protocol_.framing();
  // A fan-out can arrive faster than it is encoded. Encoding at once keeps the loop from reading more of it.
  const bool is_urgent = method_.result_item_type && !request_.account().is_unauthenticated &&
                         request_.waiting_memory().pool().is_half_full();
  // Even a small message can have a large encoding, so the attempt on the event loop has a low limit.
  if (const auto max_bytes = is_urgent ? max_urgent_bytes : http::max_bytes_on_event_loop;
      message_bytes <= max_bytes) {
    if (!is_urgent) co_await request_.yield_if_busy();
    if (auto small = encode(2 * max_bytes)) co_return framing.apply(*std::move(small));
  }
  auto large =
      co_await request_.run_on_pool([framing, encode = std::move(encode), message_bytes,
                                     memory = request_.account().memory]() -> result<response_message> {
        os::release_free_memory_before_copying(message_bytes);
        auto encoded = encode_within(memory, message_bytes, encode);
        if (!encoded) return encoded.error();
        return framing.apply(*std::move(encoded));
      });
  if (!large) throw request_failure(spec_.errors.apply(large.error()));
  co_return *std::move(large);
}

task<> proxied_call::respond(raw_response outcome) {
  copy_metadata(outcome);
  if (!outcome) co_return protocol_.fail(to_failure(outcome.error()));
  auto message = co_await encode_message(
      outcome.message_bytes(),
      [codec = spec_.codec, outcome, reserved = request_.memory()](std::size_t max_bytes) {
        return codec->encode_results(*outcome, max_bytes);
      });
  succeed_or_fail(http::reserve(*request_.memory(), message.bytes.size(), http::response_dropped));
  protocol_.respond(std::move(message));
}

// --- Unary calls ---------------------------------------------------------------------------------------

task<> proxied_call::run_unary() {
  auto params = co_await read_params();
  const auto bytes = params->bytes();
  if (!spec_.params)  // The admin API must work even if calls have used up their quota.
    if (const auto admitted = admit(http::request_kind::call, bytes - http::counted_bytes(bytes)); !admitted)
      co_return protocol_.fail(admitted.error());
  succeed_or_fail(http::reserve(*request_.memory(), bytes, "the call was not executed"));
  params->release_reservation();
  // The router reserves a large response on its own event loop, and only before it completes the call.
  const auto reserved = std::make_shared<result<void>>();
  auto sending = prepare(spec_.cluster_client.start(method_, std::move(params)),
                         [reserved, memory = std::weak_ptr(request_.memory())](std::size_t size) {
                           return *reserved = reserve_response(memory.lock(), size);
                         });
  auto outcome = co_await sending;
  if (outcome) *reserved = reserve_response(request_.memory(), outcome.message_bytes());
  if (!*reserved) co_return protocol_.fail(reserved->error());
  co_await respond(std::move(outcome));
}

// --- Streams -------------------------------------------------------------------------------------------

task<> proxied_call::run_stream() {
  std::vector<task<>> tasks;
  if (method_.result_item_type) {
    tasks.push_back(fail_when_draining(request_, draining_));
    tasks.push_back(send_keepalives());
  }
  // The router's timeout applies only until the stream opens.
  if (client_deadline() != never)
    tasks.push_back(fail_at(client_deadline(), code::deadline_exceeded, "the call timed out"));
  tasks.push_back(open_and_forward_streams());
  (void)co_await detail::race_range(std::move(tasks));
}

task<> proxied_call::send_keepalives() {
  while (true) {
    const auto previous_bytes = request_.outcome().body_bytes;
    co_await sleep(keepalive_interval);
    if (request_.has_response_started() && request_.outcome().body_bytes == previous_bytes)
      protocol_.write_keepalive();
  }
}

task<> proxied_call::open_and_forward_streams() {
  auto params = co_await read_params();
  if (!method_.param_item_type) request_.memory()->resize(0);
  if (const auto admitted = admit(http::request_kind::stream, params->bytes()); !admitted)
    co_return protocol_.fail(admitted.error());
  auto forwarding = !method_.result_item_type  ? run_upload(std::move(params))
                    : !method_.param_item_type ? run_server_stream(std::move(params))
                                               : run_bidi(std::move(params));
  co_await std::move(forwarding);
}

task<> proxied_call::run_upload(decoded_ptr params) {
  // The response has its own reservation, because it may arrive while the request is still being read.
  const auto response_memory = request_.new_memory();
  auto opening = prepare(spec_.cluster_client.start_upload(method_, params->as(method_.params)),
                         [memory = std::weak_ptr(response_memory)](std::size_t size) {
                           return reserve_response(memory.lock(), size);
                         });
  params = nullptr;
  auto stream = co_await opening;
  auto outcome = co_await when_any(stream.receive_response().result(), forward_early_headers(stream),
                                   forward_request_items(stream));
  response_memory->resize(0);
  request_.renew_memory();
  succeed_or_fail(reserve_response(request_.memory(), std::get<0>(outcome).message_bytes()));
  co_await respond(std::get<0>(std::move(outcome)));
}

task<> proxied_call::run_server_stream(decoded_ptr params) {
  const auto memory = std::make_shared<stream_memory>(request_.waiting_memory());
  auto opening = prepare(spec_.cluster_client.start_stream(method_, params->as(method_.params),
                                                           memory->admission(stream_memory::part::item)),
                         memory->admission(stream_memory::part::partial));
  params = nullptr;
  auto stream = co_await opening;
  co_await forward_response(stream, memory);
}

task<> proxied_call::run_bidi(decoded_ptr params) {
  const auto memory = std::make_shared<stream_memory>(request_.waiting_memory());
  auto opening = prepare(spec_.cluster_client.start_bidi(method_, params->as(method_.params),
                                                         memory->admission(stream_memory::part::item)),
                         memory->admission(stream_memory::part::partial));
  params = nullptr;
  auto stream = co_await opening;
  (void)co_await when_any(forward_response(stream, memory), forward_request_items(stream));
}

template <class Stream>
task<> proxied_call::forward_request_items(Stream& stream) {
  runtime::permit memory(request_.account().memory);
  std::size_t sent_bytes = 0;
  for (bool is_open = true, is_first = true; is_open; is_first = false) {
    const auto message = co_await protocol_.read_item();
    if (!message) break;
    co_await request_.yield_if_busy();
    const decoded_ptr item =
        std::make_shared<decoded_message>(request_, message->size(), protocol_.body().max_decoded_bytes());
    auto has_item = co_await request_.convert(
        protocol_.body().decoding_cost(*message),
        [codec = spec_.codec, message, is_first, item, reserved = request_.memory()] {
          const auto working_memory = item->reserve_for_parsing();
          return codec->decode_item(*message, is_first, item->getRoot<capnp::AnyPointer>());
        });
    if (!has_item) request_.blame(http::end_reason::invalid_request);
    if (!value_or_fail(std::move(has_item))) continue;
    // The router keeps the items, for a retry, until they fill the first window.
    const bool keeps_all = method_.info.traits.idempotency != rpc::idempotency::none &&
                           sent_bytes < streaming::stream_window::default_initial_size;
    const auto bytes = (keeps_all ? sent_bytes : 0) + item->bytes();
    succeed_or_fail(http::reserve(memory, bytes, http::stream_cancelled));
    sent_bytes += item->bytes();
    request_.hold_input(bytes - http::counted_bytes(bytes));
    is_open = static_cast<bool>(co_await stream.send(item->root()).result());
    if (!keeps_all) memory.resize(0);
  }
  stream.close_send();
  co_await std::suspend_always();
}

task<> proxied_call::forward_early_headers(upload<capnp::AnyPointer, capnp::AnyPointer>& stream) {
  const bool has_headers = co_await stream.wait_for_headers();
  protocol_.metadata.headers = stream.headers();
  if (has_headers) protocol_.send_early_headers();
  co_await std::suspend_always();
}

task<> proxied_call::forward_response(item_stream& stream, std::shared_ptr<stream_memory> memory) {
  std::optional<request_failure> failure;
  try {
    co_await forward_response_items(stream, std::move(memory));
  } catch (const call_failed& failed) {
    failure = to_failure(failed.error());
  }
  copy_metadata(stream);
  failure ? protocol_.fail(*failure) : protocol_.finish();
}

task<> proxied_call::forward_response_items(item_stream& stream, std::shared_ptr<stream_memory> memory) {
  if (!stream) throw call_failed(stream.error());
  const auto head_bytes = stream.message_bytes();
  memory->add_head(head_bytes);
  const bool has_headers = co_await stream.wait_for_headers();
  if (!has_headers) {
    (void)co_await stream.next();  // throws if the stream has failed, before the response has started
  }
  protocol_.metadata.headers = stream.headers();
  protocol_.start_stream();
  request_.exchange().allow_stalls(true);
  if (method_.has_result_values()) {
    auto message = co_await encode_message(
        head_bytes, [codec = spec_.codec, head = raw_response(static_cast<const raw_response&>(stream)),
                     memory](std::size_t max_bytes) { return codec->encode_results(*head, max_bytes); });
    protocol_.write(std::move(message));
  }
  while (request_.head().method != "HEAD") {
    co_await request_.wait_for_output();
    auto received = co_await stream.next();
    if (!received) break;
    const auto bytes = received.message_bytes();
    auto message = co_await encode_message(
        bytes, [codec = spec_.codec,
                item = std::make_shared<const stream_item<capnp::AnyPointer>>(std::move(received)),
                memory](std::size_t max_bytes) { return codec->encode_item(**item, max_bytes); });
    protocol_.write(std::move(message));
    memory->release_item(bytes);
  }
}

}  // namespace troupe::gateway
