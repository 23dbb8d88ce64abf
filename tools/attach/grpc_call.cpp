#include "grpc_call.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/combinators.hpp>

#include "base/rpc/metadata.hpp"
#include "gateway/http/message_framing.hpp"
#include "net/clock.hpp"

namespace troupe::attach {

namespace {

constexpr int max_attempts = 4;
constexpr std::size_t window_bytes = http::client_stream::initial_window_bytes;
/// A stream that has received this much gets a window of this size, if there is memory for it.
constexpr std::size_t wide_window_bytes = 256u << 10;
/// A response exists as protobuf, as its conversion, and in the reply.
constexpr std::size_t copies_of_response = 3;
/// A budget sends no notification when memory is released.
constexpr duration memory_poll_interval = 10ms;

std::size_t max_response_bytes(const upstream& server) {
  return std::min(server.max_message_bytes, server.memory->limit() / copies_of_response);
}

}  // namespace

grpc_call::grpc_call(upstream& server, std::string_view path, time_point deadline, metadata_list metadata,
                     bool is_idempotent)
    : server_(server), path_(path), deadline_(deadline), metadata_(std::move(metadata)) {
  stream_.is_idempotent = is_idempotent;
  for (auto& [key, value] : metadata_)
    if (rpc::is_binary_key(key)) value = gateway::encode_unpadded_base64(value);
}

// --- The request ---------------------------------------------------------------------------------------

void grpc_call::write(std::string bytes, bool is_last) {
  stream_.write(gateway::message_framing{.has_length_prefix = true}.frame(0, std::move(bytes)), is_last);
  request_memory_.resize(stream_.output_capacity());
}

// The caller of a blocked upload still fills its flow-control window, and only ending the call frees that.
task<bool> grpc_call::wait_until_writable() {
  if (server_.memory->used() > server_.memory->limit() / 2) stream_.drop_sent_output();
  for (auto delay = memory_poll_interval; stream_.unsent_bytes() > window_bytes;) {
    const auto first = co_await when_any(wait_until_sent(), sleep(delay));
    if (first.index() == 1 && server_.is_short_of_memory()) co_return false;
    delay = std::min<duration>(2 * delay, 500ms);
  }
  co_return true;
}

task<> grpc_call::wait_until_sent() {
  while (stream_.unsent_bytes() > window_bytes) co_await changed_.wait();
}

task<bool> grpc_call::start() {
  if (failure_ || !stream_.can_start() || ++attempts_ > max_attempts) co_return stream_.is_open();
  result<http::http2_client_session*> session = attempts_ == 1 ? server_.find_session() : nullptr;
  if (*session == nullptr) session = co_await server_.connect();
  if (!session) co_return fail(session.error(), rpc::attempt_outcome::rejected);
  if (stream_.can_start()) send_headers(**session);
  co_return stream_.is_open();
}

void grpc_call::send_headers(http::http2_client_session& session) {
  using http::to_field;
  std::vector<nghttp2_nv> fields;
  fields.reserve(9 + metadata_.size());
  // Values that change with each call would push the constant ones out of HPACK's table.
  const auto add_changing = [&fields](std::string_view name, std::string_view value) {
    fields.emplace_back(to_field(name, value)).flags = NGHTTP2_NV_FLAG_NO_INDEX;
  };
  fields = {to_field(":method", "POST"),
            to_field(":scheme", server_.scheme),
            to_field(":path", path_),
            to_field(":authority", server_.authority),
            to_field("te", "trailers"),
            to_field("content-type", "application/grpc"),
            to_field("grpc-accept-encoding", "identity"),
            to_field("user-agent", "troupe-attach")};
  const auto timeout = deadline_ != never ? format_timeout(deadline_ - net::now()) : "";
  if (deadline_ != never) add_changing("grpc-timeout", timeout);
  for (const auto& [key, value] : metadata_) add_changing(key, value);
  if (const auto started = session.start(stream_, fields); !started)
    fail({started.error().code,
          started.error().message + "; send less metadata, or raise the gRPC server's limit"});
}

// --- The response --------------------------------------------------------------------------------------

task<bool> grpc_call::read_headers() {
  while (stream_.status == 0) {
    const bool is_open = co_await start();
    if (!is_open) co_return false;
    while (stream_.is_open() && stream_.status == 0) co_await changed_.wait();
  }
  metadata_ = metadata_list();
  co_return is_grpc_response(stream_) && (stream_.is_open() || &trailers_of(stream_) != &stream_.headers);
}

task<bool> grpc_call::has_next() {
  std::string().swap(message);
  message_memory.resize(0);
  while (stream_.is_open() && stream_.input.size() < gateway::length_prefix_bytes) {
    if (received_bytes_ > wide_window_bytes && window_memory_.size() == 0 &&
        server_.window_memory->has_room(wide_window_bytes))
      window_memory_ = runtime::permit(server_.window_memory, wide_window_bytes);
    stream_.allow_input(0, std::max(window_bytes, window_memory_.size()));
    co_await changed_.wait();
  }
  co_return !failure_ && stream_.input.size() >= gateway::length_prefix_bytes;
}

task<bool> grpc_call::read(const server::peer_budget* receiver) {
  auto& input = stream_.input;
  const bool is_compressed = input.view().front() != 0;
  std::size_t size = 0;
  for (const char byte : input.view().substr(1, 4)) size = size << 8 | static_cast<unsigned char>(byte);
  input.consume(gateway::length_prefix_bytes);
  is_inside_message_ = true;
  if (const auto limit = max_response_bytes(server_); size > limit)
    co_return fail(
        {code::resource_exhausted,
         "the gRPC server's response has " + std::to_string(size) + " bytes, but the limit is " +
             std::to_string(limit) + "; raise " +
             (limit == server_.max_message_bytes ? "connections.max_message_size" : "max_memory_bytes")});
  if (size > window_bytes) co_await reserve(size, receiver);
  for (message.reserve(size);;) {
    const auto part = input.view().substr(0, size - message.size());
    message += part;
    input.consume(part.size());
    if (message.size() == size) break;
    if (!stream_.is_open()) co_return false;
    stream_.allow_input(size - message.size(), std::max(window_bytes, window_memory_.size()));
    co_await changed_.wait();
  }
  is_inside_message_ = false;
  received_bytes_ += size;
  if (is_compressed) co_return co_await decompress(receiver);
  co_return true;
}

// This cannot deadlock, because a message that has its memory waits only for the server. The last message may
// exceed the share, so that small messages cannot starve a large one.
task<> grpc_call::reserve(std::size_t size, const server::peer_budget* receiver) {
  const auto& share = server_.response_memory;
  while ((share->used() > 0 && !share->has_room(1)) || (receiver != nullptr && receiver->is_backlogged()))
    co_await sleep(memory_poll_interval);
  message_memory = runtime::permit(share, size * copies_of_response);
}

// gRPC's C core compresses although the request does not allow it. The size is not known in advance, so each
// attempt reserves more.
task<bool> grpc_call::decompress(const server::peer_budget* receiver) {
  const std::string encoding(stream_.headers.get("grpc-encoding"));
  const auto wrapper = encoding == "deflate" ? http::deflate_wrapper::zlib : http::deflate_wrapper::gzip;
  for (auto size = message.size() + 1024;;) {
    size = std::min(8 * size, max_response_bytes(server_));
    message_memory = runtime::permit(server_.memory, message.size());
    co_await reserve(size, receiver);
    auto inflated = co_await on_pool(http::gunzip, message, size, wrapper);
    if (inflated) {
      message = *std::move(inflated);
      co_return true;
    }
    if (inflated.error().code != code::resource_exhausted || size == max_response_bytes(server_))
      co_return fail({code::internal, "cannot read a message that the gRPC server has compressed with '" +
                                          encoding + "': " + inflated.error().message});
  }
}

task<std::string> grpc_call::exchange(std::string request, bool waits_for_end) {
  write(std::move(request), true);
  bool has_message = co_await read_headers();
  if (has_message) has_message = co_await has_next();
  if (has_message) has_message = co_await read();
  if (!has_message) co_return "";
  auto response = std::exchange(message, {});
  if (!waits_for_end) co_return response;
  has_message = co_await has_next();
  if (has_message) fail({code::internal, "the gRPC server has sent several responses to one request"});
  co_return response;
}

bool grpc_call::fail(error cause, rpc::attempt_outcome outcome) {
  failure_ = {std::move(cause), outcome};
  stream_.cancel("");
  return false;
}

call_result grpc_call::outcome() const {
  if (failure_) return *failure_;
  auto ended = result_of(stream_);
  if (ended.status.code == code::ok && (is_inside_message_ || !stream_.input.empty()))
    return {{code::internal, "the gRPC server's last message is incomplete"}};
  // Servers reset a stream at its deadline, which `format_timeout` has rounded down.
  if (stream_.current_state() == http::client_stream::state::reset && net::now() + 1ms >= deadline_)
    return {{code::deadline_exceeded, "the gRPC server has not responded before the deadline"}};
  return ended;
}

}  // namespace troupe::attach
