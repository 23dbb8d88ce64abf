#include "server/outbox.hpp"

#include <utility>

namespace troupe::server {

void outbox::open(std::function<void()> wake, std::function<void(item)> taken,
                  std::function<void(stream_part)> heard) {
  home_ = std::this_thread::get_id();
  taken_ = std::move(taken);
  heard_ = std::move(heard);
  others_.open(wake);
  parts_.open(std::move(wake));
}

void outbox::put(item answered) {
  if (std::this_thread::get_id() != home_) return others_.post(std::move(answered));
  if (taken_) taken_(std::move(answered));
}

void outbox::say(stream_part part) {
  if (std::this_thread::get_id() != home_) return parts_.post(std::move(part));
  if (heard_) heard_(std::move(part));
}

void outbox::take(std::vector<stream_part>& said, std::vector<item>& answered) {
  others_.take(answered);  // first: what comes between both is said by those that go on
  parts_.take(said);
}

void outbox::close() {
  taken_ = nullptr;
  heard_ = nullptr;
  (void)others_.close();
  (void)parts_.close();
}

}  // namespace troupe::server
