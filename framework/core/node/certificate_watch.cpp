#include "node/certificate_watch.hpp"

#include <array>
#include <utility>

#include "node/admin/policy_manager.hpp"
#include "node/keyring_loader.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

constexpr duration poll_interval = std::chrono::seconds(1);
constexpr std::int64_t seconds_per_day = 24 * 60 * 60;
constexpr std::array<std::int64_t, 4> warning_days = {0, 1, 7, 30};  // must be ascending

std::int64_t unix_seconds() { return static_cast<std::int64_t>(runtime::wall_seconds()); }

}  // namespace

certificate_watch::certificate_watch(managed_node& node, tls_contexts& contexts,
                                     const security::credentials& current)
    : node_(node),
      tls_(contexts),
      log_(*node.shared->log),
      files_(certificate_files_of(node.options.trust)),
      principal_(current.subject),
      roots_(current.roots),
      files_version_(current.version),
      timer_(std::make_unique<net::timer>(node.shared->engine.loop(), [this] { poll_files(); })) {
  set_validity(current);
  node.shared->engine.loop().post([this] {
    timer_->start();
    poll_files();
  });
}

void certificate_watch::stop() {
  timer_->stop();
  node_.shared->engine.loop().dispose(std::move(timer_));
}

std::int64_t certificate_watch::seconds_left() const { return validity_.not_after - unix_seconds(); }

void certificate_watch::set_validity(const security::credentials& current) {
  validity_ = {current.not_before, current.not_after};
  node_.certificates.set("certificate", validity_);
}

void certificate_watch::poll_files() {
  // After a failed reload, try again even if the files are unchanged, because the new certificate's validity
  // period may have begun since.
  if (auto version = security::version_of(files_); version != files_version_ || !reload_error_.empty()) {
    files_version_ = std::move(version);
    reload();
  }
  warn_about_expiry();
  timer_->fire_by(runtime::now() + poll_interval);
}

void certificate_watch::reload() {
  auto loaded = security::read_credentials(files_);
  std::string failure;
  if (!loaded)
    failure = loaded.error().message;
  else if (loaded->subject != principal_)
    failure = "certificate " + files_.certificate + " now belongs to another principal, " +
              to_string(loaded->subject);
  else if (const auto validity = security::verify_chain(*loaded, unix_seconds()); !validity)
    failure = "peers would reject certificate " + files_.certificate + ": " + validity.error().message;
  else if (!is_trusted_by_current_roots(*loaded))
    failure = "certificate " + files_.certificate +
              " is signed by a CA that this node does not trust yet, so nodes that have not been updated "
              "would reject it; first distribute both CA certificates to all nodes";
  if (failure != std::exchange(reload_error_, failure) && !failure.empty())
    log_.error("certificate reload failed, so this node keeps its current certificate for {}: {}",
               to_string(principal_), failure);
  if (!failure.empty()) return;
  set_validity(*loaded);
  roots_ = loaded->roots;
  node_.policies().set_trust_anchors(roots_);
  last_warning_ = 0;
  tls_.update([credentials = std::move(*loaded)](net::tls& tls) {
    tls.set_credentials(credentials, runtime::wall_time() / 1s);
  });
  log_.info("reloaded certificate {}, which expires in {} days", files_.certificate,
            seconds_left() / seconds_per_day);
}

bool certificate_watch::is_trusted_by_current_roots(security::credentials candidate) const {
  candidate.roots = roots_;
  return static_cast<bool>(security::verify_chain(candidate, unix_seconds()));
}

void certificate_watch::warn_about_expiry() {
  if (!validity_.needs_renewal(unix_seconds())) return;
  const auto remaining_seconds = seconds_left();
  for (const auto days : warning_days) {
    if (remaining_seconds > days * seconds_per_day) continue;
    if (std::exchange(last_warning_, days + 1) == days + 1) return;
    if (days == 0)
      log_.error("certificate {} has expired, so new connections will fail; replace the file",
                 files_.certificate);
    else
      log_.warn("certificate {} expires in {} h; replace the file (no restart is needed)", files_.certificate,
                remaining_seconds / 3600);
    return;
  }
}

}  // namespace troupe
