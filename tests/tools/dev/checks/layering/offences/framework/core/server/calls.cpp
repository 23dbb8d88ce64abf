#include "admission/report.hpp"
#include "router/router_actor.hpp"
#include "base/rpc/safety.hpp"
#include "api/task.hpp"
auto now = std::chrono::steady_clock::now();
std::mutex guard;
