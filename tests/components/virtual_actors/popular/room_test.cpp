// The code and the claims of framework/docs/guides/collections.md.
#include <string>
#include <vector>

#include "puppet.hpp"

namespace popular {

class room final : public RoomService {
 public:
  using State = RoomState;

  room(const troupe::actor_key&, troupe::state<State> state)
      : state_(state),
        members_(state, "members"),
        posts_(state, "posts", {.max_items = 100'000, .max_age = 24h}) {}

  troupe::task<> join(troupe::context&, std::string, std::string user) override {
    if (co_await members_.get(user)) co_return;
    members_.put(user, {.post_count = 0});
    ++state_.edit().member_count;
  }

  troupe::task<std::vector<std::string>> members(troupe::context&, std::string, std::string after) override {
    decltype(members_)::range range{.limit = 50};
    if (!after.empty()) range.after = after;
    const auto page = co_await members_.list(range);
    std::vector<std::string> users;
    for (const auto& member : page) users.push_back(member.key);
    co_return users;
  }

  troupe::task<std::uint64_t> post(troupe::context&, std::string, std::string user,
                                   std::string text) override {
    auto author = co_await members_.get(user);
    if (!author) throw troupe::application_error(troupe::code::permission_denied, user + " is not a member");
    ++author->post_count;
    members_.put(user, *author);
    co_return posts_.append({.position = posts_.end(), .user = user, .text = text});
  }

  troupe::task<> follow(troupe::context&, std::string, std::uint64_t after,
                        troupe::sink<Post> posts) const override {
    co_await posts.open();
    for (auto next = after + 1;;) {
      co_await posts_.wait_for(next);
      next = std::max(next, posts_.first());  // skips the posts that retention has dropped
      const auto page = co_await posts_.read(next);
      for (const auto& post : page) co_await posts.send(post.value);
      if (!page.empty()) next = page.back().position + 1;
    }
  }

 private:
  troupe::state<State> state_;
  troupe::state_map<std::string, Member> members_;
  troupe::state_log<Post> posts_;
};

TEST_CASE("collections: a room lists its members in pages, and its posts can be followed across a crash") {
  simulate(2, [](simulation& sim) {
    const auto rooms = sim.host<room>(3);
    for (int i = 0; i < 140; ++i)
      sim.check(rooms.join("lobby", std::to_string(100 + i % 70)).wait(), "a user joins");
    const auto first = rooms.members("lobby", "").wait().value();
    const auto second = rooms.members("lobby", first.at(49)).wait().value();
    sim.check(second.size() == 20 && second[0] == "150", "the pages are in order");

    const auto posted = rooms.post("lobby", "100", "hello").wait();
    auto posts = rooms.follow("lobby", 0).wait();
    for (std::size_t i = 0; i < sim.size(); ++i)
      if (sim[i].self().node == posted.replica()) sim.kill(i);
    sim.check(rooms.post("lobby", "101", "again").wait(), "the next owner appends");
    for (const auto* const text : {"hello", "again"}) {
      const auto post = posts.next().wait();
      sim.check(post.value().text == text, "each post arrives once");
    }
  });
}

}  // namespace popular
