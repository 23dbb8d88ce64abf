#pragma once

#include "router/core/internal/call_manager.hpp"
#include "server/internal/ingress.hpp"
#include <troupe/troupe.hpp>
