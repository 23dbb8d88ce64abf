// The claims of framework/docs/guides/collections.md.
#include <string>
#include <vector>

#include "puppet.hpp"

namespace popular {

class room final : public RoomService {
 public:
  troupe::task<> join(troupe::context&, std::string user) override {
    if (co_await members_.get(user)) co_return;
    members_.put(user, {.post_count = 0});
    ++state_.edit()->member_count;
  }

  troupe::task<std::vector<std::string>> members(troupe::context&, std::string after) override {
    decltype(members_)::range range;
    if (!after.empty()) range.after = after;
    const auto page = co_await members_.list(50, range);
    std::vector<std::string> users;
    for (const auto& member : page) users.push_back(member.key);
    co_return users;
  }

  troupe::task<std::uint64_t> post(troupe::context&, std::string user, std::string text) override {
    const auto author = co_await members_.get(user);
    if (!author) throw troupe::application_error(troupe::code::permission_denied, user + " is not a member");
    Member& member = co_await members_.edit(user);
    ++member.post_count;
    co_return posts_.append({.position = posts_.end(), .user = user, .text = text});
  }

  troupe::task<> follow(troupe::context&, std::uint64_t after, troupe::sink<Post> posts) const override {
    co_await posts.open();
    auto cursor = posts_.follow(after == 0 ? 0 : after + 1);
    while (const auto post = co_await cursor.next()) co_await posts.send(post->value);
  }
};

TEST_CASE("collections: a room lists its members in pages, and its posts can be followed across a crash") {
  simulate(2, [](simulation& sim) {
    const auto rooms = sim.host<room>(3);
    for (int i = 0; i < 140; ++i)
      sim.check(rooms.join("lobby", std::to_string(100 + i % 70)).result().wait(), "a user joins");
    const auto first = rooms.members("lobby", "").wait();
    const auto second = rooms.members("lobby", first.at(49)).wait();
    sim.check(second.size() == 20 && second[0] == "150", "the pages are in order");

    const auto posted = rooms.post("lobby", "100", "hello").result().wait();
    auto posts = rooms.follow("lobby", 0).result().wait();
    for (std::size_t i = 0; i < sim.size(); ++i)
      if (sim[i].self().node == posted.replica()) sim.kill(i);
    sim.check(rooms.post("lobby", "101", "again").result().wait(), "the next owner appends");
    for (const auto* const text : {"hello", "again"}) {
      const auto post = posts.next().wait();
      sim.check(post.value().text == text, "each post arrives once");
    }
  });
}

}  // namespace popular
