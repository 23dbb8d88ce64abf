// What a handler reads a stream of parameters with.
//
//   while (const auto part = co_await bytes.next()) file_.write(*part);
//   results.setSize(file_.size());
//
// Where the caller has gone, `next` throws, which ends the handler as it should: nobody waits for an answer.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <troupe/application_error.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/server/param_stream.hpp>
#include <troupe/detail/server/result_stream.hpp>
#include <troupe/stream_response.hpp>

namespace troupe {

/// Item: a struct of Cap'n Proto's, capnp::Text, capnp::Data or a list.
template <class Item>
class source {
 public:
  explicit source(context& ctx) : stream_(internal::context_access::stream(ctx)) { stream_->take_params(); }
  // No move operations, so that a source that was "moved from" stays valid.
  source(const source&) = default;
  source& operator=(const source&) = default;

  /// The next item; none: its caller has sent all. One at a time, and only in the handler.
  auto next() {
    struct awaiter : internal::message_awaiter<server::param_stream> {
      using message_awaiter::message_awaiter;
      stream_item<Item> await_resume() {
        if (auto next = message()) return stream_item<Item>(std::move(next));
        if (const auto* const problem = stream_->problem())
          throw application_error(problem->code, problem->message);
        return {};
      }
    };
    if (!stream_->has_begun()) stream_->open();
    return awaiter(std::shared_ptr<server::param_stream>(stream_, stream_->params()));
  }

 private:
  std::shared_ptr<server::result_stream> stream_;
};

}  // namespace troupe
