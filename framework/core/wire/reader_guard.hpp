// The hook with which tests detect that a Reader is used after its message was released. Troupe calls it
// wherever it hands a Reader to the application. See testing/kept_readers.hpp for the implementation.
#pragma once

#include <atomic>
#include <memory>

#include <capnp/any.h>

namespace troupe::wire {

/// Owns a copy of a message. After the last owner is gone, reading the copy crashes the process.
using guarded_copy = std::shared_ptr<void>;

using reader_guard = guarded_copy (*)(capnp::AnyPointer::Reader& source);
/// Null except in tests.
extern std::atomic<reader_guard> installed_reader_guard;

/// In a test, points `source` to a guarded copy and returns its owner. Otherwise returns null. Thread-safe.
inline guarded_copy guard_reader(capnp::AnyPointer::Reader& source) {
  const auto guard = installed_reader_guard.load(std::memory_order_relaxed);
  return guard != nullptr ? guard(source) : nullptr;
}

}  // namespace troupe::wire
