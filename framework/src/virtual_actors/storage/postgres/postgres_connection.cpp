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

void append_big_endian(std::string& to, std::uint64_t value, int bytes) {
  while (bytes-- > 0) to.push_back(static_cast<char>(value >> (8 * bytes)));
}

bool becomes_ready(PGconn* link, short events, duration within) {
  pollfd watched{PQsocket(link), events, 0};
  int ready = 0;
  do ready = ::poll(&watched, 1, static_cast<int>(within / 1ms));
  while (ready < 0 && errno == EINTR);
  return ready > 0;
}

/// Explains a failed connection attempt using fixed texts only. libpq's `message` repeats parts of the URI,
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

std::string postgres_table::bytes(int line, int column) const {
  return {PQgetvalue(rows_.get(), line, column),
          static_cast<std::size_t>(PQgetlength(rows_.get(), line, column))};
}

std::uint64_t postgres_table::number(int line, int column) const {
  std::uint64_t value = 0;
  for (const char each : bytes(line, column)) value = value << 8 | static_cast<unsigned char>(each);
  return value;
}

std::string postgres_number(std::uint64_t value) {
  std::string bytes;
  append_big_endian(bytes, value, 8);
  return bytes;
}

postgres_array::postgres_array(of type, std::size_t size) {
  constexpr std::size_t dimensions = 1, has_nulls = 0, first_index = 1;
  for (const auto each : {dimensions, has_nulls, static_cast<std::size_t>(type), size, first_index})
    append_big_endian(bytes_, each, 4);
}

void postgres_array::add(std::string_view element) {
  append_big_endian(bytes_, element.size(), 4);
  bytes_ += element;
}

// --- The connection ------------------------------------------------------------------------------------

result<postgres_table> postgres_connection::run(const char* statement,
                                                const std::vector<std::string>& parameters) {
  if (const auto there = connect(); !there) return there.error();
  const auto [entry, is_new] = prepared_.try_emplace(statement, "troupe" + std::to_string(prepared_.size()));
  const auto* const name = entry->second.c_str();
  if (is_new)
    if (auto made = receive(PQsendPrepare(link_.get(), name, statement, 0, nullptr)); !made) return made;
  constexpr int binary = 1;
  std::vector<const char*> values;
  std::vector<int> lengths, formats(parameters.size(), binary);
  for (const auto& each : parameters) {
    values.push_back(each.data());
    lengths.push_back(static_cast<int>(each.size()));
  }
  return receive(PQsendQueryPrepared(link_.get(), name, static_cast<int>(values.size()), values.data(),
                                     lengths.data(), formats.data(), binary));
}

result<void> postgres_connection::run_script(const char* statements) {
  if (auto there = connect(); !there) return there;
  const auto done = receive(PQsendQuery(link_.get(), statements));
  return done ? result<void>() : done.error();
}

result<void> postgres_connection::connect() {
  // A server that has gone meanwhile has said so: that need not cost a save.
  while (link_ && becomes_ready(link_.get(), POLLIN, 0s))
    if (PQconsumeInput(link_.get()) == 0) link_.reset();
  if (link_) return {};
  prepared_.clear();
  // What the URI says goes before these.
  const std::array<const char*, 5> names{"connect_timeout", "target_session_attrs",
                                         "fallback_application_name", "dbname", nullptr};
  const std::array<const char*, 5> values{"2", "read-write", "troupe", uri_.c_str(), nullptr};
  link_.reset(PQconnectdbParams(names.data(), values.data(), 1));
  if (PQstatus(link_.get()) != CONNECTION_OK)
    return failure(connect_failure_reason(PQerrorMessage(link_.get())));
  PQsetnonblocking(link_.get(), 1);
  PQsetNoticeProcessor(
      link_.get(), [](void*, const char*) {}, nullptr);
  // Statements are planned once, perhaps while the table is small; one that nobody waits for must end.
  const auto settings =
      "SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; SET jit = off;"
      "SET default_transaction_isolation = 'read committed'; SET statement_timeout = " +
      std::to_string(database_patience / 1ms);
  const auto done = receive(PQsendQuery(link_.get(), settings.c_str()));
  return done ? result<void>() : done.error();
}

result<postgres_table> postgres_connection::receive(int sent) {
  auto* const link = link_.get();
  if (sent == 0) return failure(PQerrorMessage(link));
  for (postgres_table last(nullptr);;) {
    const auto unsent = PQflush(link);
    if (unsent < 0) return failure(PQerrorMessage(link));
    if (PQisBusy(link) != 0) {
      if (!becomes_ready(link, unsent > 0 ? POLLIN | POLLOUT : POLLIN, database_patience))
        return failure(std::string(PQhost(link)) + " has not answered for " +
                       format_duration(database_patience));
      if (PQconsumeInput(link) == 0) return failure(PQerrorMessage(link));
      continue;
    }
    auto* const next = PQgetResult(link);
    if (next == nullptr) return last;
    last = postgres_table(next);
    if (PQresultStatus(next) != PGRES_TUPLES_OK && PQresultStatus(next) != PGRES_COMMAND_OK)
      return failure(PQresultErrorMessage(next));
  }
}

error postgres_connection::failure(std::string why) {
  link_.reset();
  std::erase(why, '\t');
  while (why.ends_with('\n')) why.pop_back();
  std::replace(why.begin(), why.end(), '\n', ' ');
  return {code::unavailable, "the store in PostgreSQL: " + why};
}

}  // namespace troupe::storage
