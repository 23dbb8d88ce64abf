#include "node/certificate_watch.hpp"

#include <array>
#include <utility>

#include "runtime/clock.hpp"

namespace troupe {

namespace {

constexpr duration look_every = std::chrono::seconds(1);
constexpr std::int64_t day = 24 * 60 * 60;                          // s
constexpr std::array<std::int64_t, 4> days_before = {0, 1, 7, 30};  // the nearest first

std::int64_t seconds_until(std::int64_t end) {
  return end - static_cast<std::int64_t>(runtime::wall_seconds());
}

}  // namespace

certificate_watch::certificate_watch(net::event_loop& loop, net::tls& links, spdlog::logger& log,
                                     security::certificate_files files, const security::credentials& own)
    : loop_(loop),
      links_(links),
      log_(log),
      files_(std::move(files)),
      who_(own.who),
      begins_(own.begins),
      ends_(own.ends),
      roots_(own.roots),
      version_(own.version) {
  loop_.post([this] {
    timer_ = std::make_unique<net::timer>(loop_, [this] { look(); });
    timer_->start();
    look();
  });
}

void certificate_watch::stop(std::function<void()> ended) {
  loop_.post([this, ended = std::move(ended)] {
    timer_->stop();
    loop_.dispose(std::move(timer_));
    ended();
  });
}

std::int64_t certificate_watch::seconds_left() const { return seconds_until(ends_); }

void certificate_watch::look() {
  // Unusable files are retried even if unchanged: a certificate may not have been valid yet.
  if (auto version = security::version_of(files_); version != version_ || !problem_.empty()) {
    version_ = std::move(version);
    reload();
  }
  tell_end();
  timer_->ring_by(runtime::now() + look_every);
}

void certificate_watch::reload() {
  auto read = security::read_credentials(files_);
  std::string problem;
  if (!read)
    problem = read.error().message;
  else if (read->who != who_)
    problem = "the certificate " + files_.certificate + " is that of " + to_string(read->who) + " now";
  else if (const auto counts = security::check(*read, static_cast<std::int64_t>(runtime::wall_seconds()));
           !counts)
    problem = "nobody would take the certificate " + files_.certificate + ": " + counts.error().message;
  else if (!is_believed(*read))
    problem = "the certificate " + files_.certificate +
              " is of an authority that this node did not believe until now, as those will not that have not "
              "changed yet: first give all of them both roots";
  if (problem != std::exchange(problem_, problem) && !problem.empty())
    log_.error("this node goes on as {} with the certificate that it has: {}", to_string(who_), problem);
  if (!problem.empty()) return;
  begins_ = read->begins;
  ends_ = read->ends;
  roots_ = read->roots;
  told_days_ = 0;
  links_.use(std::move(*read));
  log_.info("the certificate {} was read again: it ends in {} days", files_.certificate,
            seconds_until(ends_) / day);
}

bool certificate_watch::is_believed(security::credentials what) const {
  what.roots = roots_;
  return static_cast<bool>(security::check(what, static_cast<std::int64_t>(runtime::wall_seconds())));
}

void certificate_watch::tell_end() {
  const auto left = seconds_until(ends_);
  if (left > (ends_ - begins_) / 3) return;
  for (const auto days : days_before) {
    if (left > days * day) continue;
    if (std::exchange(told_days_, days + 1) == days + 1) return;
    if (days == 0)
      log_.error("the certificate {} has ended: no new link takes it. Put another one there",
                 files_.certificate);
    else
      log_.warn("the certificate {} ends in {} h: put another one there, which is read without a restart",
                files_.certificate, left / 3600);
    return;
  }
}

}  // namespace troupe
