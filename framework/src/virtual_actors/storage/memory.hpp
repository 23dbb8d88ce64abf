// A store in this process: for tests, and for caches. It answers on the thread that asks, at once.
#pragma once

#include <memory>

#include <troupe/virtual_actors/storage/store.hpp>

namespace troupe::storage {

std::shared_ptr<store> make_memory_store();

}  // namespace troupe::storage
