#pragma once

#include <spdlog/logger.h>

#include "router/channel.hpp"
#include "net/security/key.hpp"
#include "router/calls/router.hpp"
#include "server/server.hpp"
