// Serves the CAF actor in dictionary_actor.hpp as a Troupe service.
#include <string>
#include <utility>

#include <troupe/caf.hpp>
#include <troupe/troupe.hpp>

#include "dictionary_actor.hpp"
#include "spelling.troupe.hpp"

namespace {

class dictionary_service final : public spelling::DictionaryService {
 public:
  dictionary_service(caf::actor_system* system, std::string node)
      : actor_(system->spawn(spelling::dictionary)), node_(std::move(node)) {}

  troupe::task<CheckResults> check(troupe::context& ctx, std::string word) override {
    const bool known = co_await troupe::request<bool>(ctx, actor_, word);
    co_return {.known = known, .from = node_};
  }

  troupe::task<> crash(troupe::context&) override {
    caf::anon_send_exit(actor_, caf::exit_reason::kill);
    co_return;
  }

 private:
  caf::actor actor_;
  troupe::actor_link link_{actor_};  // restarts this service if the actor exits
  std::string node_;
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(
      argc, argv, [](troupe::node& node) { node.host<dictionary_service>({}, &node.system(), node.name()); });
}
