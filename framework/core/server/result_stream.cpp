#include "server/result_stream.hpp"

#include <list>
#include <utility>

#include "runtime/clock.hpp"
#include "runtime/output_gate.hpp"
#include "server/incoming_request.hpp"
#include "server/peer_budget.hpp"
#include "wire/frame.hpp"

namespace troupe::server {

namespace {

/// A batch is sent once it reaches this size, so that the reader can start while the handler produces more
/// items.
constexpr std::size_t max_batch_bytes = 16u << 10;
static_assert(2 * max_batch_bytes < UINT16_MAX);  // A batch size must fit into `last_batch_bytes_`.

}  // namespace

struct result_stream::gated_output {
  std::function<std::shared_ptr<runtime::output_gate>()> current_gate;
  std::list<std::pair<std::shared_ptr<runtime::output_gate>, stream_part>> batches;  // a gate may be null
};

result_stream::result_stream(incoming_request& request)
    : request_(&request),
      queue_(runtime::run_queue::current()),
      unsent_(charge_peer(request.head.caller->budget, &peer_budget::responses)),
      window_(request.head.attempt.stream_credit) {}

result_stream::~result_stream() = default;

attempt_id result_stream::attempt() const { return request_->attempt(); }

const metadata_list& result_stream::headers() const {
  return request_->response.metadata ? request_->response.metadata->headers : rpc::no_metadata();
}

void result_stream::open() {
  if (has_started()) return;
  phase_ = phase::opening;
  const auto gate = gated_ ? gated_->current_gate() : nullptr;
  gate ? when_open(*gate, &result_stream::send_head) : send_head();
}

void result_stream::send_head() {
  if (gated_ && request_->response.failed()) return;
  // In gRPC, such results are the stream's first message, which the headers must precede.
  has_sent_headers_ |= sends_items_ && !wire::is_default_value(request_->response.results().asReader());
  request_->begin_stream(runtime::now());
  request_->post_stream_part({.request = request_,
                              .opened = shared_from_this(),
                              .headers = has_sent_headers_ ? &headers() : nullptr});
}

void result_stream::send_headers() {
  if (has_sent_headers_ || is_finished()) return;
  has_sent_headers_ = true;
  if (!request_->response.has_stream()) return open();  // The initial response will carry them.
  wire::append_headers_frame(frames_, attempt(), headers());
  unsent_.resize(frames_.size());
  flush();
}

void result_stream::add(wire::item_envelope& item) {
  if (request_ == nullptr || !request_->head.converter) return append(item);
  wire::item_envelope converted(attempt());
  request_->head.converter->convert_response(item.content().asReader(), [&] { return converted.content(); });
  append(converted);
}

void result_stream::append(wire::item_envelope& item) {
  const auto bytes = item.message().frame_bytes();
  last_item_words_ = static_cast<std::uint32_t>(bytes / sizeof(capnp::word));
  stalled_since_.store(never, std::memory_order_relaxed);
  if (auto frame = item.take_frame(); !frame.empty()) {
    flush();
    unsent_.resize(bytes);
    window_.consume(bytes);
    return send_frames(std::move(frame));
  }
  if (frames_.size() + bytes > max_batch_bytes) flush();
  if (frames_.empty()) frames_.reserve(std::max<std::size_t>(last_batch_bytes_, bytes));
  wire::append_frame(frames_, item.message());
  unsent_.resize(frames_.size());
  window_.consume(bytes);
  if (frames_.size() >= max_batch_bytes) return flush();
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  queue_->post([self = shared_from_this()] {
    self->flush_scheduled_ = false;
    self->flush();
  });
}

void result_stream::flush() {
  if (gated_) send_released_batches();
  if (frames_.empty()) return;
  last_batch_bytes_ = static_cast<std::uint16_t>(frames_.size());
  send_frames(std::exchange(frames_, {}));
}

void result_stream::send_frames(std::vector<std::byte> frames) {
  stream_part batch{.request = request_, .frames = std::move(frames), .charge = unsent_.split()};
  if (is_finished()) return;
  auto gate = gated_ ? gated_->current_gate() : nullptr;
  if (!gate && (!gated_ || gated_->batches.empty())) return request_->post_stream_part(std::move(batch));
  if (gate) when_open(*gate, &result_stream::send_released_batches);
  gated_->batches.emplace_back(std::move(gate), std::move(batch));
}

void result_stream::use_gates(std::function<std::shared_ptr<runtime::output_gate>()> current_gate) {
  gated_ = std::make_unique<gated_output>(gated_output{std::move(current_gate), {}});
}

void result_stream::drop_gated_output() {
  if (!std::exchange(gated_, nullptr)) return;
  frames_.clear();
  unsent_.resize(0);
}

void result_stream::when_open(runtime::output_gate& gate, void (result_stream::*action)()) {
  gate.when_resolved([self = shared_from_this(), &gate, action] {
    if (!gate.is_open()) return;
    self->queue_->post([self, action] {
      if (self->gated_) (*self.*action)();
    });
  });
}

void result_stream::send_released_batches() {
  for (auto& batches = gated_->batches; !batches.empty(); batches.pop_front()) {
    auto& [gate, batch] = batches.front();
    if (gate && !gate->is_open()) return;
    if (!is_finished()) request_->post_stream_part(std::move(batch));
  }
}

void result_stream::when_ready(std::function<void()> on_ready) {
  flush();
  on_ready_ = std::move(on_ready);
  report_stall();
}

bool result_stream::is_backlogged() const {
  return request_->head.caller->budget != nullptr && request_->head.caller->budget->is_backlogged();
}

void result_stream::report_stall() {
  if (!on_ready_ || !has_credit() || awaits_resume_ || request_->head.caller->budget == nullptr) return;
  awaits_resume_ = true;
  if (stalled_since() == never) stalled_since_.store(runtime::now(), std::memory_order_relaxed);
  request_->post_stream_part({.request = request_, .stalled = shared_from_this()});
}

void result_stream::resume() {
  queue_->post([self = shared_from_this()] {
    self->awaits_resume_ = false;
    self->wake();
  });
}

void result_stream::close() {
  flush();
  phase_ = phase::finished;
  if (params_) params_->close();
  request_ = nullptr;
  // Wake any other coroutine that is still waiting to send on this stream.
  if (on_ready_) queue_->post([self = shared_from_this()] { self->wake(); });
}

void result_stream::wake() {
  if (!has_capacity() && !is_finished()) return report_stall();
  if (const auto callback = std::exchange(on_ready_, nullptr)) callback();
}

void result_stream::on_credit(std::size_t bytes) {
  queue_->post([self = shared_from_this(), bytes] {
    if (self->phase_ == phase::opening) self->phase_ = phase::open;
    self->window_.add_credit(bytes);
    self->wake();
  });
}

void result_stream::on_reader_gone() {
  if (params_) params_->cancel();
  queue_->post([self = shared_from_this()] {
    self->phase_ = phase::finished;
    self->wake();
  });
}

}  // namespace troupe::server
