// A node of the cluster that the dashboard's test runs. It hosts topics and the services of library.capnp.
#include <chrono>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "library.troupe.hpp"

namespace {

using namespace std::chrono_literals;

class desk final : public library::DeskService {
 public:
  troupe::task<> find(troupe::context& ctx, std::string title) override {
    if (!title.empty()) ctx.log().warn("looking for {}", title);
    const auto reply = co_await ctx.client<library::Shelf>().look(ctx, title).result();
    if (!reply) ctx.fail(reply.error().code, reply.error().message);
  }
  troupe::task<> wait(troupe::context& ctx) override { co_await ctx.sleep(300ms); }
};

class shelf final : public library::ShelfService {
 public:
  troupe::task<> look(troupe::context& ctx, std::string title) override {
    if (title.starts_with("missing")) co_return ctx.fail(troupe::code::not_found, title);
    if (title.starts_with("stuck") && ctx.attempt() == 1) co_await ctx.sleep(1min);
  }
};

class book final : public library::BookService {
 public:
  troupe::task<> on_reminder(troupe::context&, const troupe::reminder&) override { co_return; }
  troupe::task<> borrow(troupe::context&, std::string reader) override {
    state_.edit()->reader = reader;
    set_reminder(reader, {.delay = 1h});
    co_return;
  }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node& node) {
    const auto store = troupe::open_store("library.db");
    node.host<desk>({.max_in_flight = 8});
    node.host<shelf>();
    troupe::host_virtual<book>(node, store);
    troupe::host_topics(node, store, {.max_bytes = 4u << 20});
  });
}
