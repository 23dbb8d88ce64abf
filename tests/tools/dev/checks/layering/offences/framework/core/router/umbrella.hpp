#pragma once

#include "router/calls/internal/call_manager.hpp"
#include "server/internal/ingress.hpp"
#include <troupe/troupe.hpp>
