// The common base class of all services. To implement a service, derive from the class generated for its
// interface, override its methods, and pass your class to `node::host`.
//
//   class greeter final : public hello::GreeterService {
//     troupe::task<> greet(troupe::context&, GreetParams::Reader params,
//                          GreetResults::Builder results) override {
//       results.setGreeting("Hello, " + std::string(params.getName().cStr()));
//       co_return;
//     }
//   };
#pragma once

#include <cstdint>
#include <string_view>

#include <capnp/any.h>

#include <troupe/context.hpp>
#include <troupe/interface.hpp>
#include <troupe/task.hpp>

namespace troupe {

/// A service is an actor: only one of its handlers runs at a time, until that handler finishes or suspends.
/// Its data members therefore need no locks, but other handlers may change them during a `co_await`. The
/// constructor and the destructor also run on the actor.
class service {
 public:
  service() = default;
  service(const service&) = delete;
  service& operator=(const service&) = delete;
  virtual ~service() = default;

  /// `interface` describes the service's methods, and `dispatch` runs the handler for one request. The
  /// generated base class of each service implements both.
  virtual const interface_descriptor& interface() const = 0;
  virtual task<> dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                          capnp::AnyPointer::Reader params, capnp::AnyPointer::Builder results) = 0;
};

/// Rejects the request with UNIMPLEMENTED. This is the default implementation of every generated method. The
/// caller may retry on another replica that implements the method.
inline task<> unimplemented(context& ctx, std::string_view method) {
  ctx.reject(code::unimplemented, std::string(method) + " is not implemented");
  co_return;
}

}  // namespace troupe
