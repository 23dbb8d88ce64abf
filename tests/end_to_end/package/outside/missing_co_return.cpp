// Must not compile: without co_return this is no coroutine, and it returns no task.
#include <troupe/troupe.hpp>

troupe::task<> handler(int& result) { result = 1; }
