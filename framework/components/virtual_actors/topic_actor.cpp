#include "virtual_actors/topic_actor.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <list>
#include <memory>
#include <set>
#include <utility>

#include <troupe/topics.troupe.hpp>

#include "virtual_actors/activation_manager.hpp"

namespace troupe::virtual_actors {

namespace {

struct subscriber_position {
  std::string name;
  std::uint64_t next = 0;       // the position in the `state_log` of the next message to send
  std::uint64_t published = 0;  // when that message was published, if it has been read
};
using subscriber_list = std::list<subscriber_position>;

/// Keeps a subscriber in its topic's list for as long as the stream's handler exists.
class listed_subscriber {
 public:
  listed_subscriber(std::shared_ptr<subscriber_list> list, subscriber_position subscriber)
      : list_(std::move(list)), entry_(list_->insert(list_->end(), std::move(subscriber))) {}
  listed_subscriber(const listed_subscriber&) = delete;
  listed_subscriber& operator=(const listed_subscriber&) = delete;
  ~listed_subscriber() { list_->erase(entry_); }

  subscriber_position* operator->() { return &*entry_; }

 private:
  std::shared_ptr<subscriber_list> list_;
  subscriber_list::iterator entry_;
};

class topic_actor final : public topics::TopicService {
 public:
  topic_actor(const topic_options& options, std::shared_ptr<const std::set<std::uint64_t>> type_ids)
      : options_(options), type_ids_(std::move(type_ids)) {
    messages_.set_retention({options.max_messages, options.max_bytes, options.max_age});
  }

  task<std::uint64_t> publish(context&, std::string text, byte_vector data, std::uint64_t type_id) override {
    if (type_id != 0 && !type_ids_->contains(type_id))
      throw application_error(code::failed_precondition,
                              "the host of the topics does not know the type " + to_hex(type_id) +
                                  "; list it there, as in host_topics<Alert>(node, store)");
    topics::Message message{.text = std::move(text), .data = std::move(data), .type_id = type_id};
    if (const auto valid = topic_log::check_message(state_, message, options_); !valid)
      throw application_error(valid.error().code, valid.error().message);
    messages_.append(topic_log::append(state_.edit(), std::move(message), runtime_.store_time()));
    set_expiry(options_.idle_expiry);
    co_return state_->last_position;
  }

  task<> subscribe(context& ctx, std::uint64_t after, bool from_oldest,
                   sink<topics::Message> messages) const override {
    auto cursor = after;
    if (cursor == 0) cursor = co_await start_cursor(from_oldest);
    const auto next = co_await find_next(cursor);  // rejects an invalid position before the stream opens
    listed_subscriber subscribed(subscribers_, {ctx.caller(), next});
    if (after == 0) {
      const topics::Message marker{.position = cursor, .is_start = true};
      co_await messages.send(marker);
    }
    co_await messages.open();
    // A slow subscriber keeps its page in memory, so the size of the last message sets the size of the next
    // page.
    constexpr std::uint64_t page_bytes = 64 << 10;
    for (std::uint64_t limit = 1;;) {
      co_await messages_.wait_for(subscribed->next);
      const auto page = co_await messages_.read(subscribed->next, static_cast<std::uint32_t>(limit));
      if (page.empty() || page.front().value.previous_position != position_of(cursor))
        throw_gap(cursor, true);
      for (const auto& retained : page) {
        const auto& message = retained.value.message;
        subscribed->published = message.published_micros;
        co_await messages.send(message);
        cursor = message.position;
        ++subscribed->next;
        limit = 1 + page_bytes / (message.text.size() + message.data.size() + 1024);
      }
    }
  }

  topic_report make_report(const std::string& name) const {
    const auto now = runtime_.store_time();
    const auto count_from = [this](std::uint64_t next) {
      return static_cast<std::uint32_t>(messages_.end() - std::max(next, messages_.first()));
    };
    std::vector<subscriber_position> slowest(std::min(subscribers_->size(), topic_report::max_subscribers));
    std::ranges::partial_sort_copy(*subscribers_, slowest, {}, &subscriber_position::next,
                                   &subscriber_position::next);
    topic_report report{name, count_from(0), subscribers_->size(), {}};
    for (const auto& subscriber : slowest) {
      const auto behind = count_from(subscriber.next);
      const auto age =
          behind > 0 && subscriber.published != 0 ? now - std::min(subscriber.published, now) : 0;
      report.subscribers.push_back({subscriber.name, {behind, age}});
    }
    return report;
  }

 private:
  [[noreturn]] void throw_gap(std::uint64_t cursor, bool is_dropped) const {
    const auto topic = state_.snapshot();
    const auto gap = topic_log::gap_error(*topic, position_of(cursor), is_dropped);
    throw application_error(gap.code, gap.message);
  }

  /// Like `topic_log::position_of`, but throws `application_error`.
  std::uint64_t position_of(std::uint64_t cursor) const {
    const auto topic = state_.snapshot();
    const auto position = topic_log::position_of(*topic, cursor, runtime_.store_time(), options_);
    if (!position) throw application_error(position.error().code, position.error().message);
    return *position;
  }

  task<std::uint64_t> start_cursor(bool from_oldest) const {
    const auto topic = state_.snapshot();
    const auto oldest = co_await messages_.read(messages_.first(), from_oldest ? 1 : 0);
    co_return oldest.empty() ? topic_log::newest_cursor(*topic, runtime_.store_time())
                             : oldest.front().value.previous_position;
  }

  /// Returns where in `messages_` the message after `cursor` is or will be. Uses binary search. Throws
  /// `application_error` unless it is certain that the subscriber has missed no message.
  task<std::uint64_t> find_next(std::uint64_t cursor) const {
    const auto topic = state_.snapshot();
    const auto position = position_of(cursor);
    if (position == topic->last_position) co_return messages_.end();
    auto low = messages_.first();
    for (auto high = messages_.end(); low < high;) {
      const auto middle = low + (high - low) / 2;
      const auto found = co_await messages_.read(middle, 1);
      if (found.empty()) break;
      const auto previous = found.front().value.previous_position;
      if (previous == position) co_return found.front().position;
      if (previous < position)
        low = middle + 1;
      else
        high = middle;
    }
    throw_gap(cursor, low <= messages_.first());
  }

  const runtime_context& runtime_ =
      static_cast<activation&>(activation_context::current()).storage().runtime();
  topic_options options_;
  std::shared_ptr<const std::set<std::uint64_t>> type_ids_;
  const std::shared_ptr<subscriber_list> subscribers_ = std::make_shared<subscriber_list>();
};

}  // namespace

const interface_descriptor& topic_interface() { return topic_actor::descriptor(); }

result<actor_class> make_topic_class(const topic_options& options,
                                     std::vector<capnp::StructSchema> message_types) {
  if (const auto valid = topic_log::validate(options); !valid) return valid.error();
  const auto type_ids = std::make_shared<std::set<std::uint64_t>>();
  for (const auto type : message_types) type_ids->insert(type.getProto().getId());
  auto actors = actor_class::of<topic_actor>(options, type_ids);
  actors.message_types = std::move(message_types);
  return actors;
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
