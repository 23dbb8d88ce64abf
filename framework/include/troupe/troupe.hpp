// Troupe's public API. An application includes only this header:
//
//   #include <troupe/troupe.hpp>
//
// The headers in this folder and the generated code are public; from 1.0 on they change incompatibly only
// with a major version. The headers in detail/ exist because templates need them, and may change in any
// release.
#pragma once

// Values: results and errors, durations, identities and addresses, hashes of keys.
#include <troupe/base/endpoint.hpp>
#include <troupe/base/hash.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/option_list.hpp>
#include <troupe/base/random.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

// Calls: stubs, what a call failed of, several at once.
#include <troupe/affinity.hpp>
#include <troupe/client.hpp>
#include <troupe/router/call_error.hpp>
#include <troupe/when_all.hpp>
#include <troupe/when_quorum.hpp>

// Services: tasks, the context of a request, how a service is hosted.
#include <troupe/application_error.hpp>
#include <troupe/async_mutex.hpp>
#include <troupe/context.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/offload.hpp>
#include <troupe/server/service_config.hpp>
#include <troupe/service.hpp>
#include <troupe/sink.hpp>
#include <troupe/source.hpp>
#include <troupe/stream_response.hpp>
#include <troupe/task.hpp>
#include <troupe/upload.hpp>

// Virtual actors: one object for each key, its state, and where that is kept.
#include <troupe/actor_key.hpp>
#include <troupe/schedule.hpp>
#include <troupe/state.hpp>
#include <troupe/virtual_actor.hpp>
#include <troupe/virtual_actors/sharding/options.hpp>
#include <troupe/virtual_actors/storage/store.hpp>

// Interfaces that are known at run time only: their shape, calls, JSON.
#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/reflection/json.hpp>

// Choosing replicas: policies of one's own, and why one was chosen.
#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>

// The node.
#include <troupe/config/options.hpp>
#include <troupe/config/program_options.hpp>
#include <troupe/node/node.hpp>
