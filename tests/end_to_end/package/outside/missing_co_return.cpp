// This file must not compile. Without `co_return`, the function is not a coroutine and returns no task.
#include <troupe/troupe.hpp>

troupe::task<> handler(int& result) { result = 1; }
