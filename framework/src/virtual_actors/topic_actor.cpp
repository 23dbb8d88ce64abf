#include "virtual_actors/topic_actor.hpp"

#include <algorithm>

#include <troupe/topics.troupe.hpp>

#include "runtime/clock.hpp"
#include "virtual_actors/topic_log.hpp"

namespace troupe::virtual_actors {

namespace {

class topic_actor final : public topics::TopicService {
 public:
  using State = topics::TopicState;

  topic_actor(const actor_key&, state<State> saved, const topic_options& options)
      : state_(saved), options_(options) {}

  task<> publish(context& ctx, PublishParams::Reader params, PublishResults::Builder results) override {
    auto next = state_.edit();
    const auto appended = topic_log::append(*state_, next, params, runtime::wall_micros(), options_);
    if (!appended) co_return ctx.fail(appended.error().code, appended.error().message);
    schedule_cleanup(next);
    set_expiry(options_.idle_expiry);
    results.setPosition(next.getLastPosition());
  }

  task<> on_reminder(context&, const reminder&) override {
    auto next = state_.edit();
    topic_log::drop_expired(*state_, next, runtime::wall_micros(), options_);
    schedule_cleanup(next);
    co_return;
  }

  task<> subscribe(context&, SubscribeParams::Reader params, SubscribeResults::Builder,
                   sink<topics::Message> messages) const override {
    auto cursor = params.getAfter();
    if (const auto log = state_.snapshot(); cursor == 0)
      cursor = topic_log::start_cursor(*log, params.getFromOldest(), runtime::wall_micros());
    else
      message_after(*log, cursor);  // rejects an invalid position before the stream opens
    if (params.getAfter() == 0) {
      const auto build_marker = [cursor](topics::Message::Builder marker) {
        marker.setPosition(cursor);
        marker.setIsStart(true);
      };
      co_await messages.send(build_marker);
    }
    for (;;) {
      // Wait for a slow subscriber before taking the snapshot, so that it keeps no old state in memory.
      co_await messages.open();
      const auto log = state_.snapshot();
      const auto message = message_after(*log, cursor);
      if (message) {
        cursor = message->getPosition();
        co_await messages.send(*message);
      } else {
        co_await state_.changed(log);
      }
    }
  }

 private:
  /// Throws `application_error` if the subscriber may have missed a message.
  std::optional<topics::Message::Reader> message_after(State::Reader log, std::uint64_t cursor) const {
    const auto message = topic_log::next_message(log, cursor, runtime::wall_micros(), options_);
    if (!message) throw application_error(message.error().code, message.error().message);
    return *message;
  }

  /// Sets a reminder that drops expired messages. It fires a little late, so that one write drops many.
  void schedule_cleanup(State::Reader log) {
    constexpr std::string_view name = "cleanup";
    if (log.getMessages().size() == 0) return;
    const auto now = runtime::wall_micros();
    const auto due = std::max(now, log.getMessages()[0].getPublishedMicros() + to_micros(options_.max_age));
    const std::chrono::microseconds delay(static_cast<std::int64_t>(due - now));
    set_reminder(name, {.delay = delay + options_.max_age / 10});
  }

  state<State> state_;
  topic_options options_;
};

}  // namespace

const interface_descriptor& topic_interface() { return topic_actor::descriptor(); }

result<actor_class> make_topic_class(const topic_options& options) {
  if (const auto valid = topic_log::validate(options); !valid) return valid.error();
  return actor_class::of<topic_actor>(options);
}

}  // namespace troupe::virtual_actors
