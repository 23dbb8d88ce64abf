// A randomized test of client streaming. After a connection is lost, the stream is replayed to the next
// replica.
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/random.hpp>

#include "router/client_stream_writer.hpp"
#include "router/open_streams.hpp"
#include "router/outgoing_call.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using namespace troupe::router;

namespace {

/// A channel that buffers the writer's commands until the test delivers them, which simulates a delayed event
/// loop.
class buffering_channel final : public channel {
 public:
  void submit(call_ptr) override {}
  void cancel(call_ptr) override {}
  void post(std::function<void()>) override {}
  void post_stream_command(stream_command command) override { commands.push_back(std::move(command)); }
  bool is_on_event_loop() const override { return false; }
  bool is_in_this_process() const override { return true; }

  std::vector<stream_command> commands;
};

/// Simulates one client stream of numbered items. After each lost connection, a new replica reads the stream
/// from the start.
class upload_simulation {
 public:
  upload_simulation(std::uint64_t seed, rpc::idempotency idempotency, bool has_position) : random_(seed) {
    call_->init({.service = "store.Store"}, "put");
    call_->spec.traits.idempotency = idempotency;
    incoming_stream::resume_function resume;
    if (has_position) resume = [](capnp::AnyPointer::Builder, capnp::AnyPointer::Reader) {};
    response_ = std::make_shared<incoming_stream>(channel_, resume, writer_);
    call_->response_stream = response_;
    accept_call(call_);
  }

  void step() {
    switch (random_.below(8)) {
      case 0:
        return lose_connection();
      case 1:
        return accept_retry();
      case 2:
      case 3:
        return deliver_commands(channel_->commands.size() / 2);
      case 4:
        return give_credit();
      default:
        return write();
    }
  }
  /// Stops injecting faults, ends the stream, and delivers all pending commands.
  void settle() {
    writer_->write_end();
    accept_retry();
    deliver_commands(channel_->commands.size());
  }
  bool has_failed() const { return writer_->is_closed(); }
  std::uint64_t written() const { return written_; }
  std::uint64_t read() const { return replicas_.rbegin()->second.read; }
  std::uint64_t read_by_all_replicas() const {
    std::uint64_t total = 0;
    for (const auto& [number, reader] : replicas_) total += reader.read;
    return total;
  }
  std::size_t replica_count() const { return replicas_.size(); }
  bool has_received_end() const { return replicas_.rbegin()->second.has_ended; }

 private:
  struct replica {
    std::uint64_t read = 0;
    std::size_t uncredited_bytes = 0;
    bool has_ended = false;
  };
  static constexpr node_id replica_node{7};

  void accept_call(const call_ptr& call) {
    replicas_[++last_attempt_] = {};
    streams_.open(call, {last_attempt_}, replica_node);
  }
  void accept_retry() {
    if (const auto call = std::exchange(pending_retry_, nullptr)) accept_call(call);
  }
  void lose_connection() {
    now_ += 20s;
    streams_.on_connection_lost(replica_node, "cut", now_);
  }
  void write() {
    if (!writer_->has_credit()) return;
    wire::item_envelope item(writer_->attempt(), writer_->last_item_words());
    auto content = item.content().initAs<wire::idl::Hello>();
    content.setVersion(static_cast<std::uint16_t>(++written_));
    content.initCluster(random_.below(2) == 0 ? 10 : 60'000);
    writer_->write(item);
  }
  void deliver_commands(std::size_t count) {
    auto pending = std::exchange(channel_->commands, {});
    for (std::size_t i = 0; i < pending.size(); ++i)
      if (i < count)
        streams_.handle_command(std::move(pending[i]));
      else
        channel_->commands.push_back(std::move(pending[i]));
    streams_.flush();
  }
  void receive_frames(attempt_id sent_attempt, const std::vector<std::byte>& frames) {
    auto& reader = replicas_.at(sent_attempt.value);
    reader.uncredited_bytes += frames.size();
    for (auto& frame : wire::frames_in(frames)) {
      const auto message = wire::open(std::move(frame), {}).value();
      const auto item = wire::read_item(*message).value();
      REQUIRE(item.attempt == sent_attempt);
      REQUIRE_FALSE(reader.has_ended);
      if (item.last)
        reader.has_ended = true;
      else
        REQUIRE(item.content.getAs<wire::idl::Hello>().getVersion() == ++reader.read);
    }
  }
  void give_credit() {
    auto& [number, reader] = *replicas_.rbegin();
    const auto message = wire::encode(
        wire::credit{{number}, static_cast<std::uint32_t>(std::exchange(reader.uncredited_bytes, 0))});
    REQUIRE(streams_.on_message(replica_node, wire::open(wire::copy_to_frame(message), {}).value()));
  }

  random_source random_;
  time_point now_{};
  std::shared_ptr<buffering_channel> channel_ = std::make_shared<buffering_channel>();
  std::shared_ptr<client_stream_writer> writer_ = std::make_shared<client_stream_writer>(channel_);
  std::shared_ptr<incoming_stream> response_;
  call_ptr call_ = std::make_shared<outgoing_call>();
  call_ptr pending_retry_;
  std::map<std::uint64_t, replica> replicas_;  // keyed by attempt ID
  std::uint64_t last_attempt_ = 0;
  std::uint64_t written_ = 0;
  open_streams streams_{
      {.start_call = [this](call_ptr call, duration) { pending_retry_ = std::move(call); },
       .send_credit = [](wire::credit, node_id) {},
       .send_frames = [this](attempt_id sent_attempt, const std::vector<std::byte>& frames,
                             node_id) { receive_frames(sent_attempt, frames); },
       .cancel_attempt = [](attempt_id, node_id) {},
       .has_other_replica = [](node_id, std::string_view) { return true; },
       .can_move_stream = [](node_id, identity, const auto&) { return true; },
       .describe_attempt = [](attempt_id, node_id) { return std::string("call 1 from feed-1"); }}};
};

}  // namespace

TEST_CASE(
    "the last replica to read a client stream receives every item exactly once and in order despite "
    "connection losses" *
    doctest::test_suite("slow")) {
  int completed = 0;
  for (std::uint64_t seed = 1; seed <= 3'000; ++seed) {
    CAPTURE(seed);
    upload_simulation simulation(seed, rpc::idempotency::idempotent, /*has_position=*/false);
    for (int i = 0; i < 60; ++i) simulation.step();
    simulation.settle();
    if (simulation.has_failed()) continue;  // the stream had sent too much data to be replayed
    ++completed;
    REQUIRE(simulation.read() == simulation.written());
    REQUIRE(simulation.has_received_end());
  }
  CHECK(completed > 1'500);
}

TEST_CASE("a resumed stream of a non-idempotent method neither loses nor repeats the caller's items") {
  int resumed = 0;
  for (std::uint64_t seed = 1; seed <= 1'000; ++seed) {
    CAPTURE(seed);
    upload_simulation simulation(seed, rpc::idempotency::none, /*has_position=*/true);
    for (int i = 0; i < 10; ++i) simulation.step();
    simulation.settle();
    REQUIRE(simulation.read_by_all_replicas() == simulation.read());
    if (simulation.has_failed()) continue;  // a lost replica had received an item
    resumed += simulation.replica_count() > 1;
    REQUIRE(simulation.read() == simulation.written());
    REQUIRE(simulation.has_received_end());
  }
  CHECK(resumed > 100);
}
