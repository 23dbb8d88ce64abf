#pragma once

#include "balancing/policy.hpp"
#include "membership/swim/core.hpp"
#include "nowhere/file.hpp"
#include "router/retry/safety.hpp"
