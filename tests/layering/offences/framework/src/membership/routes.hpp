#pragma once

#include <spdlog/logger.h>

#include "router/channel.hpp"
#include "security/key.hpp"
#include "router/core/router.hpp"
#include "server/server.hpp"
