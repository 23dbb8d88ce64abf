// What a virtual actor, its state and its contexts ask of the activation that they belong to.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include <capnp/any.h>

#include <troupe/schedule.hpp>
#include <troupe/task.hpp>

namespace troupe {

/// Each as what calls it has it: virtual_actor.hpp, state.hpp, context.hpp.
class activation_context {
 public:
  virtual capnp::AnyPointer::Reader state() const = 0;
  /// `change` gets a copy of the state, at once.
  virtual task<> save(const std::function<void(capnp::AnyPointer::Builder)>& change) = 0;
  // Without a schedule it is cancelled.
  virtual void set_timer(std::string_view name, std::optional<schedule> when) = 0;
  virtual void set_reminder(std::string_view name, std::optional<schedule> when) = 0;
  virtual void spawn(task<> what) = 0;

 protected:
  ~activation_context() = default;
};

}  // namespace troupe
