// The dispatcher that a request passes twice. On its way in the admission core is asked about it, and it is
// handed to its service, or answered at once; on its way back the load report is written into its reply, the
// core is told how it ended, and the reply leaves.
//
// Where the answer is a stream, its head is what passes the dispatcher as an answer does: the request counts
// as answered then, and what follows is forwarded to its reader until the handler ends.
//
// On the event loop's thread. It knows neither links nor actors: who sent a request and which service it is
// for is found out before, by the ingress.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/server/server_options.hpp>
#include <troupe/wire/frame.hpp>

#include "admission/admission_controller.hpp"
#include "runtime/node_context.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "server/backpressure_queue.hpp"
#include "server/client_session.hpp"
#include "server/hosted_service.hpp"
#include "server/incoming_request.hpp"
#include "server/outbox.hpp"
#include "server/request_list.hpp"
#include "server/request_log.hpp"

namespace troupe::server {

class request_dispatcher {
 public:
  /// What it needs of the server: `local_answer` gets replies to this very process; `wake_by` asks for
  /// `deliver_due` at a time.
  struct collaborators {
    std::function<void(wire::frame)> local_answer;
    std::function<void(time_point)> wake_by;
  };

  request_dispatcher(const runtime::node_context& shared, const server_options& options,
                     collaborators others);

  /// Before the first request. `wake` brings about `answer_returned` from any thread; `left` is told, in a
  /// drain, of each request that was answered without it.
  void open(std::function<void()> wake, std::function<void()> left);
  /// What still comes back is dropped.
  void close() { outbox_->close(); }

  /// A request was read. `of` is null where its service is not here.
  void on_request(std::unique_ptr<incoming_request> request, client_session& from, hosted_service* of);
  /// A caller's link is gone: its requests are executed or not, and answered to nobody.
  void forget(client_session& gone) {
    unread_ += gone.streams.size();
    gone.cut(orphans_);
  }
  /// A caller does not wait for the answer of this attempt any more, or does not read its stream.
  void cancel(client_session& from, attempt_id attempt) {
    from.cancel(attempt);
    unread_ += from.leave(attempt, orphans_);
  }
  /// About once a second: what is past its deadline frees its room, though its handler still has it.
  void free_overdue(const client_session& of, time_point now) const;
  void free_overdue(time_point now) const;  // of callers that are gone

  /// Answers what has come back from other threads, and forwards what streams have said.
  void answer_returned();

  /// Resumes the work that an injected fault or backpressure has held back until now.
  void deliver_due(time_point now);
  time_point next_delivery() const {
    return std::min(delayed_.empty() ? never : delayed_.begin()->first, backpressure_.next_poll());
  }
  /// Runs `resume` from a later `deliver_due`, once the budget allows its peer's links to be read.
  void when_readable(const std::shared_ptr<peer_budget>& budget, std::function<void()> resume);

  /// What a service would say of its load to this caller.
  rpc::load_report load_of(hosted_service& service, client_session& asking, time_point now) const;

  /// Every request that is executed from now on, for as long as `to` lives.
  void show_requests(std::weak_ptr<request_observer> to) { observers_.push_back(std::move(to)); }
  /// From now on it keeps what follows traces.
  void remember() { show_requests(request_log_ = std::make_shared<request_log>()); }
  /// Null: it keeps nothing.
  const request_log* remembered() const { return request_log_.get(); }

  void drain(time_point limit) { admission_.drain(limit); }
  bool drained(time_point now) const {
    return admission_.drained(now) && (streams_ == unread_ || now >= admission_.drain_limit());
  }
  /// Requests, and streams that somebody reads.
  std::size_t in_flight() const { return admission_.in_flight() + streams_ - unread_; }

 private:
  /// Runs the authorization check, and gives the request its authorized caller. If the result is false, the
  /// request has failed and must be answered.
  bool authorize(incoming_request& request, const sender& from, const hosted_service& service);
  void admit(std::unique_ptr<incoming_request> request, const admission::admission_decision& decision);
  void deliver(std::unique_ptr<incoming_request> request);
  void answer(std::unique_ptr<incoming_request> request);
  /// What is learnt of its end, and what its reply says of the load.
  void record_completion(incoming_request& request);
  void write_load(incoming_request& request, hosted_service& service, std::uint32_t yours) const;
  void release_slot(const incoming_request& request, hosted_service& service);
  void free_if_overdue(incoming_request& request, time_point now) const;
  void send(std::unique_ptr<incoming_request> request, const client_session& to) const;
  void send(capnp::MessageBuilder& reply, const client_session& to) const;
  /// `what`: "the results take". Their caller would close the link on them, with everybody's answers.
  error too_long(std::string_view what, std::size_t words) const;

  // Memory budgets (request_dispatcher_backpressure.cpp).
  /// Returns false, and fails the request, if it does not fit into its caller's budget.
  static bool charge_or_reject(incoming_request& request);
  error too_many_unread_responses(const peer_budget& budget) const;
  /// Keeps a request until its caller has read enough of the earlier responses.
  void defer(std::unique_ptr<incoming_request> request);
  void resume(std::unique_ptr<incoming_request> request);
  void defer_stream(const stream_part& part);

  // Streams: their heads, items and ends.
  void forward(stream_part part);
  void give_credit(const stream_part& part) const;
  void open_stream(const stream_part& part);
  void send_head(const stream_part& part, const client_session& to) const;
  /// Why its results cannot be the head of a stream to that caller; none: they can.
  std::optional<error> refusal_of_stream(incoming_request& request, const client_session& to,
                                         std::size_t head_bytes) const;
  void end_stream(std::unique_ptr<incoming_request> request);
  void send_end(const incoming_request& request, const std::optional<wire::failure>& why,
                client_session& to) const;
  void send_in_turn(attempt_id of, capnp::MessageBuilder& reply, const client_session& to) const;
  /// Behind whatever the stream has sent before.
  void send_in_turn(attempt_id of, std::vector<std::byte> frames, const client_session& to) const;

  const runtime::node_context& shared_;
  collaborators others_;
  admission::admission_controller admission_;
  runtime::rate_limited_logger log_denial_;
  std::uint64_t levels_drawn_ = 0;
  std::multimap<time_point, std::unique_ptr<incoming_request>> delayed_;  // by an injected fault
  backpressure_queue backpressure_;
  request_list orphans_;
  std::shared_ptr<outbox> outbox_;
  std::shared_ptr<request_log> request_log_;
  std::vector<std::weak_ptr<request_observer>> observers_;
  std::vector<std::unique_ptr<incoming_request>> returned_;
  std::vector<stream_part> said_;
  std::size_t streams_ = 0;  // whose handlers have not ended
  std::size_t unread_ = 0;   // of these, those that nobody reads any more
  std::size_t streams_max_;
};

}  // namespace troupe::server
