// Reduces a request to hashes of the values that may select a lock in its handler, such as a key. See
// admission/bottleneck.hpp.
#pragma once

#include "admission/bottleneck.hpp"

namespace troupe::server {

class incoming_request;

/// Returns sorted, distinct hashes of the request's first parameters, its end user and its metadata. The time
/// and the size of the result are bounded. The request owns the result.
admission::request_features features_of(incoming_request& request);

}  // namespace troupe::server
