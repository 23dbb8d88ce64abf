#include "virtual_actors/storage/postgres/postgres_connection.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <thread>
#include <utility>

#include <poll.h>

#include "base/os/thread.hpp"
#include "net/security/private_file.hpp"
#include "virtual_actors/storage/database.hpp"

namespace troupe::storage {

namespace {

constexpr duration min_connect_interval = 100ms;
// How long the server has to respond to a cancel request before the connection is considered lost.
constexpr duration cancel_timeout = 1s;

// The first statement of each transaction reads the server's state and changes settings for that transaction
// only. It raises `synchronous_commit` from `off`, but keeps any other value. `client_min_messages` makes
// sure that the warning about a cancelled wait for the standby arrives.
constexpr const char* durable_preamble = R"(
  SELECT current_setting('transaction_read_only') = 'on', current_setting('fsync') = 'on',
    set_config('synchronous_commit', coalesce(nullif(current_setting('synchronous_commit'), 'off'), 'on'), true),
    set_config('client_min_messages', 'warning', true))";
constexpr const char* relaxed_preamble = R"(
  SELECT current_setting('transaction_read_only') = 'on', current_setting('fsync') = 'on',
    set_config('synchronous_commit', 'off', true))";

bool wait_until_ready(PGconn* connection, short events, duration timeout) {
  pollfd watched{PQsocket(connection), events, 0};
  int ready = 0;
  do ready = ::poll(&watched, 1, static_cast<int>(timeout / 1ms));
  while (ready < 0 && errno == EINTR);
  return ready > 0;
}

/// Returns an error with `message` on a single line.
error postgres_error(code error_code, std::string message) {
  std::erase(message, '\t');
  while (message.ends_with('\n')) message.pop_back();
  std::replace(message.begin(), message.end(), '\n', ' ');
  return {error_code, "PostgreSQL store: " + message};
}

/// Returns the first line of the file. libpq's own .pgpass does not fit, because libpq ignores a file that
/// its group can read, which is how Kubernetes mounts a Secret for a user other than root.
result<std::string> read_password(const std::string& path) {
  const auto text = security::read_private_file("the password_file", path);
  if (!text) return postgres_error(code::permission_denied, text.error().message);
  auto password = text->substr(0, text->find_first_of("\r\n"));
  if (!password.empty()) return password;
  return postgres_error(code::permission_denied, "the first line of the password_file " + path +
                                                     " is empty; write the password there");
}

/// Explains a failed connection attempt using fixed strings only. libpq's `message` repeats parts of the URI,
/// and in a malformed URI any part (host, port, user or database) may be a piece of the password. The code is
/// `unavailable` if waiting may help with at least one of the hosts.
error connect_error(std::string_view message, const std::string& password_file) {
  // libpq tries no further host after this failure, so it is the cause even if an earlier host is down.
  if (message.find("password authentication failed") != std::string_view::npos)
    return postgres_error(
        code::permission_denied,
        "cannot connect: authentication failed, because the server rejects the user or the password; " +
            (password_file.empty()
                 ? "correct them and restart, or use the parameter password_file, which needs no restart"
                 : "write the current password to '" + password_file + "', which needs no restart"));
  struct known_failure {
    const char *phrase, *reason;
    code error_code = code::unavailable;
  };
  constexpr const char* malformed =
      "the URI is malformed (percent-encode special characters in the password)";
  constexpr std::array<known_failure, 19> failures{{
      {"URI", malformed, code::invalid_argument},
      {"percent-encoded", malformed, code::invalid_argument},
      {"invalid ", "a port or parameter in the URI is invalid", code::invalid_argument},
      {"could not translate host name", "the host name cannot be resolved"},
      {"Connection refused", "the connection was refused"},
      {"No such file or directory", "a socket or file does not exist"},
      {"unreachable", "the network is unreachable"},
      {"No route to host", "there is no route to the host"},
      {"timeout expired", "the connection timed out"},
      {"no password supplied", "the server requires a password; set the parameter password_file",
       code::permission_denied},
      {"authentication failed", "authentication failed", code::permission_denied},
      {"pg_hba.conf", "pg_hba.conf does not admit this client", code::permission_denied},
      {"does not exist", "the database, the role or a certificate file does not exist", code::not_found},
      {"read-only", "the server is read-only"},
      {"too many", "the server has too many connections"},
      {"connection slots", "the server has too many connections"},
      {"the database system is", "the server is starting, stopping or recovering"},
      {"closed the connection", "the server closed the connection"},
      {"SSL", "TLS negotiation failed"},
  }};
  std::string reasons;
  auto error_code = code::unavailable;
  for (const auto& failure : failures) {
    if (message.find(failure.phrase) == std::string_view::npos ||
        reasons.find(failure.reason) != std::string::npos)
      continue;
    if (reasons.empty() || failure.error_code == code::unavailable) error_code = failure.error_code;
    reasons.append(failure.reason).append("; ");
  }
  return postgres_error(
      error_code,
      "cannot connect: " + reasons +
          "run psql with the same URI for details, which are omitted here to protect the password");
}

error statement_error(const postgres_table& failed) {
  const auto state = failed.error_field(PG_DIAG_SQLSTATE);
  auto error_code = code::unavailable;
  if (state == "55P03" || state == "40P01") error_code = code::aborted;  // lock timeout or deadlock
  if (state.starts_with("42")) error_code = code::failed_precondition;   // a missing privilege or object
  return postgres_error(error_code,
                        failed.error_field(PG_DIAG_MESSAGE_PRIMARY) + " (SQLSTATE " + state + ")");
}

/// Asks the server to cancel a connection's transaction. This happens on a thread of its own, because
/// `PQcancel` blocks without a time limit if the server is frozen or unreachable.
void send_cancel_request(std::shared_ptr<PGcancel> cancel_key) {
  if (!cancel_key) return;
  try {
    os::start_thread("PostgreSQL cancel thread", [key = std::move(cancel_key)] {
      std::array<char, 256> message{};
      PQcancel(key.get(), message.data(), static_cast<int>(message.size()));
    }).detach();
  } catch (const os::thread_error&) {
    // Without the request, the connection is closed after `cancel_timeout`.
  }
}

/// If a commit stops waiting for the synchronous standby, the server reports success and only adds a warning.
/// The warning has no SQLSTATE of its own and its text is translated, so it is recognized by its source file.
void detect_unreplicated_commit(void* flag, const PGresult* notice) {
  const auto* const file = PQresultErrorField(notice, PG_DIAG_SOURCE_FILE);
  if (file != nullptr && std::string_view(file) == "syncrep.c") *static_cast<bool*>(flag) = true;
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

std::string postgres_table::error_field(int field) const {
  const auto* const value = PQresultErrorField(rows_.get(), field);
  return value != nullptr ? value : "";
}

// --- The connection ------------------------------------------------------------------------------------

result<postgres_table> postgres_connection::run(const char* statement,
                                                const std::vector<std::string>& parameters,
                                                bool needs_fsync) {
  if (has_begun_) return run_in_transaction(statement, parameters);
  // After a switchover, the old primary may keep this connection open. It writes nothing there, and what it
  // reads is stale, so the transaction is repeated once on a new connection.
  for (int attempt = 0; attempt < 2; ++attempt) {
    if (const auto status = connect(); !status) return status.error();
    prepare_for(parameters);
    if (!send("BEGIN ISOLATION LEVEL READ COMMITTED") ||
        !send(location_.options.is_durable ? durable_preamble : relaxed_preamble) ||
        !send(statement, parameters) || !send("COMMIT"))
      return abandon(PQerrorMessage(connection_.get()));
    auto results = receive();
    if (!results) return results.error();
    const auto& server_state = results->at(1);
    if (server_state.size() == 1 && server_state.number(0, 0) != 0) {
      connection_.reset();
      continue;
    }
    if (const auto status = check_commit(*results); !status) return status.error();
    if (needs_fsync && server_state.number(0, 1) == 0)
      return postgres_error(
          code::failed_precondition,
          "the server runs with fsync=off, so a power failure would lose acknowledged saves; "
          "turn fsync on, or add durability=relaxed to the store's URI");
    return std::move(results->at(2));
  }
  return postgres_error(code::unavailable, "the server is read-only; the URI must lead to the primary");
}

result<void> postgres_connection::begin(const char* begin_statement) {
  if (auto status = connect(); !status) return status;
  has_begun_ = true;
  for (const auto* const statement :
       {begin_statement, location_.options.is_durable ? durable_preamble : relaxed_preamble})
    if (const auto outcome = run_in_transaction(statement, {}); !outcome) return outcome.error();
  return {};
}

result<void> postgres_connection::commit() {
  const auto outcome = run_in_transaction("COMMIT", {});
  has_begun_ = false;
  return outcome ? result<void>() : outcome.error();
}

result<postgres_table> postgres_connection::run_in_transaction(const char* statement,
                                                               const std::vector<std::string>& parameters) {
  if (!connection_) return postgres_error(code::unavailable, "the transaction was rolled back");
  prepare_for(parameters);
  if (!send(statement, parameters)) return abandon(PQerrorMessage(connection_.get()));
  auto results = receive();
  if (!results) return results.error();
  if (const auto status = check_commit(*results); !status) {
    connection_.reset();
    return status.error();
  }
  return std::move(results->at(0));
}

result<void> postgres_connection::check_commit(const std::vector<postgres_table>& results) {
  for (const auto& outcome : results) {
    if (outcome.status() == PGRES_TUPLES_OK || outcome.status() == PGRES_COMMAND_OK) continue;
    const auto failure = has_timed_out_
                             ? postgres_error(code::unavailable, "a statement was cancelled after " +
                                                                     format_duration(timeout_) +
                                                                     "; check the server's load and locks")
                             : statement_error(outcome);
    if (!send("ROLLBACK") || !receive()) connection_.reset();
    return failure;
  }
  if (is_unreplicated_)
    return postgres_error(
        code::unavailable,
        "no synchronous standby confirmed the commit; check pg_stat_replication on the primary");
  return {};
}

result<void> postgres_connection::connect() {
  // Detect a connection that the server closed while it was idle, so that the next save does not fail on it.
  while (connection_ && wait_until_ready(connection_.get(), POLLIN, 0s))
    if (PQconsumeInput(connection_.get()) == 0) connection_.reset();
  // If another connection has stopped responding, this one probably has too, and finding out would take the
  // whole timeout again.
  const auto dead_connections = location_.dead_connections->load();
  if (std::exchange(dead_connections_at_connect_, dead_connections) != dead_connections) connection_.reset();
  if (connection_) return {};
  std::this_thread::sleep_for(next_connect_ - current_time());
  next_connect_ = current_time() + min_connect_interval;
  const auto& password_file = location_.options.password_file;
  const auto password = password_file.empty() ? std::string() : read_password(password_file);
  if (!password) return password.error();
  // The URI in `dbname` overrides the parameters before it. libpq ignores an empty password.
  const std::array<const char*, 6> names{
      "connect_timeout", "target_session_attrs", "fallback_application_name", "dbname", "password", nullptr};
  const std::array<const char*, 6> values{
      "2", "read-write", "troupe", location_.address.c_str(), password->c_str(), nullptr};
  connection_.reset(PQconnectdbParams(names.data(), values.data(), 1));
  auto* const connection = connection_.get();
  if (PQstatus(connection) != CONNECTION_OK || PQsetnonblocking(connection, 1) != 0 ||
      PQenterPipelineMode(connection) == 0) {
    const auto failure = connect_error(PQerrorMessage(connection), password_file);
    connection_.reset();
    return failure;
  }
  PQsetNoticeReceiver(connection, detect_unreplicated_commit, &is_unreplicated_);
  cancel_key_.reset(PQgetCancel(connection), PQfreeCancel);
  // The server process of an abandoned connection may still be waiting, and is probably reachable again.
  send_cancel_request(std::exchange(abandoned_cancel_key_, nullptr));
  return {};
}

void postgres_connection::prepare_for(const std::vector<std::string>& parameters) {
  // A large save that timed out would only be repeated.
  constexpr std::size_t bytes_per_timeout = 4 << 20;
  std::size_t bytes = 0;
  for (const auto& parameter : parameters) bytes += parameter.size();
  timeout_ = location_.options.request_timeout * static_cast<std::int64_t>(1 + bytes / bytes_per_timeout);
  has_timed_out_ = is_unreplicated_ = false;
}

bool postgres_connection::send(const char* statement, const std::vector<std::string>& parameters) {
  constexpr int binary = 1;
  std::vector<const char*> values;
  std::vector<int> lengths, formats(parameters.size(), binary);
  for (const auto& parameter : parameters) {
    values.push_back(parameter.data());
    lengths.push_back(static_cast<int>(parameter.size()));
  }
  return PQsendQueryParams(connection_.get(), statement, static_cast<int>(values.size()), nullptr,
                           values.data(), lengths.data(), formats.data(), binary) != 0;
}

result<std::vector<postgres_table>> postgres_connection::receive() {
  auto* const connection = connection_.get();
  if (PQpipelineSync(connection) == 0) return abandon(PQerrorMessage(connection));
  std::vector<postgres_table> results;
  while (PQstatus(connection) == CONNECTION_OK) {
    if (PQisBusy(connection) != 0) {
      if (const auto status = wait_for_server(); !status) return status.error();
    } else if (auto* const next = PQgetResult(connection)) {  // null separates the statements
      postgres_table outcome(next);
      if (outcome.status() == PGRES_PIPELINE_SYNC) return results;
      results.push_back(std::move(outcome));
    }
  }
  return abandon(PQerrorMessage(connection));
}

result<void> postgres_connection::wait_for_server() {
  auto* const connection = connection_.get();
  const auto unsent = PQflush(connection);
  if (unsent < 0) return abandon(PQerrorMessage(connection));
  if (PQisBusy(connection) == 0) return {};  // flushing also reads
  if (wait_until_ready(connection, unsent > 0 ? POLLIN | POLLOUT : POLLIN,
                       has_timed_out_ ? cancel_timeout : timeout_)) {
    if (PQconsumeInput(connection) == 0) return abandon(PQerrorMessage(connection));
  } else if (std::exchange(has_timed_out_, true)) {
    ++*location_.dead_connections;
    return abandon(std::string(PQhost(connection)) + " has not responded for " + format_duration(timeout_));
  } else {
    // Closing the connection would not help. A server process that waits for a lock or for the standby does
    // not notice that, so each new connection would add another process.
    send_cancel_request(cancel_key_);
  }
  return {};
}

error postgres_connection::abandon(std::string message) {
  connection_.reset();
  abandoned_cancel_key_ = cancel_key_;
  return postgres_error(code::unavailable, std::move(message));
}

}  // namespace troupe::storage
