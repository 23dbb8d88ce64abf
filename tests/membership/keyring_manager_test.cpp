#include "membership/keyring_manager.hpp"

#include <cstdlib>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/sinks/null_sink.h>
#include <unistd.h>

#include "runtime/actor_runtime.hpp"
#include "security/keyring_file.hpp"
#include "security/keys_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

const std::string cluster = "sealed";

runtime::node_context environment_of(runtime::actor_runtime& engine) {
  return {.engine = engine,
          .log = std::make_shared<spdlog::logger>("", std::make_shared<spdlog::sinks::null_sink_mt>()),
          .cluster = cluster,
          .name = "n0",
          .self = identity{{1}, {1}},
          .connector = net::connector(engine.loop(), {})};
}

}  // namespace

TEST_CASE("a member writes its ring to its file when it changes, an observer does not") {
  std::string folder = "/tmp/troupe-seal-XXXXXX";
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  const auto file = folder + "/keys";
  const auto keys = ring_of({1});
  REQUIRE(security::write_ring_file(file, keys));
  for (const auto role : {membership::role::observer, membership::role::member}) {
    std::mutex mutex;
    std::vector<std::function<void()>> posted;
    runtime::actor_runtime engine(1);
    const auto shared = environment_of(engine);
    membership::gossip_options options;
    options.keys = keys;
    options.keyring = file;
    options.role = role;
    {
      membership::keyring_manager desk(shared, options, [&](auto command) {
        const std::lock_guard lock(mutex);
        posted.push_back(std::move(command));
      });
      const auto order = [&](const std::string& text) {
        security::packet_aead from(cluster, security::draw_salt(), 1);
        REQUIRE(desk.obey(from.seal(*keys.primary(), security::content::order,
                                    security::recipient::of(shared.self), 0,
                                    {reinterpret_cast<const std::byte*>(text.data()), text.size()})));
      };
      order("install " + key_of(2).to_text());
      order("use " + id_of(2));  // while the first change is being written
      // Each thread posts its outcome, which starts the next.
      for (int waited = 0; role == membership::role::member && waited < 1000; ++waited) {
        std::vector<std::function<void()>> ready;
        {
          const std::lock_guard lock(mutex);
          ready.swap(posted);
        }
        for (const auto& command : ready) command();
        if (security::read_ring_file(file)->primary()->id == key_of(2).id()) break;
        ::usleep(5000);
      }
      CHECK(desk.inspect().problem.empty());
    }
    CHECK(security::read_ring_file(file)->primary()->id ==
          key_of(role == membership::role::member ? std::uint8_t{2} : std::uint8_t{1}).id());
  }
  std::remove(file.c_str());
  ::rmdir(folder.c_str());
}
