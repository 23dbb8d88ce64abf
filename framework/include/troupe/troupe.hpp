// Troupe's public API. Most applications need only this header:
//
//   #include <troupe/troupe.hpp>
//
// Start with node.hpp to run a node, service.hpp to implement a service, and client.hpp to call one.
//
// Include interceptor.hpp separately if you use it, because it is slow to compile. The optional libraries
// have their own headers: virtual_actors.hpp, caf.hpp, and those in reflection/ and testing/.
//
// The headers in this directory and the generated code are public; from 1.0 on, they change incompatibly only
// with a major version. The headers in detail/ exist because templates need them, and may change in any
// release.
#pragma once

// Basic types: results and errors, time, ids and addresses.
#include <troupe/clock.hpp>
#include <troupe/endpoint.hpp>
#include <troupe/ids.hpp>
#include <troupe/metadata.hpp>
#include <troupe/principal.hpp>
#include <troupe/random.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

// The building blocks of generated value types.
#include <troupe/values.hpp>

// Clients: stubs, call errors and concurrent calls.
#include <troupe/call_error.hpp>
#include <troupe/client.hpp>
#include <troupe/when_quorum.hpp>

// Coroutines: tasks, waiting, synchronization and blocking work.
#include <troupe/combinators.hpp>
#include <troupe/connection_pool.hpp>
#include <troupe/offload.hpp>
#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>
#include <troupe/timer.hpp>

// Services: the request context, streams and authentication.
#include <troupe/application_error.hpp>
#include <troupe/authenticator.hpp>
#include <troupe/context.hpp>
#include <troupe/error_details.hpp>
#include <troupe/service.hpp>
#include <troupe/streams.hpp>

// Custom metrics and spans.
#include <troupe/metrics.hpp>
#include <troupe/trace_span.hpp>

// Load balancing: custom policies and explanations of their decisions.
#include <troupe/balancing/explanation.hpp>
#include <troupe/balancing/policy.hpp>

// The node and its options.
#include <troupe/member.hpp>
#include <troupe/node.hpp>
#include <troupe/options/node_options.hpp>
#include <troupe/options/program_options.hpp>
