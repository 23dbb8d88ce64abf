// The destinations of the custom metrics and spans of a node. Copies refer to the same destinations.
#pragma once

#include <memory>

#include <troupe/metrics.hpp>

#include "api/tracer.hpp"

namespace troupe {

struct node_telemetry {
  metrics::registry registry;
  std::shared_ptr<tracer> spans;
};

}  // namespace troupe
