#include "database.hpp"

#include <algorithm>

#include <poll.h>

namespace hotel::logic {

namespace {

using table = std::unique_ptr<PGresult, decltype(&PQclear)>;

constexpr const char* session_setup = R"(
  SET statement_timeout = '5s';
  SET plan_cache_mode = force_generic_plan;
  PREPARE sold_out(int[], int, int) AS
    SELECT hotel FROM occupancy WHERE hotel = ANY($1) AND night >= $2 AND night < $3
    GROUP BY hotel HAVING bit_or(taken) = (1::bigint << 50) - 1;
  PREPARE book(text, int, int, int) AS SELECT room FROM book($1, $2, $3, $4) room WHERE room IS NOT NULL)";

}  // namespace

std::vector<hotel_id> database::filter_available(std::vector<hotel_id> ids, stay nights) {
  std::string list;
  for (const auto id : ids) list += (list.empty() ? "" : ",") + std::to_string(id);
  const auto sold_out = query(
      "sold_out", {"{" + list + "}", std::to_string(nights.check_in), std::to_string(nights.check_out)});
  std::erase_if(ids, [&](hotel_id id) { return std::ranges::count(sold_out, id) > 0; });
  return ids;
}

std::optional<std::uint32_t> database::book(const std::string& reference, hotel_id id, stay nights) {
  if (reference.find('\0') != std::string::npos) throw database_error("a reference must not contain NUL");
  const auto rooms = query("book", {reference, std::to_string(id), std::to_string(nights.check_in),
                                    std::to_string(nights.check_out)});
  if (rooms.empty()) return std::nullopt;
  return rooms.front();
}

void database::connect() {
  connection_.reset(PQconnectdb(uri_.c_str()));
  if (PQstatus(connection_.get()) == CONNECTION_OK) {
    const table outcome(PQexec(connection_.get(), session_setup), PQclear);
    if (PQresultStatus(outcome.get()) == PGRES_COMMAND_OK) return;
  }
  const std::string message = PQerrorMessage(connection_.get());
  connection_.reset();
  throw database_error(message);
}

std::vector<std::uint32_t> database::query(const char* statement,
                                           const std::vector<std::string>& parameters) {
  // An idle connection is readable only if the server has closed it.
  pollfd idle{PQsocket(connection_.get()), POLLIN, 0};
  if (PQstatus(connection_.get()) != CONNECTION_OK || ::poll(&idle, 1, 0) > 0) connect();
  std::vector<const char*> values;
  values.reserve(parameters.size());
  for (const auto& parameter : parameters) values.push_back(parameter.c_str());
  const table rows(PQexecPrepared(connection_.get(), statement, static_cast<int>(values.size()),
                                  values.data(), nullptr, nullptr, 0),
                   PQclear);
  if (PQresultStatus(rows.get()) != PGRES_TUPLES_OK) throw database_error(PQerrorMessage(connection_.get()));
  std::vector<std::uint32_t> numbers;
  for (int row = 0; row < PQntuples(rows.get()); ++row)
    numbers.push_back(static_cast<std::uint32_t>(std::stoul(PQgetvalue(rows.get(), row, 0))));
  return numbers;
}

}  // namespace hotel::logic
