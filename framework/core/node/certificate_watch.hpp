// Certificate hot reload. The watch polls the node's certificate files, installs a new certificate if it is
// valid, and logs warnings as the current one approaches expiry.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <troupe/detail/logger.hpp>

#include "net/security/credentials.hpp"
#include "net/timer.hpp"
#include "node/admin/managed_node.hpp"
#include "node/tls_contexts.hpp"

namespace troupe {

class certificate_watch {
 public:
  /// Starts polling once a second. `current` is the certificate in use. The watch keeps its entry
  /// in `node.certificates` up to date. `node` and `contexts` must outlive this object.
  certificate_watch(managed_node& node, tls_contexts& contexts, const security::credentials& current);

  /// Stops polling. Must be called on the node's first event loop.
  void stop();

 private:
  void poll_files();
  void reload();
  /// Returns true if `candidate` is valid under the CA certificates that this node trusts now. Peers that
  /// have not been updated yet are assumed to trust the same CAs.
  bool is_trusted_by_current_roots(security::credentials candidate) const;
  /// Returns the seconds until the certificate expires, or a negative number if it has expired.
  std::int64_t seconds_left() const;
  void set_validity(const security::credentials& current);
  /// If the certificate needs renewal, logs once at 30, 7 and 1 days before expiry, and at expiry.
  void warn_about_expiry();

  managed_node& node_;
  tls_contexts& tls_;
  spdlog::logger& log_;
  security::certificate_files files_;
  principal principal_;
  security::validity_period validity_;
  std::vector<security::certificate> roots_;
  std::string reload_error_;  // why the current files are unusable; empty if they are fine
  /// The threshold of the last expiry warning logged, in days before expiry, plus 1. It is 0 if no warning
  /// has been logged.
  std::int64_t last_warning_ = 0;
  std::string files_version_;  // a fingerprint of the files as last read, to detect changes
  std::unique_ptr<net::timer> timer_;
};

}  // namespace troupe
