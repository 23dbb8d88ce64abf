// A connection of libpq's that never waits without a limit, and is made anew when it has broken: with several
// hosts, to the one that takes writes by then. Values travel in PostgreSQL's binary format.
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

/// What a statement gave.
class postgres_table {
 public:
  explicit postgres_table(PGresult* owned) : rows_(owned, PQclear) {}

  int size() const { return PQntuples(rows_.get()); }
  /// Empty, and 0, for NULL.
  std::string bytes(int line, int column) const;
  std::uint64_t number(int line, int column) const;

 private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> rows_;
};

/// A parameter of the type bigint. One of text or bytea is its bytes.
std::string postgres_number(std::uint64_t value);

/// A parameter that is an array.
class postgres_array {
 public:
  enum class of : std::uint32_t { bytea = 17, bigint = 20, text = 25 };
  /// So many are to be added.
  postgres_array(of type, std::size_t size);
  void add(std::string_view element);
  std::string take() { return std::move(bytes_); }

 private:
  std::string bytes_;
};

/// Errors of all: unavailable.
class postgres_connection {
 public:
  explicit postgres_connection(std::string uri) : uri_(std::move(uri)) {}

  /// One statement, which is prepared the first time. REQUIRES: it is a literal.
  result<postgres_table> run(const char* statement, const std::vector<std::string>& parameters = {});
  /// Several, as one transaction.
  result<void> run_script(const char* statements);

 private:
  result<void> connect();
  /// `sent`: what libpq's function for sending has said.
  result<postgres_table> receive(int sent);
  /// Hangs up.
  error failure(std::string why);

  std::string uri_;
  std::unique_ptr<PGconn, void (*)(PGconn*)> link_{nullptr, PQfinish};
  std::map<const char*, std::string> prepared_;  // their names
};

}  // namespace troupe::storage
