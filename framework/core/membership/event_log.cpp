#include "membership/event_log.hpp"

namespace troupe::membership {

void log_event(spdlog::logger& log, const membership::event& change) {
  const auto& subject = change.subject;
  const auto address = to_string(subject.address);
  switch (change.kind) {
    case membership::event_kind::joined:
      return log.info("node {} at {} has joined", subject.name, address);
    case membership::event_kind::changed:
      return log.debug("node {} at {} is {}, with {} services", subject.name, address,
                       to_string(subject.mode), subject.registration.services.size());
    case membership::event_kind::suspected:
      return log.warn("node {} at {} is suspected of having failed", subject.name, address);
    case membership::event_kind::refuted:
      return log.info("node {} at {} is alive after all", subject.name, address);
    case membership::event_kind::died:
      return log.warn("node {} at {} is dead", subject.name, address);
    case membership::event_kind::left:
      return log.info("node {} at {} has left", subject.name, address);
    case membership::event_kind::forgotten:
      return log.debug("node {} at {} was removed from the member list", subject.name, address);
  }
}

}  // namespace troupe::membership
