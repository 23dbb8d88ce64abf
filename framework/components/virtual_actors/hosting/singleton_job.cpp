// A singleton job, built from a virtual actor with a fixed key and a reminder. Shard ownership elects the
// node, and the reminder keeps the schedule in the store. See framework/docs/guides/singleton-job.md.
#include <algorithm>
#include <memory>
#include <stdexcept>
#include <utility>

#include <troupe/job.troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "api/time_limit.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

struct job_definition {
  std::string name;
  schedule timing;
  job_function work;
};

class job_actor final : public job::JobService {
 public:
  explicit job_actor(std::shared_ptr<const job_definition> definition) : job_(std::move(definition)) {
    // Without this check, a `status` call with another key would start a second copy of the job.
    if (key() != job_->name)
      throw framework_error(code::not_found, "the only key of this job is '" + job_->name + "'");
  }

  task<> on_activate(context&) override {
    const auto period = to_micros(job_->timing.period);
    if (state_->period_micros == period) co_return;
    cancel_reminder(reminder_name);  // `on_activate` cannot replace an existing reminder
    set_reminder(reminder_name, job_->timing);
    state_.edit()->period_micros = period;
  }

  task<> on_reminder(context& ctx, const reminder&) override {
    // This commit fails if another owner has saved in the meantime, so no two runs get the same token.
    ++state_.edit()->fencing_token;
    co_await state_.commit();
    try {
      co_await job_->work(ctx, state_->fencing_token);
    } catch (const restart_service& restart) {
      // A job has no object to rebuild, and a new activation would repeat the run without a backoff.
      throw std::runtime_error(restart.what());
    }
    state_.edit()->last_success_micros = runtime::wall_micros();
  }

  task<State> status(context&) override { co_return state_.copy(); }

 private:
  static constexpr std::string_view reminder_name = "run";

  std::shared_ptr<const job_definition> job_;
};

}  // namespace

void host_singleton_job(node& host, const std::string& name, const std::shared_ptr<storage::store>& store,
                        duration period, job_function work, const job_options& options) {
  if (period < 1ms)
    throw start_error(
        {code::invalid_argument,
         "the period of job '" + name + "' must be at least 1ms, but is " + format_duration(period)});
  const schedule timing{.delay = std::max<duration>(options.first_delay.value_or(period), 0s),
                        .period = period};
  service_config config{.name = "troupe.job." + name};
  config.actors.turn_timeout = std::min<duration>(options.timeout.value_or(default_run_timeout(period)), 24h);
  // A job that keeps failing must recover without an operator, so it never becomes a dead letter.
  config.actors.max_attempts = 0;
  config.actors.max_backoff = 1min;
  config.actors.has_separate_data = true;  // all jobs have one interface
  auto actors = actor_class::of<job_actor>(
      std::make_shared<const job_definition>(job_definition{name, timing, std::move(work)}));
  actors.resident_key = actor_key{name};
  detail::host_actors(host, job_actor::descriptor(), config, store, std::move(actors));
}

void host_singleton_job(node& host, const std::string& name, const std::shared_ptr<storage::store>& store,
                        duration period, task_function work, const job_options& options) {
  const auto without_token = [work = std::move(work)](context& ctx, std::uint64_t) { return work(ctx); };
  host_singleton_job(host, name, store, period, without_token, options);
}

}  // namespace troupe
