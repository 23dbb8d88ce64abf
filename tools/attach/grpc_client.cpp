#include "grpc_client.hpp"

#include <chrono>
#include <stdexcept>
#include <utility>

#include "actors/clock.hpp"
#include "base/os/thread.hpp"
#include "base/rpc/metadata.hpp"
#include "core/server_status.hpp"
#include "import_proto/schema_parser.hpp"

namespace troupe::attach {

namespace {

/// gRPC queues the calls beyond a server's limit for one connection, even behind endless streams. It does not
/// reveal that limit, which HTTP/2 recommends to be at least 100.
constexpr long max_calls_per_connection = 90;
/// Most servers accept 8 KiB of metadata, of which gRPC's own headers take less than one.
constexpr std::size_t max_ordinary_metadata_bytes = 7u << 10;
/// What gRPC buffers for a stream that is not being read. Left to itself, it grows this to many megabytes.
constexpr int stream_window_bytes = 256 << 10;

/// The tag of an operation in the completion queue.
struct operation {
  oneshot<bool> done;
  std::shared_ptr<const void> call;  // gRPC writes to it until the operation completes
};

std::string read_pem(const std::string& path) {
  auto text = path.empty() ? "" : idl::read_from_disk(path);
  if (!text) throw std::runtime_error("cannot read " + path + "; check the path and its permissions");
  return *std::move(text);
}

metadata_list to_list(const std::multimap<grpc::string_ref, grpc::string_ref>& metadata) {
  metadata_list entries;
  for (const auto& [key, value] : metadata)
    entries.emplace_back(std::string(key.begin(), key.end()), std::string(value.begin(), value.end()));
  return entries;
}

}  // namespace

grpc_thread::grpc_thread()
    : thread_(os::start_thread("gRPC thread", [this] {
        void* tag = nullptr;
        for (bool ok = false; queue_.Next(&tag, &ok);)
          std::unique_ptr<operation>(static_cast<operation*>(tag))->done.set(ok);
      })) {}

grpc_thread::~grpc_thread() {
  queue_.Shutdown();
  thread_.join();
}

// --- Channels ------------------------------------------------------------------------------------------

upstream_channel::upstream_channel(grpc_thread& thread, const options& config, const std::string& relay)
    : thread_(thread), credentials_(grpc::InsecureChannelCredentials()) {
  const bool is_unix = config.address.starts_with("unix:");
  target_ = !relay.empty() ? relay : is_unix ? config.address : "dns:///" + config.address;
  if (config.server_tls)
    credentials_ = grpc::SslCredentials(
        {read_pem(config.server_ca),
         read_pem(config.client_key.empty() ? config.client_certificate : config.client_key),
         read_pem(config.client_certificate)});
  const auto name = !config.server_name.empty() ? config.server_name : is_unix ? "localhost" : config.address;
  arguments_.SetString(GRPC_ARG_DEFAULT_AUTHORITY, name);
  arguments_.SetSslTargetNameOverride(name);
  arguments_.SetMaxReceiveMessageSize(-1);
  arguments_.SetInt(GRPC_ARG_MAX_METADATA_SIZE, 1 << 20);
  arguments_.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // Only the caller's router knows whether a retry is safe.
  arguments_.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  arguments_.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments_.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // Otherwise a probe would share the connection.
  arguments_.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments_.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 250);
  arguments_.SetInt(GRPC_ARG_HTTP2_ENABLE_TRUE_BINARY, 0);  // A relay expects binary metadata in base64.
  arguments_.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  arguments_.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, stream_window_bytes);
  channel_ = make_channel();
  connections_.push_back(std::make_shared<connection>(connection{channel_}));
}

std::shared_ptr<upstream_channel::connection> upstream_channel::connection_for(
    const metadata_list& metadata) {
  std::size_t bytes = 0;
  for (const auto& [key, value] : metadata)  // Base64 adds a third.
    bytes += rpc::entry_bytes(key, value) + (rpc::is_binary_key(key) ? value.size() / 3 : 0);
  // A server may respond to too much metadata by failing all calls of the connection.
  if (bytes > max_ordinary_metadata_bytes) return std::make_shared<connection>(connection{make_channel()});
  const std::lock_guard lock(mutex_);
  for (const auto& shared : connections_)
    if (shared.use_count() <= max_calls_per_connection) return shared;
  return connections_.emplace_back(std::make_shared<connection>(connection{make_channel()}));
}

oneshot<bool> upstream_channel::wait_for_change(grpc::Channel& channel, grpc_connectivity_state state) const {
  oneshot<bool> changed;
  // gRPC cannot cancel this wait, so its deadline is the longest time for which it can delay an exit.
  channel.NotifyOnStateChange(state, std::chrono::system_clock::now() + 1s, thread_.queue(),
                              new operation{changed, nullptr});
  return changed;
}

task<> upstream_channel::wait_until_connected(std::shared_ptr<grpc::Channel> channel) const {
  for (auto state = channel->GetState(true); state != GRPC_CHANNEL_READY; state = channel->GetState(true)) {
    (void)co_await wait_for_change(*channel, state);
  }
}

task<> upstream_channel::wait_until_disconnected() const {
  for (bool has_changed = false; !has_changed;) {
    has_changed = co_await wait_for_change(*channel_, GRPC_CHANNEL_READY);
  }
}

// --- Calls ---------------------------------------------------------------------------------------------

struct upstream_call::state {
  std::shared_ptr<upstream_channel::connection> connection;
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream;  // lives in memory that `context` owns
  grpc::ByteBuffer received;
  grpc::Status status;
};

upstream_call::upstream_call(upstream_channel& channel, const std::string& path, time_point deadline,
                             const metadata_list& metadata)
    : channel_(channel), state_(std::make_shared<state>()) {
  if (deadline != never)
    state_->context.set_deadline(std::chrono::system_clock::now() + (deadline - runtime::now()));
  for (const auto& [key, value] : metadata) state_->context.AddMetadata(key, value);
  state_->connection = channel.connection_for(metadata);
  state_->stream = grpc::GenericStub(state_->connection->channel)
                       .PrepareCall(&state_->context, path, channel.thread_.queue());
}

upstream_call::~upstream_call() {
  if (!has_finished_) state_->context.TryCancel();
}

oneshot<bool> upstream_call::run(const std::function<void(void* tag)>& begin) {
  oneshot<bool> done;
  begin(new operation{done, state_});
  return done;
}

// The headers travel without the request, because only then does a failure prove that the server has received
// nothing.
task<> upstream_call::start() {
  was_sent_ = co_await run([this](void* tag) { state_->stream->StartCall(tag); });
  if (!was_sent_) co_await finish();
}

oneshot<bool> upstream_call::write(std::string_view message, bool is_last) {
  const grpc::Slice slice(message.data(), message.size());
  const grpc::ByteBuffer buffer(&slice, 1);
  return run([&](void* tag) {
    is_last ? state_->stream->WriteLast(buffer, {}, tag) : state_->stream->Write(buffer, tag);
  });
}

oneshot<bool> upstream_call::close_send() {
  return run([this](void* tag) { state_->stream->WritesDone(tag); });
}

oneshot<bool> upstream_call::read_headers() {
  return run([this](void* tag) { state_->stream->ReadInitialMetadata(tag); });
}

oneshot<bool> upstream_call::begin_read() {
  return run([this](void* tag) { state_->stream->Read(&state_->received, tag); });
}

void upstream_call::take_message() {
  ++channel_.message_count_;
  if (!state_->received.DumpToSingleSlice(&message_).ok())
    throw framework_error(code::internal, "cannot read a message of the gRPC server");
  state_->received.Clear();
}

task<bool> upstream_call::read() {
  message_ = {};  // An idle stream must not hold on to a large message.
  const auto received = begin_read();
  const bool has_message = co_await received;
  if (has_message) take_message();
  co_return has_message;
}

task<> upstream_call::finish() {
  (void)co_await run([this](void* tag) { state_->stream->Finish(&state_->status, tag); });
  has_finished_ = true;
}

task<bool> upstream_call::exchange(std::string request) {
  co_await start();
  if (!was_sent_) co_return false;
  (void)write(std::exchange(request, {}), /*is_last=*/true);
  const auto received = begin_read();
  co_await finish();
  const bool has_message = co_await received;
  if (has_message) take_message();
  co_return has_message;
}

metadata_list upstream_call::headers() const { return to_list(state_->context.GetServerInitialMetadata()); }

metadata_list upstream_call::trailers() const { return to_list(state_->context.GetServerTrailingMetadata()); }

error upstream_call::status() const {
  return {code_from_wire(static_cast<std::uint16_t>(state_->status.error_code())),
          state_->status.error_message()};
}

bool upstream_call::is_broken() const {
  return is_transport_error(status()) && state_->context.GetServerTrailingMetadata().empty() &&
         state_->connection->channel->GetState(false) != GRPC_CHANNEL_READY;
}

}  // namespace troupe::attach
