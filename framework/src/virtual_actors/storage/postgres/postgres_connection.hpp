// A blocking libpq connection with timeouts and automatic reconnection. If the URI lists several hosts, it
// connects to the one that currently accepts writes. Values are transferred in PostgreSQL's binary format.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <libpq-fe.h>

#include <troupe/base/result.hpp>

namespace troupe::storage {

/// The result set of a statement.
class postgres_table {
 public:
  explicit postgres_table(PGresult* owned) : rows_(owned, PQclear) {}

  int size() const { return PQntuples(rows_.get()); }
  /// Return one field of the result set. For SQL NULL, `bytes` returns an empty string and `number` returns
  /// 0.
  std::string bytes(int row_index, int column) const;
  std::uint64_t number(int row_index, int column) const;

 private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> rows_;
};

/// Encodes a bigint parameter. Parameters of type text or bytea need no encoding.
std::string postgres_number(std::uint64_t value);

/// Encodes a one-dimensional array parameter.
class postgres_array {
 public:
  /// The values are PostgreSQL's type OIDs.
  enum class element_type : std::uint32_t { bytea = 17, bigint = 20, text = 25 };
  /// Starts an array of `size` elements. The caller must then call `add` exactly `size` times.
  postgres_array(element_type type, std::size_t size);
  void add(std::string_view element);
  std::string take() { return std::move(bytes_); }

 private:
  std::string bytes_;
};

/// A connection to PostgreSQL. Every failure is reported as `unavailable`, and the next operation reconnects.
class postgres_connection {
 public:
  explicit postgres_connection(std::string uri) : uri_(std::move(uri)) {}

  /// Executes one statement, preparing it on first use.
  /// REQUIRES: `statement` is a string literal, because its address identifies the prepared statement.
  result<postgres_table> run(const char* statement, const std::vector<std::string>& parameters = {});
  /// Executes several statements in one transaction.
  result<void> run_script(const char* statements);

 private:
  result<void> connect();
  /// Waits for the result of a command. `send_status` is the return value of the PQsend function that sent
  /// it.
  result<postgres_table> receive(int send_status);
  /// Closes the connection and returns `message` as a single-line error.
  error disconnect_with_error(std::string message);

  std::string uri_;
  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_{nullptr, PQfinish};
  /// The name of each prepared statement, keyed by the address of its SQL text.
  std::map<const char*, std::string> prepared_;
};

}  // namespace troupe::storage
