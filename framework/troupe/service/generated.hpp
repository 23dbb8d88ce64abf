// All that generated code includes.
#pragma once

#include <array>
#include <concepts>

#include <troupe/service/affinity.hpp>
#include <troupe/service/arguments.hpp>
#include <troupe/service/client.hpp>
#include <troupe/service/context.hpp>
#include <troupe/service/interface.hpp>
#include <troupe/service/service.hpp>
#include <troupe/service/sink.hpp>
#include <troupe/service/source.hpp>
#include <troupe/service/stream_response.hpp>
#include <troupe/service/task.hpp>
#include <troupe/service/upload.hpp>
#include <troupe/service/virtual_actor.hpp>
