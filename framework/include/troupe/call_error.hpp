// The error of a failed call, as returned by `reply.error()`. In addition to the status code and message, it
// lists every attempt and reports whether the call may have been executed.
#pragma once

#include <string>
#include <vector>

#include <troupe/error_details.hpp>
#include <troupe/method_traits.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe {

/// One attempt of a failed call, formatted for logs.
struct call_attempt {
  std::string node;     // the node's name, such as "cart-2"
  std::string address;  // the node's address, such as "127.0.0.1:7102"
  double score = 0;     // the replica's load-balancing score when it was picked; lower is better
  duration elapsed{0};
  std::string outcome;  // how the attempt ended, and why the call was or was not retried
};

struct call_error : error {
  std::string target;   // the service and method, such as "shop.Cart.checkout"
  std::string call_id;  // the ID to pass to `troupe explain`; empty if the call never started
  duration elapsed{0};
  duration timeout{0};
  std::vector<call_attempt> attempts;
  std::string hint;  // a suggested fix; may be empty
  /// If false, no handler ran for this call, so it is safe to retry even if the method is not idempotent.
  /// True if any attempt got a handler's response (even an error) or has an unknown outcome, or if a stream
  /// had started. Do not infer this from `code`, which describes only the last attempt.
  bool may_have_executed = true;
  /// Whether retrying the call is advisable. It is `do_not_retry` if the whole service is overloaded, or if
  /// the caller has exceeded a rate limit.
  rpc::retry_advice advice = rpc::retry_advice::may_retry;
  /// The typed error that the handler returned, if any. Read it with `details.as<Type>()`. It is always empty
  /// for errors that Troupe itself produces, such as a timeout.
  error_details details{};
  /// If a replica's rate limit rejected the call, the time until that replica admits the caller's next
  /// request, at most 24 h. Otherwise 0.
  duration retry_after{0};
  /// True if a handler wrote `message` for its caller, with `ctx.fail(code, message)` or `application_error`.
  /// By default, a gateway shows no other message to external clients.
  bool is_message_public = false;
  /// True if `message` quotes an exception of this process, as of a client interceptor. A handler that passes
  /// the error on shows that message only to the callers that may read its own exceptions.
  bool has_exception_text = false;

  /// Formats the error for a log, with one line per attempt:
  ///
  ///   shop.Cart.checkout UNAVAILABLE after 2 attempts, 158 ms of 300 ms: ...
  ///     1  cart-2  127.0.0.1:7102  score 0.31   38 ms  rejected, not executed: overloaded -> retried ...
  ///     2  cart-1  127.0.0.1:7101  score 0.44  120 ms  no response: connection lost ... -> not retried ...
  ///     call: 0f3c91d2a7b4e865-1000001
  ///     hint: ...
  std::string explain() const;
};

}  // namespace troupe
