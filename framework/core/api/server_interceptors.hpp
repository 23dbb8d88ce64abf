// The server interceptors of one service instance. Not thread-safe: only that instance's actor may use them.
#pragma once

#include <exception>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/interceptor.hpp>
#include <troupe/service.hpp>

namespace troupe {

class server_interceptors {
 public:
  using list = std::vector<std::shared_ptr<server_interceptor>>;

  /// The operations that interception needs from the object that runs the service's handlers.
  class error_handler {
   public:
    /// Fails the request with the error that corresponds to `exception`.
    virtual void fail_with_exception(context& ctx, const std::exception_ptr& exception) = 0;
    /// Logs `message` with the request's method and caller, at a limited rate.
    virtual void log_failure(context& ctx, const std::string& message) = 0;

   protected:
    ~error_handler() = default;
  };

  /// `errors` must outlive this object.
  server_interceptors(list interceptors, error_handler& errors)
      : interceptors_(std::move(interceptors)), errors_(errors) {}

  bool empty() const { return interceptors_.empty(); }
  /// Runs the request of `ctx` through the interceptors and its handler in `instance`.
  task<> serve(context& ctx, service& instance) const;

 private:
  class chain;
  class request_view;

  list interceptors_;
  error_handler& errors_;
};

}  // namespace troupe
