#include "progress.hpp"

#include <cstdio>

#include <unistd.h>

namespace troupe::simulator {

namespace {

constexpr std::size_t bar_width = 30;
constexpr std::size_t text_width = 40;

}  // namespace

progress::progress(std::size_t steps)
    : steps_(steps == 0 ? 1 : steps),
      is_visible_(::isatty(STDERR_FILENO) == 1),
      started_(std::chrono::steady_clock::now()) {}

progress::~progress() {
  if (is_visible_) std::fprintf(stderr, "\r\x1b[K");
}

void progress::advance(const std::string& label) {
  const std::lock_guard lock(mutex_);
  ++completed_steps_;
  if (!is_visible_) return;
  const std::size_t filled = completed_steps_ * bar_width / steps_;
  const double elapsed_s = std::chrono::duration<double>(std::chrono::steady_clock::now() - started_).count();
  const double remaining_s =
      elapsed_s / static_cast<double>(completed_steps_) * static_cast<double>(steps_ - completed_steps_);
  std::fprintf(stderr, "\r\x1b[K[%s%s] %zu/%zu, %.0f s left  %s", std::string(filled, '#').c_str(),
               std::string(bar_width - filled, '.').c_str(), completed_steps_, steps_, remaining_s,
               label.substr(0, text_width).c_str());
  std::fflush(stderr);
}

}  // namespace troupe::simulator
