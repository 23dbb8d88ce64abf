// Builds a `node_context` for actors under test. The context discards log output and uses plain TCP without
// TLS.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <spdlog/sinks/null_sink.h>

#include "runtime/node_context.hpp"

namespace troupe::test {

inline runtime::node_context make_node_context(runtime::actor_runtime& engine, std::string name) {
  return {.engine = engine,
          .log = std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::null_sink_mt>()),
          .cluster = "test",
          .name = std::move(name),
          .zone = {},
          .self = identity{{9}, {1}},
          .address = {},
          .connection_limits = {},
          .keepalive = {},
          .memory = std::make_shared<runtime::budget>(1u << 30)};
}

}  // namespace troupe::test
