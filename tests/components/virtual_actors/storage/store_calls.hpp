// Blocking wrappers around the operations of a store, for tests.
#pragma once

#include <future>
#include <type_traits>

#include <doctest/doctest.h>

#include <troupe/store.hpp>

#include "postgres_fixture.hpp"

namespace troupe::test::store_calls {

using namespace troupe::storage;

template <class Request, class Response>
std::future<result<Response>> start_operation(store& backend,
                                              void (store::*method)(Request, storage::callback<Response>),
                                              std::type_identity_t<Request> request) {
  const auto promise = std::make_shared<std::promise<result<Response>>>();
  auto future = promise->get_future();
  (backend.*method)(std::move(request),
                    [promise](result<Response> response) { promise->set_value(std::move(response)); });
  return future;
}

template <class Value>
Value value_or_fail(result<Value> outcome) {
  if (!outcome) FAIL(outcome.error().describe());
  return std::move(*outcome);
}

/// Returns true if `outcome` is an error with `expected_code` whose message contains `text`.
template <class Value>
bool fails_with(const result<Value>& outcome, std::string_view text, code expected_code = code::unavailable) {
  if (outcome) return false;
  if (outcome.error().code == expected_code && outcome.error().message.find(text) != std::string::npos)
    return true;
  MESSAGE(outcome.error().describe());
  return false;
}

inline result<row> try_load(store& backend, const row& query) {
  return start_operation(backend, &store::load, query).get();
}
inline row load(store& backend, const row& query) { return value_or_fail(try_load(backend, query)); }

/// Starts a save that expects the version before that of `next`.
inline std::future<result<save_result>> start_save(store& backend, const row& next) {
  return start_operation(backend, &store::save, {next, next.version - 1});
}
inline save_result save(store& backend, const row& next) {
  return value_or_fail(start_save(backend, next).get());
}
inline save_result save(store& backend, const row& next, std::uint64_t expected_version) {
  return value_or_fail(start_operation(backend, &store::save, {next, expected_version}).get());
}

inline entry_page read_page(store& backend, const entry_query& query) {
  return value_or_fail(start_operation(backend, &store::read, query).get());
}
inline entry_page scan_due(store& backend, const due_query& query) {
  return value_or_fail(start_operation(backend, &store::scan_due, query).get());
}
/// Concatenates the names of the entries.
inline std::string names_of(const entry_page& page) {
  std::string names;
  for (const auto& found : page.entries) names += found.name;
  return names;
}

}  // namespace troupe::test::store_calls
