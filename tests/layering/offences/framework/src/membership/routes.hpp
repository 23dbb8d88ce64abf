#pragma once

#include <spdlog/logger.h>

#include "router/channel.hpp"
#include "router/core/router.hpp"
#include "security/key.hpp"
#include "server/server.hpp"
