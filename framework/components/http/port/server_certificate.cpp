#include "http/port/server_certificate.hpp"

#include <stdexcept>
#include <utility>

#include "runtime/clock.hpp"

namespace troupe::http {

server_certificate::server_certificate(const gateway::options& config, managed_node& node)
    : files_{config.certificate, config.certificate_key, config.client_ca},
      node_(node),
      loaded_version_(security::version_of(files_)) {
  if (!files_.authority.empty() && node_.shared->cluster.empty())
    throw std::runtime_error(
        "gateway.client_ca needs the cluster's name to verify client certificates; set the option 'cluster'");
  auto loaded = tls_server_config::read(files_, node_.shared->cluster);
  if (!loaded) throw std::runtime_error(loaded.error().message);
  install(*std::move(loaded));
}

void server_certificate::install(tls_server_config loaded) {
  client_authorities_.assign(loaded.trust_anchors());
  const std::lock_guard lock(mutex_);
  tls_ = std::make_shared<const tls_server_config>(std::move(loaded));
  node_.certificates.set("gateway.certificate", tls_->validity());
}

std::shared_ptr<const tls_server_config> server_certificate::current() {
  const std::lock_guard lock(mutex_);
  return tls_;
}

task<> server_certificate::run() {
  while (true) {
    co_await sleep(credential_reload_interval);
    auto version = security::version_of(files_);
    if (version == loaded_version_) continue;
    auto loaded = tls_server_config::read(files_, node_.shared->cluster);
    if (loaded) {
      install(*std::move(loaded));
      loaded_version_ = std::move(version);
      reload_error_.clear();
    } else if (std::exchange(reload_error_, loaded.error().message) != loaded.error().message) {
      node_.shared->log->warn("cannot reload the gateway's certificate, so the previous one stays in use: " +
                              reload_error_);
    }
  }
}

void server_certificate::log_rejection(const error& reason) {
  const std::lock_guard lock(mutex_);
  if (runtime::now() < next_warning_) return;
  next_warning_ = runtime::now() + 10s;
  node_.shared->log->warn("the gateway rejected a client certificate: " + reason.message);
}

}  // namespace troupe::http
