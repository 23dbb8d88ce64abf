#include "net/event_loop.hpp"

#include <algorithm>

#include "net/connection.hpp"
#include "net/network_fault_injector.hpp"

namespace troupe::net {

namespace {

/// Of links being established, in one poll round.
constexpr std::size_t turns_max = 4;

}  // namespace

event_loop::event_loop(loop_backend& backend) : backend_(backend) {}

event_loop::~event_loop() = default;

network_fault_injector& event_loop::faults() {
  if (!faults_) faults_ = std::make_unique<network_fault_injector>(*this);
  return *faults_;
}

void event_loop::flush() {
  // Writing may close a link, and its owner may send on another one: the list can grow meanwhile.
  for (std::size_t next = 0; next < unflushed_.size();)
    if (auto* const each = unflushed_[next++]) each->catch_up();
  unflushed_.clear();
}

bool event_loop::establish(connection& which) {
  if (turns_ == turns_max) return unestablished_.push_back(&which), false;
  if (turns_++ == 0) post([this] { next_turns(); });
  which.establish();
  return true;
}

void event_loop::next_turns() {
  turns_ = 0;
  while (!unestablished_.empty() && turns_ < turns_max) {
    auto* const next = unestablished_.front();
    unestablished_.pop_front();
    if (next != nullptr) establish(*next);
  }
  flush();
}

void event_loop::forget(connection& which) {
  std::replace(unflushed_.begin(), unflushed_.end(), &which, static_cast<connection*>(nullptr));
  std::replace(unestablished_.begin(), unestablished_.end(), &which, static_cast<connection*>(nullptr));
}

}  // namespace troupe::net
