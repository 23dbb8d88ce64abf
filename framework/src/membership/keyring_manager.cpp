#include "membership/keyring_manager.hpp"

#include <utility>

#include "os/thread.hpp"
#include "runtime/clock.hpp"
#include "security/keyring_file.hpp"

namespace troupe::membership {

namespace {

std::string summary(const security::keyring& keys) {
  std::string text;
  for (const auto& one : keys.entries())
    text += (text.empty() ? "" : ", ") + to_string(one.id) + " " +
            (&one == keys.primary() ? "primary" : std::string(to_string(one.standing)));
  return text;
}

}  // namespace

keyring_manager::keyring_manager(const runtime::node_context& shared, const gossip_options& options,
                                 runtime::poster later)
    : shared_(shared),
      later_(std::move(later)),
      // An observer comes and goes: the file is a member's, which keeps it itself.
      file_(options.role == role::member ? options.keyring : std::string()),
      changed_(options.ring_changed),
      seal_(shared.self, shared.name, shared.cluster, options.keys, options.core.max_members, *this) {
  if (options.plainly_too) seal_.take_plain();
  look_at_age();
}

keyring_manager::~keyring_manager() {
  if (writer_.joinable()) writer_.join();
}

void keyring_manager::announce() const {
  if (!seal_.on()) {
    if (!shared_.address.is_loopback())
      shared_.log->warn("this node is insecure: whoever reaches {} can read, call and stop what is here",
                        to_string(shared_.address));
    return;
  }
  shared_.log->info("links and gossip are private; keys: {}", summary(seal_.keys()));
}

result<std::string> keyring_manager::obey(security::bytes_view order) {
  return seal_.obey(order, runtime::wall_seconds());
}

void keyring_manager::look_at_age() { seal_.look_at_age(runtime::wall_seconds()); }

void keyring_manager::on_notice(severity how, const std::string& text) {
  const auto level = how == severity::error     ? spdlog::level::err
                     : how == severity::warning ? spdlog::level::warn
                                                : spdlog::level::info;
  shared_.log->log(level, "{}", text);
}

void keyring_manager::on_ring_changed(const security::keyring& now) {
  shared_.log->info("keys: {}", summary(now));
  changed_(now);
  if (now.primary() == nullptr)
    shared_.log->error("every key was called stolen: this node is cut off until it gets a key by hand");
  keep();
}

/// In a thread of its own, as disks take as long as they please; one at a time.
void keyring_manager::keep() {
  if (file_.empty()) return;
  if (writing_ != writing::idle) {
    writing_ = writing::busy_and_outdated;
    return;
  }
  if (writer_.joinable()) writer_.join();
  writing_ = writing::busy;
  const auto write = [this, file = file_, ring = seal_.keys(), later = later_] {
    const auto written = security::write_ring_file(file, ring);
    later([this, problem = written ? std::string() : written.error().message] {
      write_problem_ = problem;
      if (!problem.empty()) shared_.log->error("{}: this node would come back with its old keys", problem);
      if (std::exchange(writing_, writing::idle) == writing::busy_and_outdated) keep();
    });
  };
  try {
    writer_ = os::start_thread("keyring writer", write);
  } catch (const os::thread_error& failure) {
    shared_.log->error("{}; writing {} on the event loop instead", failure.what(), file_);
    write();
  }
}

keyring_manager::report keyring_manager::inspect() const {
  report now{seal_.keys().entries(), {}, file_, write_problem_};
  if (const auto* primary = seal_.keys().primary()) now.primary = primary->id;
  for (auto& one : now.keys) one.secret.reset();
  return now;
}

}  // namespace troupe::membership
