// The hotel application's reservations in PostgreSQL, which the Troupe and gRPC versions share. The tables
// are in schema.sql.
#pragma once

#include <memory>
#include <optional>
#include <stdexcept>

#include <libpq-fe.h>

#include "catalog.hpp"

namespace hotel::logic {

/// The number of database connections of each reservation replica.
inline constexpr unsigned connections_per_replica = 4;

/// The connection or the statement has failed. A booking may have been made nevertheless.
struct database_error : std::runtime_error {
  using runtime_error::runtime_error;
};

/// One connection, which is opened on first use and again after a failure. The functions block, and only one
/// thread at a time may call them. They throw `database_error`.
class database {
 public:
  explicit database(std::string uri) : uri_(std::move(uri)) {}

  /// Returns those of the hotels that have a room free for the whole stay, in the same order.
  std::vector<hotel_id> filter_available(std::vector<hotel_id> ids, stay nights);

  /// Books a room and returns its number, or nothing if the hotel is full. Each call makes a new booking.
  std::optional<std::uint32_t> book(const std::string& reference, hotel_id id, stay nights);

 private:
  void connect();

  /// Runs a prepared statement, and returns the numbers in its only column.
  std::vector<std::uint32_t> query(const char* statement, const std::vector<std::string>& parameters);

  std::string uri_;
  std::unique_ptr<PGconn, decltype(&PQfinish)> connection_{nullptr, PQfinish};
};

}  // namespace hotel::logic
