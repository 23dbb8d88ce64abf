#pragma once

#include <thread>

#include <caf/actor.hpp>

#include "runtime/run_queue.hpp"
#include "balancing/policy.hpp"
#include <troupe/node/node.hpp>
std::thread worker;  // not a sans-IO module
