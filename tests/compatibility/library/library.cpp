// A node of the library. With a store it hosts the actors, the topics and a singleton job, and otherwise the
// desk that calls them.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "library.troupe.hpp"
#include "purse.troupe.hpp"

namespace library {

using namespace std::chrono_literals;
using troupe::context;
using troupe::task;

class shelf final : public ShelfService {
 public:
  task<> put(context& ctx, std::string title) override {
    if (state_->is_closed) throw troupe::application_error(troupe::code::failed_precondition, "it is closed");
    const Book book{.title = title};
    books_.put(title, book);
    history_.append(book);
    send_message(troupe::topic<Book>(ctx, std::to_string(key())).publish(book));
    co_return;
  }
  task<> clear(context&) override { co_return books_.clear(); }
  task<> setClosed(context&, bool is_closed) override {
    co_return void(state_.edit()->is_closed = is_closed);
  }
  task<> send(context& ctx, std::uint64_t to, std::string title, std::uint32_t seconds) override {
    send_message(ctx.actor<Shelf>(to).put(title), std::chrono::seconds(seconds));
    co_return;
  }
  task<> remind(context&, std::string title, std::uint32_t seconds) override {
    set_reminder("put", {.delay = std::chrono::seconds(seconds)}, title);
    co_return;
  }
  task<> on_reminder(context& ctx, const troupe::reminder& due) override { return put(ctx, due.payload); }
  task<ReadResults> read(context&) override {
    ReadResults results;
    auto books = books_.scan();
    while (const auto item = co_await books.next()) results.books.push_back(item->value.title);
    auto history = history_.scan();
    while (const auto item = co_await history.next()) results.history.push_back(item->value.title);
    co_return results;
  }
};

class purse final : public PurseService {
 public:
  task<std::int64_t> addEuro(context&) override { co_return state_.edit()->cents += 100; }
  task<> on_migrate(context&, std::uint32_t) override {
    co_return void(state_.edit()->cents = state_->euros * 100);
  }
  void update_old_fields(State& state) const override { state.euros = state.cents / 100; }
};

class desk final : public DeskService {
 public:
  task<> put(context& ctx, std::uint64_t shelf, std::string title) override {
    co_await ctx.client<Shelf>().put(ctx, shelf, title);
  }
  task<> follow(context& ctx, std::uint64_t shelf, std::string last, troupe::sink<Book> books) override {
    const troupe::topic<Book> topic(ctx, std::to_string(shelf));
    auto subscription = co_await topic.subscribe(ctx, {.from_oldest = true});
    while (const auto message = co_await subscription.next()) {
      co_await books.send(message->value);
      if (message->value.title == last) break;
    }
  }
};

void host_actors(troupe::node& node, const std::shared_ptr<troupe::storage::store>& store) {
  troupe::host_virtual<shelf>(node, store);
  troupe::host_virtual<purse>(node, store);
  constexpr auto longest_retention = 10 * 365 * 24h;
  troupe::host_topics<Book>(node, store, {.max_age = longest_retention, .idle_expiry = longest_retention});
  const auto note_token = [shelves = node.client<Shelf>()](context& ctx, std::uint64_t token) -> task<> {
    co_await shelves.put(ctx, 100, std::to_string(token));
  };
  troupe::host_singleton_job(node, "inventory", store, 2s, note_token, {.first_delay = 0s});
}

}  // namespace library

int main(int argc, char** argv) {
  std::string store;
  troupe::program_options options("Host the library's actors, or its desk.");
  options.add("store", store, "The location of the actor store. If it is empty, the node hosts the desk.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    if (store.empty())
      node.host<library::desk>();
    else
      library::host_actors(node, troupe::open_store(store));
  });
}
