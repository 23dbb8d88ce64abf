// The umbrella header that generated stubs and service base classes include.
#pragma once

#include <array>
#include <concepts>

#include <troupe/affinity.hpp>
#include <troupe/client.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/api/param_views.hpp>
#include <troupe/interface.hpp>
#include <troupe/service.hpp>
#include <troupe/sink.hpp>
#include <troupe/source.hpp>
#include <troupe/stream_response.hpp>
#include <troupe/task.hpp>
#include <troupe/upload.hpp>
#include <troupe/virtual_actor.hpp>
