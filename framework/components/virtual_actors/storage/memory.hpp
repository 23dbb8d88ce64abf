// An in-memory store for tests and caches. It invokes callbacks synchronously, on the calling thread.
#pragma once

#include <memory>

#include <troupe/store.hpp>

namespace troupe::storage {

std::shared_ptr<store> make_memory_store();

}  // namespace troupe::storage
