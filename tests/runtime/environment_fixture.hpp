// What the actors of a test's node share: a log that nobody reads, and links by plain TCP.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <spdlog/sinks/null_sink.h>

#include "runtime/node_context.hpp"

namespace troupe::test {

inline runtime::node_context environment_of(runtime::actor_runtime& engine, std::string name) {
  return {.engine = engine,
          .log = std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::null_sink_mt>()),
          .cluster = "test",
          .name = std::move(name),
          .zone = {},
          .self = identity{{9}, {1}},
          .address = {},
          .links = {},
          .connector = net::connector(engine.loop(), {}),
          .keep_alive = {}};
}

}  // namespace troupe::test
