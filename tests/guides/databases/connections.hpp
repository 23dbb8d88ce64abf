// The connection classes of framework/docs/guides/databases.md.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <curl/curl.h>
#include <fmt/format.h>
#include <hiredis/hiredis.h>
#include <libpq-fe.h>
#include <poll.h>
#include <sys/socket.h>

#include <troupe/connection_pool.hpp>

namespace guides::databases {

// An idle socket becomes readable when the server closes it.
inline bool is_quiet(int socket) {
  pollfd events{socket, POLLIN, 0};
  return ::poll(&events, 1, 0) == 0;
}

class postgres {
 public:
  explicit postgres(const std::string& uri) : connection_(PQconnectdb(uri.c_str()), PQfinish) {
    if (PQstatus(get()) != CONNECTION_OK) throw std::runtime_error(PQerrorMessage(get()));
  }
  bool is_reusable() const {
    if (PQtransactionStatus(get()) != PQTRANS_IDLE) throw std::logic_error("the job left a transaction open");
    return is_quiet(PQsocket(get()));
  }
  void cancel() const {
    char message[256];
    PQcancel(canceller_.get(), message, sizeof message);
  }
  PGconn* get() const { return connection_.get(); }

 private:
  std::unique_ptr<PGconn, decltype(&PQfinish)> connection_;
  std::unique_ptr<PGcancel, decltype(&PQfreeCancel)> canceller_{PQgetCancel(get()), PQfreeCancel};
};

// Runs one statement, and returns the first column of its rows.
inline constexpr auto query = [](postgres& db, const std::string& sql, const auto&... parameters) {
  const std::array<std::string, sizeof...(parameters)> texts{fmt::to_string(parameters)...};
  std::vector<const char*> values;
  for (const auto& text : texts) {
    if (text.find('\0') != std::string::npos) throw std::invalid_argument("a parameter contains NUL");
    values.push_back(text.c_str());
  }
  const std::unique_ptr<PGresult, decltype(&PQclear)> rows(
      PQexecParams(db.get(), sql.c_str(), sizeof...(parameters), nullptr, values.data(), nullptr, nullptr, 0),
      PQclear);
  const auto status = PQresultStatus(rows.get());
  if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK)
    throw std::runtime_error(PQerrorMessage(db.get()));
  if (sql == "COMMIT" && sql != PQcmdStatus(rows.get())) throw std::runtime_error("it was rolled back");
  std::vector<std::string> column;
  for (int row = 0; row < PQntuples(rows.get()); ++row) column.emplace_back(PQgetvalue(rows.get(), row, 0));
  return column;
};

class http_client {
 public:
  bool is_reusable() const { return true; }  // libcurl reconnects by itself
  void cancel() { is_cancelled_ = true; }

  struct response {
    long status = 0;
    std::string body;
  };

  /// Each of `headers` is a line such as "Idempotency-Key: 7". Throws if no response arrives.
  response send(const std::string& verb, const std::string& url, const std::vector<std::string>& headers,
                const std::string& body) {
    std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> lines(nullptr, curl_slist_free_all);
    for (const auto& line : headers) lines.reset(curl_slist_append(lines.release(), line.c_str()));
    response received;
    CURL* const curl = handle_.get();
    curl_easy_reset(curl);  // keeps the open connections
    curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, verb.c_str());
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, lines.get());
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
    if (verb != "GET") curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.data());
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, troupe::remaining_job_time().count());
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, append);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &received.body);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, should_abort);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, this);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    if (const auto status = curl_easy_perform(curl)) throw std::runtime_error(curl_easy_strerror(status));
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &received.status);
    return received;
  }

 private:
  static std::size_t append(char* data, std::size_t, std::size_t size, void* body) {
    static_cast<std::string*>(body)->append(data, size);
    return size;
  }
  static int should_abort(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    return static_cast<http_client*>(self)->is_cancelled_ ? 1 : 0;
  }

  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle_{curl_easy_init(), curl_easy_cleanup};
  std::atomic<bool> is_cancelled_{false};
};

class redis {
 public:
  redis(const std::string& host, int port)
      : connection_(redisConnectWithTimeout(host.c_str(), port, {.tv_sec = 2}), redisFree) {
    if (!connection_) throw std::bad_alloc();
    if (connection_->err != 0) throw std::runtime_error(connection_->errstr);
  }
  bool is_reusable() const { return connection_->err == 0 && is_quiet(connection_->fd); }
  void cancel() const { ::shutdown(connection_->fd, SHUT_RDWR); }

  std::int64_t increment(const std::string& key) {
    const std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply(
        static_cast<redisReply*>(redisCommand(connection_.get(), "INCR %b", key.data(), key.size())),
        freeReplyObject);
    if (!reply) throw std::runtime_error(connection_->errstr);
    if (reply->type == REDIS_REPLY_ERROR) throw std::runtime_error(reply->str);
    return reply->integer;
  }

 private:
  std::unique_ptr<redisContext, decltype(&redisFree)> connection_;
};

}  // namespace guides::databases
