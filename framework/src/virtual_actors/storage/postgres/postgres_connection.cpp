#include "virtual_actors/storage/postgres/postgres_connection.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <utility>

#include <poll.h>

#include "virtual_actors/storage/database.hpp"

namespace troupe::storage {

namespace {

void append_big_endian(std::string& out, std::uint64_t value, int bytes) {
  while (bytes-- > 0) out.push_back(static_cast<char>(value >> (8 * bytes)));
}

bool wait_until_ready(PGconn* connection, short events, duration timeout) {
  pollfd watched{PQsocket(connection), events, 0};
  int ready = 0;
  do ready = ::poll(&watched, 1, static_cast<int>(timeout / 1ms));
  while (ready < 0 && errno == EINTR);
  return ready > 0;
}

/// Explains a failed connection attempt using fixed strings only. libpq's `message` repeats parts of the URI,
/// and in a malformed URI any part (host, port, user or database) may be a piece of the password.
std::string connect_failure_reason(std::string_view message) {
  constexpr const char* malformed =
      "the URI is malformed (percent-encode special characters in the password)";
  constexpr std::array<std::pair<const char*, const char*>, 18> reasons{{
      {"URI", malformed},
      {"percent-encoded", malformed},
      {"invalid ", "a port or parameter in the URI is invalid"},
      {"could not translate host name", "the host name cannot be resolved"},
      {"Connection refused", "the connection was refused"},
      {"No such file or directory", "a socket or file does not exist"},
      {"unreachable", "the network is unreachable"},
      {"No route to host", "there is no route to the host"},
      {"timeout expired", "the connection timed out"},
      {"no password supplied", "the server requires a password"},
      {"authentication failed", "authentication failed"},
      {"pg_hba.conf", "pg_hba.conf does not admit this client"},
      {"does not exist", "the database, the role or a certificate file does not exist"},
      {"read-only", "the server is read-only"},
      {"too many", "the server has too many connections"},
      {"the database system is", "the server is starting, stopping or recovering"},
      {"closed the connection", "the server closed the connection"},
      {"SSL", "TLS negotiation failed"},
  }};
  std::string text = "cannot connect: ";
  for (const auto& [phrase, reason] : reasons)
    if (message.find(phrase) != std::string_view::npos && text.find(reason) == std::string::npos)
      text.append(reason).append("; ");
  return text + "run psql with the same URI for details, which are omitted here to protect the password";
}

}  // namespace

// --- Values --------------------------------------------------------------------------------------------

std::string postgres_table::bytes(int row_index, int column) const {
  return {PQgetvalue(rows_.get(), row_index, column),
          static_cast<std::size_t>(PQgetlength(rows_.get(), row_index, column))};
}

std::uint64_t postgres_table::number(int row_index, int column) const {
  std::uint64_t value = 0;
  for (const char byte : bytes(row_index, column)) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

std::string postgres_number(std::uint64_t value) {
  std::string bytes;
  append_big_endian(bytes, value, 8);
  return bytes;
}

postgres_array::postgres_array(element_type type, std::size_t size) {
  constexpr std::size_t dimensions = 1, has_nulls = 0, first_index = 1;
  for (const auto field : {dimensions, has_nulls, static_cast<std::size_t>(type), size, first_index})
    append_big_endian(bytes_, field, 4);
}

void postgres_array::add(std::string_view element) {
  append_big_endian(bytes_, element.size(), 4);
  bytes_ += element;
}

// --- The connection ------------------------------------------------------------------------------------

result<postgres_table> postgres_connection::run(const char* statement,
                                                const std::vector<std::string>& parameters) {
  if (const auto status = connect(); !status) return status.error();
  const auto [entry, is_new] = prepared_.try_emplace(statement, "troupe" + std::to_string(prepared_.size()));
  const auto* const name = entry->second.c_str();
  if (is_new)
    if (auto outcome = receive(PQsendPrepare(connection_.get(), name, statement, 0, nullptr)); !outcome)
      return outcome;
  constexpr int binary = 1;
  std::vector<const char*> values;
  std::vector<int> lengths, formats(parameters.size(), binary);
  for (const auto& parameter : parameters) {
    values.push_back(parameter.data());
    lengths.push_back(static_cast<int>(parameter.size()));
  }
  return receive(PQsendQueryPrepared(connection_.get(), name, static_cast<int>(values.size()), values.data(),
                                     lengths.data(), formats.data(), binary));
}

result<void> postgres_connection::run_script(const char* statements) {
  if (auto status = connect(); !status) return status;
  const auto outcome = receive(PQsendQuery(connection_.get(), statements));
  return outcome ? result<void>() : outcome.error();
}

result<void> postgres_connection::connect() {
  // Detect a connection that the server closed while it was idle, so that the next save does not fail on it.
  while (connection_ && wait_until_ready(connection_.get(), POLLIN, 0s))
    if (PQconsumeInput(connection_.get()) == 0) connection_.reset();
  if (connection_) return {};
  prepared_.clear();
  // Parameters in the URI override these defaults.
  const std::array<const char*, 5> names{"connect_timeout", "target_session_attrs",
                                         "fallback_application_name", "dbname", nullptr};
  const std::array<const char*, 5> values{"2", "read-write", "troupe", uri_.c_str(), nullptr};
  connection_.reset(PQconnectdbParams(names.data(), values.data(), 1));
  if (PQstatus(connection_.get()) != CONNECTION_OK)
    return disconnect_with_error(connect_failure_reason(PQerrorMessage(connection_.get())));
  PQsetnonblocking(connection_.get(), 1);
  PQsetNoticeProcessor(
      connection_.get(), [](void*, const char*) {}, nullptr);
  // Disable sequential scans, because each statement is planned only once and a plan made for a small table
  // would become slow as the table grows. `statement_timeout` makes the server stop a statement that this
  // client no longer waits for.
  const auto settings =
      "SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; SET jit = off;"
      "SET default_transaction_isolation = 'read committed'; SET statement_timeout = " +
      std::to_string(database_timeout / 1ms);
  const auto outcome = receive(PQsendQuery(connection_.get(), settings.c_str()));
  return outcome ? result<void>() : outcome.error();
}

result<postgres_table> postgres_connection::receive(int send_status) {
  auto* const connection = connection_.get();
  if (send_status == 0) return disconnect_with_error(PQerrorMessage(connection));
  for (postgres_table last(nullptr);;) {
    const auto unsent = PQflush(connection);
    if (unsent < 0) return disconnect_with_error(PQerrorMessage(connection));
    if (PQisBusy(connection) != 0) {
      if (!wait_until_ready(connection, unsent > 0 ? POLLIN | POLLOUT : POLLIN, database_timeout))
        return disconnect_with_error(std::string(PQhost(connection)) + " has not responded for " +
                                     format_duration(database_timeout));
      if (PQconsumeInput(connection) == 0) return disconnect_with_error(PQerrorMessage(connection));
      continue;
    }
    auto* const next = PQgetResult(connection);
    if (next == nullptr) return last;
    last = postgres_table(next);
    if (PQresultStatus(next) != PGRES_TUPLES_OK && PQresultStatus(next) != PGRES_COMMAND_OK)
      return disconnect_with_error(PQresultErrorMessage(next));
  }
}

error postgres_connection::disconnect_with_error(std::string message) {
  connection_.reset();
  std::erase(message, '\t');
  while (message.ends_with('\n')) message.pop_back();
  std::replace(message.begin(), message.end(), '\n', ' ');
  return {code::unavailable, "PostgreSQL store: " + message};
}

}  // namespace troupe::storage
