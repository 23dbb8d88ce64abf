// The retry budgets of a node with several routers. All routers use one budget for each service, so the
// number of event loops does not affect how much the node retries.
#pragma once

#include "router/retry/token_bucket.hpp"

namespace troupe::router {

/// Returns a thread-safe factory whose handles share a budget if they have the same service and parameters.
/// Each handle belongs to one thread. It deposits the tokens for its calls in batches, every 10 ms at most
/// and before each retry, so that calls do not contend for the budget's lock.
retry::budget_factory make_shared_budgets();

}  // namespace troupe::router
