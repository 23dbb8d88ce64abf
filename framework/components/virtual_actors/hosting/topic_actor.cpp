#include "virtual_actors/hosting/topic_actor.hpp"

#include <algorithm>
#include <list>
#include <memory>

#include <troupe/topic.hpp>

#include "runtime/run_queue.hpp"
#include "virtual_actors/activation/activation.hpp"

namespace troupe::virtual_actors {

namespace {

struct subscriber_position {
  std::string name;
  std::uint64_t next = 0;       // the position in the `state_log` of the next message to send
  std::uint64_t published = 0;  // when that message was published, if it has been read
};

class topic_actor final : public topics::TopicService {
 public:
  explicit topic_actor(const topic_options& options) : options_(options) {
    messages_.set_retention({options.max_messages, options.max_bytes, options.max_age});
  }

  task<std::uint64_t> publish(context&, std::string text, byte_vector data, std::uint64_t type_id) override {
    check_message(type_id, text.size() + data.size());
    create_if_absent();
    const auto now = runtime_.store_time(), previous = state_->last_position;
    const auto position = state_.edit()->last_position = std::max(previous, now) + 1;
    state_.edit()->type_id = type_id;
    topics::Message message{.position = position,
                            .text = std::move(text),
                            .data = std::move(data),
                            .published_micros = now,
                            .type_id = type_id};
    messages_.append({.message = std::move(message), .previous_position = previous});
    set_expiry(options_.idle_expiry);
    co_return position;
  }

  task<> subscribe(context& ctx, std::uint64_t after, bool from_oldest,
                   sink<topics::Message> messages) const override {
    auto position = after;
    if (position == 0) position = co_await find_start(from_oldest);
    const auto next = co_await find_next(position);  // rejects an invalid position before the stream opens
    const auto subscribed = subscribers_.insert(subscribers_.end(), {ctx.caller(), next});
    KJ_DEFER(subscribers_.erase(subscribed));
    if (after == 0) {
      ctx.add_header(detail::start_position_header, std::to_string(position));
      const topics::Message marker{.position = position, .is_start = true};
      co_await messages.send(marker);
    }
    co_await messages.open();
    // A slow subscriber keeps its page in memory, so the size of the last message sets the size of the next
    // page.
    constexpr std::uint64_t page_bytes = 64 << 10;
    for (std::uint64_t limit = 1;;) {
      co_await messages_.wait_for(subscribed->next);
      auto page = shared_page_.lock();
      if (!page || page->front().position != subscribed->next)
        page = co_await read_page(subscribed->next, limit);
      if (page->empty() || page->front().value.previous_position != position) throw_gap(position, true);
      for (const auto& retained : *page) {
        const auto& message = retained.value.message;
        subscribed->published = message.published_micros;
        co_await messages.send(message);
        position = message.position;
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
    std::vector<subscriber_position> slowest(std::min(subscribers_.size(), topic_report::max_subscribers));
    std::ranges::partial_sort_copy(subscribers_, slowest, {}, &subscriber_position::next,
                                   &subscriber_position::next);
    topic_report report{name, count_from(0), subscribers_.size(), {}};
    for (const auto& subscriber : slowest) {
      const auto behind = count_from(subscriber.next);
      const auto age =
          behind > 0 && subscriber.published != 0 ? now - std::min(subscriber.published, now) : 0;
      report.subscribers.push_back({subscriber.name, behind, age});
    }
    return report;
  }

 private:
  using message_page = std::vector<state_log<topics::RetainedMessage>::item>;

  /// A new message wakes all subscribers that are up to date. The first one reads it for the others.
  task<std::shared_ptr<const message_page>> read_page(std::uint64_t first, std::uint64_t limit) const {
    auto items = co_await messages_.read(first, static_cast<std::uint32_t>(limit));
    const auto page = std::make_shared<const message_page>(std::move(items));
    if (page->empty() || subscribers_.size() == 1) co_return page;
    shared_page_ = page;
    runtime::run_queue::current()->post([page] {});  // keeps it until the subscribers that are awake have run
    co_return page;
  }

  void create_if_absent() {
    if (state_.exists()) return;
    state_.edit()->created_micros = runtime_.store_time();
    state_.edit()->last_position = state_->created_micros;
    set_expiry(options_.idle_expiry);
  }

  void check_message(std::uint64_t type_id, std::uint64_t bytes) {
    const auto has_id = [type_id](capnp::StructSchema type) { return type.getProto().getId() == type_id; };
    // As for a missing method, this code lets a durable message wait until the host is upgraded.
    if (type_id != 0 && std::ranges::none_of(runtime_.actors.message_types, has_id))
      throw application_error(code::unimplemented,
                              "the host of the topics does not know the type " + to_hex(type_id) +
                                  "; list it there, as in host_topics<Alert>(node, store)");
    if (state_->last_position != state_->created_micros && state_->type_id != type_id)
      throw application_error(code::failed_precondition,
                              "the topic's messages have the type id " + to_hex(state_->type_id) +
                                  ", but this one has " + to_hex(type_id) + "; use one topic for each type");
    if (const auto limit = std::min<std::uint64_t>(options_.max_bytes, 8 << 20); bytes > limit)
      throw application_error(code::invalid_argument,
                              "the message has " + std::to_string(bytes) + " bytes, but the limit is " +
                                  std::to_string(limit) + " (topic_options::max_bytes, and at most 8 MiB)");
  }

  /// Fails a subscriber whose next message does not exist. If `is_dropped`, no older one is retained either.
  [[noreturn]] void throw_gap(std::uint64_t position, bool is_dropped) const {
    const auto current = state_.snapshot();
    const auto cause = is_dropped && position >= current->created_micros && position < current->last_position
                           ? "the subscriber has missed messages that are no longer retained"
                           : "the topic has no position " + std::to_string(position) +
                                 "; it may have been deleted, or its store may have lost data";
    throw application_error(
        code::out_of_range,
        cause +
            "; subscribe again without a position, and reload any state that you derive from the messages");
  }

  /// Returns the position of a new subscriber, and creates the topic if necessary. Every position then
  /// belongs to one stored topic, and is rejected after its deletion.
  task<std::uint64_t> find_start(bool from_oldest) const {
    if (const auto initial = state_.snapshot(); !initial.exists()) {
      activation_.spawn(creation_);  // only a turn can change the state
      runtime_.on_alarm_changed(activation_);
      co_await state_.changed(initial);
    }
    const auto current = state_.snapshot();
    const auto oldest = co_await messages_.read(messages_.first(), from_oldest ? 1 : 0);
    co_return oldest.empty() ? current->last_position : oldest.front().value.previous_position;
  }

  /// Returns where in `messages_` the message after `position` is or will be. Uses binary search. Throws
  /// `application_error` unless it is certain that the subscriber has missed no message.
  task<std::uint64_t> find_next(std::uint64_t position) const {
    const auto current = state_.snapshot();
    if (position == current->last_position) co_return messages_.end();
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
    throw_gap(position, low <= messages_.first());
  }

  activation& activation_ = static_cast<activation&>(troupe_activation);
  const runtime_context& runtime_ = activation_.storage().runtime();
  const task_function creation_ = [this](context&) -> task<> { co_return create_if_absent(); };
  topic_options options_;
  mutable std::list<subscriber_position> subscribers_;
  mutable std::weak_ptr<const message_page> shared_page_;  // never empty
};

}  // namespace

const interface_descriptor& topic_interface() { return topic_actor::descriptor(); }

result<actor_class> make_topic_class(const topic_options& options,
                                     std::vector<capnp::StructSchema> message_types) {
  const auto invalid = [](const std::string& rule, const std::string& value) {
    return error{code::invalid_argument, "topic_options::" + rule + ", but is " + value};
  };
  if (options.max_messages < 1) return invalid("max_messages must be at least 1", "0");
  if (options.max_bytes < 1) return invalid("max_bytes must be at least 1", "0");
  if (options.max_age < 1s) return invalid("max_age must be at least 1s", format_duration(options.max_age));
  if (options.idle_expiry < 1h || options.idle_expiry < options.max_age || options.idle_expiry > 3653 * 24h)
    return invalid("idle_expiry must be from 1h to 10 years, and at least max_age",
                   format_duration(options.idle_expiry));
  auto actors = actor_class::of<topic_actor>(options);
  actors.message_types = std::move(message_types);
  return actors;
}

std::optional<topic_report> report_topic(const activation& actor) {
  const auto* const object = dynamic_cast<const topic_actor*>(actor.object());
  if (object == nullptr || !actor.is_active()) return std::nullopt;
  return object->make_report(actor.key().text);
}

}  // namespace troupe::virtual_actors
