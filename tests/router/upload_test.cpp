// What callers send of a stream, whatever becomes of who reads it.
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>
#include <troupe/detail/router/client_stream_writer.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "router/open_streams.hpp"

using namespace troupe;
using namespace troupe::router;

namespace {

/// Keeps what the writer says until the event loop's turn.
class late_words final : public channel {
 public:
  void submit(call_ptr) override {}
  void withdraw(call_ptr) override {}
  void after(duration, std::shared_ptr<runtime::run_queue>, std::function<void()>) override {}
  void tell(stream_word what) override { words.push_back(std::move(what)); }
  bool on_event_loop() const override { return false; }
  bool is_in_this_process() const override { return true; }

  std::vector<stream_word> words;
};

/// One upload of numbered items, and the replicas that read it, one after the other.
class one_upload {
 public:
  explicit one_upload(std::uint64_t seed) : random_(seed) {
    call_->init({.service = "store.Store"}, "put");
    call_->traits.idempotency = rpc::idempotency::idempotent;
    call_->items = answer_;
    answer(call_);
  }

  void step() {
    switch (random_.below(8)) {
      case 0:
        return lose();
      case 1:
        return answer_again();
      case 2:
      case 3:
        return hear(port_->words.size() / 2);
      case 4:
        return give_credit();
      default:
        return write();
    }
  }
  /// Nothing is lost any more, and the writer ends.
  void settle() {
    writer_->end();
    answer_again();
    hear(port_->words.size());
  }
  bool has_broken() const { return writer_->is_over(); }
  std::uint64_t written() const { return written_; }
  std::uint64_t read() const { return replicas_.rbegin()->second.read; }
  bool knows_the_end() const { return replicas_.rbegin()->second.has_ended; }

 private:
  struct replica {
    std::uint64_t read = 0;
    std::size_t untold = 0;  // bytes
    bool has_ended = false;
  };
  static constexpr node_id where{7};

  void answer(const call_ptr& call) {
    replicas_[++last_attempt_] = {};
    streams_.open(call, {last_attempt_}, where);
  }
  void answer_again() {
    if (const auto call = std::exchange(again_, nullptr)) answer(call);
  }
  void lose() {
    now_ += 20s;
    streams_.lose(where, "cut", now_);
  }
  void write() {
    if (!writer_->has_room()) return;
    wire::item_envelope item(writer_->reader(), writer_->usual_words());
    auto content = item.content().initAs<wire::idl::Hello>();
    content.setVersion(static_cast<std::uint16_t>(++written_));
    content.initCluster(random_.below(2) == 0 ? 10 : 60'000);
    writer_->add(item);
  }
  void hear(std::size_t some) {
    auto words = std::exchange(port_->words, {});
    for (std::size_t i = 0; i < words.size(); ++i)
      if (i < some)
        streams_.hear(std::move(words[i]));
      else
        port_->words.push_back(std::move(words[i]));
    streams_.flush();
  }
  void arrive(attempt_id at, const std::vector<std::byte>& frames) {
    auto& reader = replicas_.at(at.value);
    reader.untold += frames.size();
    for (auto& frame : wire::frames_in(frames)) {
      const auto message = wire::open(std::move(frame), {}).value();
      const auto item = wire::read_item(*message).value();
      REQUIRE(item.of == at);
      REQUIRE_FALSE(reader.has_ended);
      if (item.last)
        reader.has_ended = true;
      else
        REQUIRE(item.content.getAs<wire::idl::Hello>().getVersion() == ++reader.read);
    }
  }
  void give_credit() {
    auto& [number, reader] = *replicas_.rbegin();
    capnp::MallocMessageBuilder said;
    wire::write(said, wire::credit{{number}, static_cast<std::uint32_t>(std::exchange(reader.untold, 0))});
    REQUIRE(streams_.take(where, wire::open(wire::copy_to_frame(said), {}).value()));
  }

  random_source random_;
  time_point now_{};
  std::shared_ptr<late_words> port_ = std::make_shared<late_words>();
  std::shared_ptr<client_stream_writer> writer_ = std::make_shared<client_stream_writer>(port_);
  std::shared_ptr<incoming_stream> answer_ =
      std::make_shared<incoming_stream>(port_, incoming_stream::resumption(), writer_);
  call_ptr call_ = std::make_shared<outgoing_call>();
  call_ptr again_;
  std::map<std::uint64_t, replica> replicas_;  // by their attempts
  std::uint64_t last_attempt_ = 0;
  std::uint64_t written_ = 0;
  open_streams streams_{
      {.call = [this](call_ptr what, duration) { again_ = std::move(what); },
       .credit = [](wire::credit, node_id) {},
       .send = [this](attempt_id to, const std::vector<std::byte>& frames, node_id) { arrive(to, frames); },
       .withdraw = [](attempt_id, node_id) {},
       .is_served_beside = [](node_id, std::string_view) { return true; },
       .is_served_by = [](identity, std::string_view) { return true; },
       .name_of = [](attempt_id, node_id) { return std::string("call 1 from feed-1"); }}};
};

}  // namespace

TEST_CASE("whatever becomes of its readers, the last one of an upload gets all of it, once and in order") {
  int whole = 0;
  for (std::uint64_t seed = 1; seed <= 3'000; ++seed) {
    CAPTURE(seed);
    one_upload it(seed);
    for (int i = 0; i < 60; ++i) it.step();
    it.settle();
    if (it.has_broken()) continue;  // too much had been sent
    ++whole;
    REQUIRE(it.read() == it.written());
    REQUIRE(it.knows_the_end());
  }
  CHECK(whole > 1'500);
}
