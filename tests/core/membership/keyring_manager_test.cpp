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

#include "core/net/security/keys_fixture.hpp"
#include "net/security/keyring_file.hpp"
#include "runtime/actor_runtime.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

const std::string cluster = "sealed";

runtime::node_context make_context(runtime::actor_runtime& engine) {
  return {.engine = engine,
          .log = std::make_shared<spdlog::logger>("", std::make_shared<spdlog::sinks::null_sink_mt>()),
          .cluster = cluster,
          .name = "n0",
          .self = identity{{1}, {1}}};
}

}  // namespace

TEST_CASE("a member persists keyring changes to its file but an observer does not") {
  std::string directory = "/tmp/troupe-seal-XXXXXX";
  REQUIRE(::mkdtemp(directory.data()) != nullptr);
  const auto file = directory + "/keys";
  const auto keys = keyring_of({1});
  REQUIRE(security::write_keyring_file(file, keys));
  for (const auto role : {node_role::observer, node_role::member}) {
    runtime::actor_runtime engine;
    const auto context = make_context(engine);
    membership::gossip_options options;
    options.keys = keys;
    options.keyring_path = file;
    options.role = role;
    {
      membership::keyring_manager manager(context, options);
      const auto send_command = [&](const std::string& text) {
        security::packet_aead sender_aead(cluster, security::generate_salt(), 1);
        REQUIRE(manager.encryption().run_command(
            sender_aead.seal(*keys.primary(), security::content_type::command,
                             security::recipient::for_node(context.self), 0,
                             {reinterpret_cast<const std::byte*>(text.data()), text.size()}),
            0));
      };
      send_command("install " + key_of(2).to_text());
      send_command("use " + id_of(2));  // arrives while the first change is being written
      for (int attempt = 0; role == node_role::member && attempt < 1000; ++attempt) {
        if (security::read_keyring_file(file).value().primary()->id == key_of(2).id()) break;
        ::usleep(5000);
      }
      CHECK(manager.inspect().write_error.empty());
    }
    CHECK(security::read_keyring_file(file).value().primary()->id ==
          key_of(role == node_role::member ? std::uint8_t{2} : std::uint8_t{1}).id());
  }
  std::remove(file.c_str());
  ::rmdir(directory.c_str());
}
