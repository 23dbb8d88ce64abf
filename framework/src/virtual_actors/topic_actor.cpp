#include "virtual_actors/topic_actor.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <list>
#include <memory>
#include <utility>

#include <troupe/topics.troupe.hpp>

#include "runtime/clock.hpp"
#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

namespace {

struct subscriber_position {
  std::string name;
  std::uint64_t cursor = 0;
};
using subscriber_list = std::list<subscriber_position>;

/// Keeps a subscriber in its topic's list for as long as the stream's handler exists.
class subscription {
 public:
  subscription(std::shared_ptr<subscriber_list> list, subscriber_position subscriber)
      : list_(std::move(list)), entry_(list_->insert(list_->end(), std::move(subscriber))) {}
  subscription(const subscription&) = delete;
  subscription& operator=(const subscription&) = delete;
  ~subscription() { list_->erase(entry_); }

  std::uint64_t& cursor() { return entry_->cursor; }

 private:
  std::shared_ptr<subscriber_list> list_;
  subscriber_list::iterator entry_;
};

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

  task<> subscribe(context& ctx, SubscribeParams::Reader params, SubscribeResults::Builder,
                   sink<topics::Message> messages) const override {
    subscription subscribed(subscribers_, {ctx.caller(), params.getAfter()});
    auto& cursor = subscribed.cursor();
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

  topic_report make_report(const std::string& name) const {
    const auto log = state_.snapshot();
    const auto now = runtime::wall_micros();
    std::vector<subscriber_position> slowest(std::min(subscribers_->size(), topic_report::max_subscribers));
    std::ranges::partial_sort_copy(*subscribers_, slowest, {}, &subscriber_position::cursor,
                                   &subscriber_position::cursor);
    topic_report report{name, log->getMessages().size(), subscribers_->size(), {}};
    for (const auto& subscriber : slowest)
      report.subscribers.push_back({subscriber.name, topic_log::lag_of(*log, subscriber.cursor, now)});
    return report;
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
  const std::shared_ptr<subscriber_list> subscribers_ = std::make_shared<subscriber_list>();
};

}  // namespace

const interface_descriptor& topic_interface() { return topic_actor::descriptor(); }

result<actor_class> make_topic_class(const topic_options& options) {
  if (const auto valid = topic_log::validate(options); !valid) return valid.error();
  return actor_class::of<topic_actor>(options);
}

void topic_ranking::merge(topic_ranking other, std::size_t limit) {
  total += other.total;
  std::ranges::move(other.topics, std::back_inserter(topics));
  std::ranges::stable_sort(topics, std::greater(), [](const topic_report& topic) {
    return std::pair(topic.subscribers.empty() ? 0 : topic.subscribers.front().lag.messages,
                     topic.subscriber_count);
  });
  if (topics.size() > limit) topics.resize(limit);
}

task<topic_ranking> rank_topics(const activation_manager& manager, std::size_t limit) {
  topic_ranking ranking;
  for (sharding::shard shard = 0; shard < manager.runtime().shards; ++shard) {
    if (!manager.table().has_any(shard)) continue;
    topic_ranking in_shard;
    for (const auto& actor : manager.table().list_shard(shard))
      if (const auto* const topic = dynamic_cast<const topic_actor*>(actor->object());
          topic != nullptr && actor->is_active())
        in_shard.topics.push_back(topic->make_report(actor->key().text));
    in_shard.total = in_shard.topics.size();
    ranking.merge(std::move(in_shard), limit);
    co_await await_callback<bool>([](auto resume) { resume(true); });
  }
  co_return ranking;
}

}  // namespace troupe::virtual_actors
