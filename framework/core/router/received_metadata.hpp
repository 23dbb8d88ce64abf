// The headers and trailers that a caller has received. The event loop sets each list once, and the caller may
// read them on any thread, also while its stream is still open.
#pragma once

#include <atomic>
#include <utility>

#include "base/rpc/metadata.hpp"

namespace troupe::router {

class received_metadata {
 public:
  received_metadata() = default;
  received_metadata(const received_metadata&) = delete;
  received_metadata& operator=(const received_metadata&) = delete;
  ~received_metadata() {
    delete headers_.load();
    delete trailers_.load();
  }

  /// These return an empty list until it has been set. The references are valid as long as this object.
  const metadata_list& headers() const { return read(headers_); }
  const metadata_list& trailers() const { return read(trailers_); }

  /// Sets the lists that are still empty.
  void set(rpc::response_metadata metadata) {
    write(headers_, metadata.headers);
    write(trailers_, metadata.trailers);
  }

 private:
  using slot = std::atomic<const metadata_list*>;

  static const metadata_list& read(const slot& source) {
    const auto* const entries = source.load();
    return entries != nullptr ? *entries : rpc::no_metadata();
  }
  static void write(slot& target, metadata_list& entries) {
    if (!entries.empty() && target.load() == nullptr) target = new metadata_list(std::move(entries));
  }

  slot headers_{nullptr}, trailers_{nullptr};
};

}  // namespace troupe::router
