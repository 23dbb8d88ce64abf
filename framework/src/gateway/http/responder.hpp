// Writes the response to one HTTP request, adding the CORS and security headers.
#pragma once

#include <memory>
#include <string>

#include <kj/async.h>
#include <kj/compat/http.h>

#include "gateway/http/reply.hpp"
#include "gateway/http/request.hpp"
#include "gateway/memory_budget.hpp"

namespace troupe::gateway {

/// What the page that sent a cross-origin request may do.
struct cors_permission {
  std::string origin;  // empty if the page may not read the response
  bool allows_cookies = false;
};

class responder {
 public:
  /// The response is charged to `memory`, which may be null if the response is known to be small.
  responder(kj::HttpService::Response& response, const kj::HttpHeaderTable& table, const header_names& names,
            cors_permission cors, std::shared_ptr<reservation> memory)
      : response_(response),
        table_(table),
        names_(names),
        cors_(std::move(cors)),
        memory_(std::move(memory)) {}

  const std::shared_ptr<reservation>& memory() const { return memory_; }
  /// Sends a complete response, or status 429 if its body does not fit in the client's memory budget.
  kj::Promise<void> send(reply content) const;
  /// Responds to a CORS preflight request.
  kj::Promise<void> send_preflight() const;
  /// Starts a streamed response with status 200, and returns the stream for its body.
  kj::Own<kj::AsyncOutputStream> start_stream(kj::StringPtr content_type) const;

 private:
  kj::HttpHeaders cors_headers() const;

  kj::HttpService::Response& response_;
  const kj::HttpHeaderTable& table_;
  const header_names& names_;
  cors_permission cors_;
  std::shared_ptr<reservation> memory_;
};

}  // namespace troupe::gateway
