// The service of a simulated worker. It sleeps instead of computing, and its completions are filler text.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "engine.hpp"
#include "inference.troupe.hpp"

namespace inference {

class model_service final : public ModelService {
 public:
  troupe::task<> on_start(troupe::context& ctx) override {
    co_return ctx.spawn(run_engine(ctx.load_metric("kv_memory")));
  }

  troupe::task<> generate(troupe::context&, std::string prefix, std::string question,
                          std::uint32_t max_tokens, troupe::sink<std::string, bool> text) override {
    if (max_tokens == 0 || count_tokens(prefix) + count_tokens(question) + max_tokens > engine::memory_tokens)
      throw troupe::application_error(troupe::code::invalid_argument,
                                      "maxTokens must be positive, and at most " +
                                          std::to_string(engine::memory_tokens) +
                                          " minus the prompt's tokens");
    // As with a real model, the stated cost is only an upper bound: the completion may be up to half shorter.
    const auto unused_tokens = troupe::affinity_of(question) % (max_tokens / 2 + 1);
    const auto request = std::make_shared<sequence>(sequence{.prefix = std::move(prefix),
                                                             .question_tokens = count_tokens(question),
                                                             .max_tokens = max_tokens,
                                                             .output_tokens = max_tokens - unused_tokens});
    engine_.add(request);
    has_work_.set();

    for (std::size_t sent = 0; sent < request->output_tokens;) {
      co_await request->has_output.wait();  // ends this handler if the caller has gone away
      if (sent == 0) co_await text.open(request->is_cache_hit);
      request->has_output.reset();
      std::string chunk;
      for (; sent < request->generated_tokens; ++sent) chunk += "bla ";
      co_await text.send(chunk);
    }
  }

 private:
  troupe::task<> run_engine(troupe::metrics::load_metric kv_memory) {
    for (;;) {
      // Steps end at absolute times, so that late timers do not add up to a slower engine.
      for (auto step_end = troupe::steady_now(); !engine_.is_idle(); engine_.end_step()) {
        step_end += engine_.begin_step();
        kv_memory.set(engine_.memory_usage());
        co_await troupe::sleep(step_end - troupe::steady_now());
      }
      kv_memory.set(0);  // repeated while the engine is idle, because a load metric expires
      has_work_.reset();
      (void)co_await troupe::with_timeout(1s, has_work_.wait()).result();
    }
  }

  engine engine_;
  troupe::async_event has_work_;
};

/// The services to compare. They differ only in their traffic policy; see policy.toml.
inline constexpr std::array service_names{"baseline.RoundRobin", "baseline.LeastRequest", "inference.Model"};

/// Hosts each of the services with an engine of its own. The worker program and the test both use this.
inline void host_worker(troupe::node& node) {
  for (const auto* name : service_names)
    node.host<model_service>({.runs_on = troupe::placement::event_loop, .name = name});
}

}  // namespace inference
