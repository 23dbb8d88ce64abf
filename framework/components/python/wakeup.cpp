#include "python/wakeup.hpp"

#include <cerrno>
#include <system_error>

#include <sys/eventfd.h>
#include <unistd.h>

#include <troupe/node.hpp>

namespace troupe::python {

notifier::notifier() : descriptor_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (descriptor_ < 0)
    throw start_error(
        {code::resource_exhausted, "cannot create an eventfd: " + std::generic_category().message(errno) +
                                       "; raise the limit of open files, or use fewer threads"});
}

notifier::~notifier() { ::close(descriptor_); }

void notifier::notify(std::uint64_t token) {
  std::unique_lock lock(mutex_);
  tokens_.push_back(token);
  if (tokens_.size() > 1) return;
  lock.unlock();
  ::eventfd_write(descriptor_, 1);
}

std::vector<std::uint64_t> notifier::drain() {
  if (!is_in_this_process()) return {};
  eventfd_t count = 0;
  ::eventfd_read(descriptor_, &count);
  const std::lock_guard lock(mutex_);
  return std::exchange(tokens_, {});
}

void log_queue::sink_it_(const spdlog::details::log_msg& message) {
  constexpr std::size_t max_entries = 1000;
  if (entries_.empty()) notifier_.notify(0);
  if (entries_.size() < max_entries)
    entries_.emplace_back(message.level, std::string(message.payload.data(), message.payload.size()));
  else
    ++dropped_;
}

std::optional<std::vector<log_queue::entry>> log_queue::take() {
  if (!notifier_.is_in_this_process()) return std::nullopt;
  const std::lock_guard lock(mutex_);
  if (is_closed_ && entries_.empty()) return std::nullopt;
  if (!is_closed_) (void)notifier_.drain();
  if (dropped_ > 0)
    entries_.emplace_back(spdlog::level::warn, std::to_string(std::exchange(dropped_, 0)) +
                                                   " log messages were dropped, because logging is too slow");
  return std::exchange(entries_, {});
}

void log_queue::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  notifier_.notify(0);
}

}  // namespace troupe::python
