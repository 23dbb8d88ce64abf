#include "api/lasting_waits.hpp"

#include <algorithm>
#include <utility>

#include "api/cancellation_scope.hpp"
#include "api/handler_host.hpp"
#include "runtime/clock.hpp"
#include "runtime/run_queue.hpp"

namespace troupe {

namespace {

constexpr duration overdue_grace = 1min;

class last_resort final : public cancellation_observer {
 public:
  last_resort(const context& ctx, const char* awaited, std::function<time_point()> last_progress,
              std::function<void()> give_up)
      : ctx_(ctx),
        awaited_(awaited),
        last_progress_(std::move(last_progress)),
        give_up_(std::move(give_up)) {}

  ~last_resort() override {
    const auto now = runtime::now();
    if (last_progress_ || now <= overdue_.since) return;
    overdue_.slept += now - uncounted_since();
    overdue_.counted_until = now;
  }

 private:
  using access = detail::context_access;

  /// Concurrent sleeps count once.
  time_point uncounted_since() const { return std::max({began_at_, overdue_.since, overdue_.counted_until}); }
  void on_cancelled() override {
    const auto deadline = access::deadline(ctx_);
    if (overdue_.since == never)
      overdue_.since = std::max(runtime::now(), deadline != never ? deadline : time_point());
    on_alarm();
  }
  void on_alarm() override {
    const auto due = last_progress_ ? std::max(overdue_.since, last_progress_()) + overdue_grace
                                    : uncounted_since() + overdue_grace - overdue_.slept;
    if (runtime::now() < due) return set_alarm(due);
    // Only a holder can be part of a cycle. The others get their turn, however slow the holder is.
    if (last_progress_ && overdue_.permits.expired()) return set_alarm(runtime::now() + overdue_grace);
    const auto label = access::host(ctx_).label_of(access::request(ctx_));
    access::log(ctx_).error(
        "{}.{} is stopped halfway, because it still waits for {}, {} after its caller has left; look for a "
        "deadlock, check ctx.cancelled() in a loop, or declare the method readOnly",
        label.service, label.method, awaited_, format_duration(overdue_grace));
    give_up_();
  }

  const context& ctx_;
  const char* const awaited_;
  const std::function<time_point()> last_progress_;
  const std::function<void()> give_up_;
  const time_point began_at_ = runtime::now();
  cancellation_scope::overdue_state& overdue_ = access::cancellation(ctx_).overdue;
};

}  // namespace

bool may_write(const context* ctx) {
  using access = detail::context_access;
  if (ctx == nullptr || !access::has_request(*ctx)) return false;
  const auto* const method = access::host(*ctx).find_method(access::request(*ctx));
  return method != nullptr && method->traits.idempotency != rpc::idempotency::read_only;
}

std::shared_ptr<const void> mark_as_holder(const context* ctx) {
  if (!may_write(ctx)) return nullptr;
  auto& permits = detail::context_access::cancellation(*ctx).overdue.permits;
  auto mark = permits.lock();
  if (!mark) permits = mark = std::make_shared<bool>();
  return mark;
}

std::shared_ptr<void> give_up_if_overdue(const context& ctx, const char* awaited,
                                         std::function<time_point()> last_progress,
                                         std::function<void()> give_up) {
  auto observer = std::make_shared<last_resort>(ctx, awaited, std::move(last_progress), std::move(give_up));
  observe_cancellation(ctx, observer);
  return observer;
}

}  // namespace troupe
