// Slab storage for the requests and attempts of a run. Slots are reused to avoid allocating per request.
//
// A request is live until its client finishes it. Its slot is freed only after its last attempt has also been
// closed, so that late executions are still counted. An attempt has one owner at a time: first the network,
// then a server, then the network again. References carry a generation number to detect use after a slot has
// been freed.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/method_traits.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "admission/admission_decision.hpp"
#include "admission/request_queue.hpp"
#include "base/rpc/load_report.hpp"
#include "policy.hpp"
#include "scenario.hpp"

namespace troupe::simulator {

struct request_ref {
  std::uint32_t slot = 0;
  std::uint32_t generation = 0;
};
struct attempt_ref {
  std::uint32_t slot = 0;
  std::uint32_t generation = 0;
};

struct request {
  time_point arrived{}, deadline{};
  double work = 0;               // service time in seconds, before scaling by the server's speed
  duration await_time{0};        // time for which the request waits after `work`, without using a worker
  item_model items;              // the items to stream, if the response is a stream
  double shedding_priority = 0;  // in [0, 1]; requests with lower values are shed first
  std::uint64_t key = 0;
  std::uint32_t router = 0;
  std::uint32_t method = 0;
  std::uint32_t generation = 0;
  std::uint32_t open_attempts = 0;
  std::uint32_t executions = 0;
  std::optional<std::uint32_t> follow_up;
  std::uint32_t client_handle = 0;  // returned by `client::start_request`
  rpc::criticality criticality = rpc::criticality::normal;
  bool is_long_poll = false;
  bool is_plain_fifo = false;  // see `scripted_request`
  bool is_live = false;
};

struct attempt {
  std::uint64_t tag = 0;  // chosen by the client
  time_point sent_at{}, deadline{};
  time_point arrived{}, started{};  // when the server admitted the attempt and began executing it
  admission::ticket ticket;
  admission::request_queue::start start;
  rpc::time_spent spent;  // time spent at the server
  std::uint32_t request = 0;
  std::uint32_t generation = 0;
  server_index server = 0;
  std::uint32_t router = 0;
  std::uint32_t redirect_threshold = 0;
  rpc::attempt_kind kind = rpc::attempt_kind::first;
  /// Whether the client is still waiting for the response.
  enum class client_state : std::uint8_t { waiting, cancelled } client = client_state::waiting;
  call_status status = call_status::success;
  bool is_in_flight = false;  // whether the server counts the attempt as in flight
  bool is_suspended = false;  // true once the work is done and the handler is awaiting
  bool has_report = false;    // whether the server attached the load report below
  rpc::load_report report;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;  // meaningful only for a rejection
};

class request_table {
 public:
  std::uint32_t open_request() { return allocate(requests_, free_requests_); }
  /// Marks the request at index `slot` as finished by its client. The entry is freed once none of its
  /// attempts is open.
  void close_request(std::uint32_t slot) {
    TROUPE_INVARIANT(requests_[slot].is_live);
    requests_[slot].is_live = false;
    if (requests_[slot].open_attempts == 0) retire(slot);
  }
  std::uint32_t open_attempt(std::uint32_t request_slot) {
    ++requests_[request_slot].open_attempts;
    const auto slot = allocate(attempts_, free_attempts_);
    attempts_[slot].request = request_slot;
    return slot;
  }
  void close_attempt(std::uint32_t slot) {
    const auto request_slot = attempts_[slot].request;
    ++attempts_[slot].generation;
    free_attempts_.push_back(slot);
    if (--requests_[request_slot].open_attempts == 0 && !requests_[request_slot].is_live)
      retire(request_slot);
  }

  simulator::request& request(std::uint32_t slot) { return requests_[slot]; }
  const simulator::request& request(std::uint32_t slot) const { return requests_[slot]; }
  simulator::attempt& attempt(std::uint32_t slot) { return attempts_[slot]; }
  simulator::request& request_of(const simulator::attempt& entry) { return requests_[entry.request]; }
  request_ref reference(std::uint32_t slot) const { return {slot, requests_[slot].generation}; }
  bool is_current(request_ref ref) const {
    return requests_[ref.slot].generation == ref.generation && requests_[ref.slot].is_live;
  }
  bool is_current(attempt_ref ref) const { return attempts_[ref.slot].generation == ref.generation; }
  /// Returns how often servers executed a request again after its first execution. Counts only requests that
  /// have finished and have no open attempts.
  std::uint64_t retries() const { return retries_; }
  /// Returns the number of attempts that are still in the network or at a server.
  std::size_t open_attempt_count() const { return attempts_.size() - free_attempts_.size(); }

 private:
  template <class T>
  static std::uint32_t allocate(std::vector<T>& slots, std::vector<std::uint32_t>& free_slots) {
    if (free_slots.empty()) {
      slots.emplace_back();
      return static_cast<std::uint32_t>(slots.size() - 1);
    }
    const auto slot = free_slots.back();
    free_slots.pop_back();
    const auto generation = slots[slot].generation;
    slots[slot] = {};
    slots[slot].generation = generation;
    return slot;
  }
  void retire(std::uint32_t slot) {
    if (requests_[slot].executions > 1) retries_ += requests_[slot].executions - 1;
    ++requests_[slot].generation;
    free_requests_.push_back(slot);
  }

  std::vector<simulator::request> requests_;
  std::vector<simulator::attempt> attempts_;
  std::vector<std::uint32_t> free_requests_, free_attempts_;
  std::uint64_t retries_ = 0;
};

}  // namespace troupe::simulator
