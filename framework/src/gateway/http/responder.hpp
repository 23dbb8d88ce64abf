// Where an answer of the gateway goes, with the headers that every one of them has.
#pragma once

#include <memory>
#include <string>

#include <kj/async.h>
#include <kj/compat/http.h>

#include "gateway/http/reply.hpp"
#include "gateway/http/request.hpp"
#include "gateway/memory_budget.hpp"

namespace troupe::gateway {

class responder {
 public:
  /// `origin`: of the page that asks, where it may read the answer; else empty.
  /// `memory` is charged for the response. It may be null if the response is known to be small.
  responder(kj::HttpService::Response& to, const kj::HttpHeaderTable& table, const header_names& names,
            std::string origin, std::shared_ptr<reservation> memory)
      : to_(to), table_(table), names_(names), origin_(std::move(origin)), memory_(std::move(memory)) {}

  const std::shared_ptr<reservation>& memory() const { return memory_; }
  /// Sends a complete response, or 429 if its body does not fit into the client's memory budget.
  kj::Promise<void> say(reply what) const;
  /// To a browser that asks first whether it may call from another site's page.
  kj::Promise<void> allow_call() const;
  /// An answer that comes bit by bit.
  kj::Own<kj::AsyncOutputStream> open(kj::StringPtr type) const;

 private:
  kj::HttpHeaders headers() const;

  kj::HttpService::Response& to_;
  const kj::HttpHeaderTable& table_;
  const header_names& names_;
  std::string origin_;
  std::shared_ptr<reservation> memory_;
};

}  // namespace troupe::gateway
