#include <utility>

#include <systemd/sd-daemon.h>

#include <troupe/node/service_manager.hpp>

namespace troupe {

service_manager::service_manager(std::function<void(std::function<void()>)> post)
    : post_(std::move(post)), is_watched_(::sd_watchdog_enabled(0, nullptr) > 0) {}

void service_manager::say_ready() { ::sd_notify(0, "READY=1"); }

void service_manager::say_stopping() { ::sd_notify(0, "STOPPING=1"); }

void service_manager::vouch() {
  if (!is_watched_ || !turned_->exchange(false)) return;
  ::sd_notify(0, "WATCHDOG=1");
  post_([turned = turned_] { *turned = true; });
}

}  // namespace troupe
