// A non-owning reference to a callable, like C++26's `std::function_ref`. It lets a template pass a lambda to
// a function in the library without allocating.
#pragma once

#include <concepts>
#include <memory>
#include <utility>

namespace troupe::detail {

template <class Signature>
class function_ref;

/// Use it only as a parameter, because the callable must outlive it.
template <class Result, class... Arguments>
class function_ref<Result(Arguments...)> {
 public:
  template <class Callable>
  requires(!std::same_as<Callable, function_ref>) function_ref(const Callable& callable)
      : callable_(std::addressof(callable)), call_([](const void* erased, Arguments... arguments) -> Result {
          return (*static_cast<const Callable*>(erased))(std::forward<Arguments>(arguments)...);
        }) {}

  Result operator()(Arguments... arguments) const {
    return call_(callable_, std::forward<Arguments>(arguments)...);
  }

 private:
  const void* callable_;
  Result (*call_)(const void*, Arguments...);
};

}  // namespace troupe::detail
