// A simulated inference engine with continuous batching and prefix caching, modelled on vLLM's scheduler. It
// runs no model. It keeps account of KV memory, and computes how long each step would take on a GPU.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/troupe.hpp>

namespace inference {

using namespace std::chrono_literals;

inline constexpr std::size_t bytes_per_token = 4;

inline std::size_t count_tokens(std::string_view text) { return text.size() / bytes_per_token; }

/// The state of one request, which its handler and the engine share.
struct sequence {
  std::string prefix;
  std::size_t question_tokens = 0;
  std::size_t max_tokens = 0;
  std::size_t output_tokens = 0;  // where the completion ends; the scheduler does not know this in advance

  // The engine sets these.
  bool is_cache_hit = false;
  std::size_t generated_tokens = 0;
  troupe::async_event has_output{};
};

class engine {
 public:
  static constexpr std::size_t memory_tokens = 24'576;  // the size of the KV memory

  /// Queues a request, which must fit into an empty memory. To abort it, release all other pointers to it.
  void add(std::shared_ptr<sequence> request) { waiting_.push_back(std::move(request)); }

  bool is_idle() const { return waiting_.empty() && batch_.empty(); }
  /// Returns the share of the KV memory that the batch occupies, from 0 to 1.
  double memory_usage() const { return static_cast<double>(used_tokens_) / memory_tokens; }

  /// Moves waiting requests into the batch, in order, for as long as they fit. Returns the step's duration.
  troupe::duration begin_step() {
    std::erase_if(waiting_, is_aborted);
    std::size_t prefill_tokens = 0;
    while (!waiting_.empty() && try_allocate(*waiting_.front())) {
      const auto& request = *batch_.emplace_back(std::move(waiting_.front()));
      waiting_.pop_front();
      prefill_tokens += request.question_tokens + (request.is_cache_hit ? 0 : count_tokens(request.prefix));
    }
    return prefill_tokens * prefill_time_per_token + decode_time + batch_.size() * decode_time_per_request;
  }

  /// Gives each request in the batch its next tokens, and removes those that have ended.
  void end_step() {
    for (auto position = batch_.begin(); position != batch_.end();) {
      auto& request = **position;
      const auto previous = request.generated_tokens;
      request.generated_tokens = std::min(previous + tokens_per_step, request.output_tokens);
      const bool is_complete = request.generated_tokens == request.output_tokens;
      if (previous % stream_interval == 0 || is_complete) request.has_output.set();
      position = is_complete || is_aborted(*position) ? release(position) : position + 1;
    }
  }

 private:
  using sequence_list = std::deque<std::shared_ptr<sequence>>;

  // The times are about a tenth of those of a model with 8 billion parameters. To save CPU time, a step
  // decodes several tokens, and only some steps wake the handler.
  static constexpr auto prefill_time_per_token = 12us;
  static constexpr auto decode_time = 8ms;
  static constexpr auto decode_time_per_request = 300us;
  static constexpr std::size_t tokens_per_step = 8;
  static constexpr std::size_t stream_interval = 8 * tokens_per_step;

  static bool is_aborted(const std::shared_ptr<sequence>& request) { return request.use_count() == 1; }

  bool batch_uses(const std::string& prefix) const {
    return std::ranges::any_of(batch_, [&](const auto& request) { return request->prefix == prefix; });
  }

  /// Returns the memory that a request needs in addition to the batch. The longest possible completion is
  /// reserved, so that no request is ever preempted.
  std::size_t tokens_needed(const sequence& request) const {
    const auto prefix_tokens = batch_uses(request.prefix) ? 0 : count_tokens(request.prefix);
    return prefix_tokens + request.question_tokens + request.max_tokens;
  }

  bool try_allocate(sequence& request) {
    const auto needed = tokens_needed(request);
    if (used_tokens_ + needed > memory_tokens) return false;
    used_tokens_ += needed;
    request.is_cache_hit = batch_uses(request.prefix) || idle_prefixes_.remove(request.prefix) > 0;
    evict_prefixes();
    return true;
  }

  /// Removes a request from the batch and frees its memory. Returns the position of the next request.
  sequence_list::iterator release(const sequence_list::iterator& position) {
    const auto request = std::move(*position);
    const auto next = batch_.erase(position);
    used_tokens_ -= tokens_needed(*request);
    if (!batch_uses(request->prefix)) idle_prefixes_.push_front(request->prefix);
    return next;
  }

  /// Keeps the most recently used prefixes that fit into the free memory.
  void evict_prefixes() {
    auto tokens = used_tokens_;
    idle_prefixes_.remove_if(
        [&](const auto& prefix) { return (tokens += count_tokens(prefix)) > memory_tokens; });
  }

  sequence_list waiting_, batch_;
  std::size_t used_tokens_ = 0;           // by the batch
  std::list<std::string> idle_prefixes_;  // cached but not in use; the most recently used comes first
};

}  // namespace inference
