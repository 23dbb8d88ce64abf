#include "admission/report.hpp"
#include "router/router_actor.hpp"
#include <troupe/rpc/safety.hpp>
#include "api/task.hpp"
auto now = std::chrono::steady_clock::now();
std::mutex guard;
