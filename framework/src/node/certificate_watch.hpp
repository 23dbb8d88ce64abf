// Keeps the certificate of a running node as its file has it, and tells in time when it ends.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <troupe/detail/runtime/logger.hpp>

#include "net/event_loop.hpp"
#include "net/timer.hpp"
#include "net/tls.hpp"
#include "security/credentials.hpp"

namespace troupe {

class certificate_watch {
 public:
  /// Looks at the files every second from now on. All but `own` and `files` outlive this.
  certificate_watch(net::event_loop& loop, net::tls& links, spdlog::logger& log,
                    security::certificate_files files, const security::credentials& own);

  /// Until its end; negative after it. On the event loop.
  std::int64_t seconds_left() const;
  /// From any thread; `ended` is called on the event loop's. This stays until then.
  void stop(std::function<void()> ended);

 private:
  void look();
  void reload();
  /// Whether it counts for who believes what this node has believed until now.
  bool is_believed(security::credentials what) const;
  /// Says it 30, 7 and 1 day before, and at the end; of a short life not before its last third.
  void tell_end();

  net::event_loop& loop_;
  net::tls& links_;
  spdlog::logger& log_;
  security::certificate_files files_;
  principal who_;
  std::int64_t begins_, ends_;
  std::vector<security::certificate> roots_;
  std::string problem_;         // of the file as it is now
  std::int64_t told_days_ = 0;  // how many were left when that was said; 0: not yet
  std::string version_;         // of the files when they were last read
  std::unique_ptr<net::timer> timer_;
};

}  // namespace troupe
