#include "net/network_fault_injector.hpp"

#include <algorithm>
#include <utility>

#include "base/glob.hpp"
#include "net/clock.hpp"
#include "wire/hello.hpp"

namespace troupe::net {

namespace {

constexpr duration resent_after = 200ms;  // Linux's least retransmission timeout
constexpr duration resent_after_max = 4s;
constexpr std::uint64_t held_bytes_max = 4u << 20;  // of a link: then its sender waits, as for a window
constexpr std::size_t held_packets_max = 4096;

/// Empty where it is no hello.
std::string name_in_hello(const wire::frame& first) {
  const auto opened = wire::open(first, {});
  if (!opened || (*opened)->kind() != wire::frame_kind::hello) return {};
  const auto hello = wire::read_hello(**opened);
  return hello ? hello->name : std::string();
}

}  // namespace

network_fault_injector::network_fault_injector(event_loop& loop)
    : loop_(loop), random_(to_micros(now().time_since_epoch())) {}

void network_fault_injector::set(const std::string& name, const endpoint& address,
                                 const network_fault& what) {
  if (what == network_fault{}) return end(name);
  ways_[name] = {address, what};
  arm();
}

void network_fault_injector::end(std::string_view names) {
  std::erase_if(ways_, [names](const auto& each) { return matches(names, each.first); });
  for (auto& held : links_)
    if (fault_of(held.of->peer_name, held.of->peer()) == network_fault{})
      for (auto& each : held.batches) each.due = {};
  arm();
}

network_fault network_fault_injector::fault_of(const std::string& name, const endpoint& from) const {
  for (const auto& [whose, each] : ways_)
    if (whose == name || each.from == from) return each.fault;
  return {};
}

network_fault_injector::held_link* network_fault_injector::find(const connection& which) {
  for (auto& each : links_)
    if (each.of == &which) return &each;
  return nullptr;
}

// --- Holding -------------------------------------------------------------------------------------------

bool network_fault_injector::hold(connection& of, std::vector<wire::frame>& frames) {
  if (of.peer_name.empty() && !ways_.empty()) of.peer_name = name_in_hello(frames.front());
  const auto fault = fault_of(of.peer_name, of.peer());
  auto due = now() + fault.delay;
  for (auto wait = resent_after; !fault.is_cut() && wait < resent_after_max && loses(fault); wait *= 2)
    due += wait;
  auto* held = find(of);
  if (held == nullptr && !fault.is_cut() && due <= now()) return false;
  if (held == nullptr) held = &links_.emplace_back(held_link{&of});
  held->batches.push_back({due, std::exchange(frames, {}), of.received_bytes()});
  // What follows a hello may be long, which only a link that has been introduced takes.
  if (of.is_of_stranger() || of.received_bytes() - held->batches.front().up_to > held_bytes_max) hold_end(of);
  arm();
  return true;
}

bool network_fault_injector::hold_end(connection& of) {
  auto* const held = find(of);
  if (held == nullptr) return false;
  held->is_paused = true;
  of.pause_reading();
  return true;
}

bool network_fault_injector::hold(datagram_socket& of, std::span<const std::byte> packet,
                                  const endpoint& from) {
  const auto fault = fault_of({}, from);
  if (loses(fault)) return true;
  if (fault.delay <= 0s) return false;
  if (packets_.size() < held_packets_max)
    packets_.emplace(now() + fault.delay, held_packet{&of, {packet.begin(), packet.end()}, from});
  arm();
  return true;
}

void network_fault_injector::forget(const watched_fd& which) {
  std::erase_if(links_, [&](const held_link& each) { return each.of == &which; });
  std::erase_if(packets_, [&](const auto& each) { return each.second.of == &which; });
  arm();
}

// --- Delivering ----------------------------------------------------------------------------------------

time_point network_fault_injector::due_of(const held_link& held) const {
  return fault_of(held.of->peer_name, held.of->peer()).is_cut() ? never : held.batches.front().due;
}

// Whoever is told may close any link: nothing of the lists is held meanwhile.
void network_fault_injector::deliver_due() {
  const auto at = now();
  while (!packets_.empty() && packets_.begin()->first <= at) {
    const auto packet = std::move(packets_.extract(packets_.begin()).mapped());
    packet.of->deliver(packet.bytes, packet.from);
  }
  const auto is_due = [&](const held_link& each) { return due_of(each) <= at; };
  for (;;) {
    const auto held = std::find_if(links_.begin(), links_.end(), is_due);
    if (held == links_.end()) return arm();
    auto& to = *held->of;
    auto frames = std::move(held->batches.front().frames);
    held->batches.pop_front();
    if (std::exchange(held->is_paused, false)) to.resume_reading();
    if (held->batches.empty()) links_.erase(held);
    to.deliver(frames);
  }
}

void network_fault_injector::arm() {
  auto next = packets_.empty() ? never : packets_.begin()->first;
  for (const auto& each : links_) next = std::min(next, due_of(each));
  if (next == never) {
    if (timer_) timer_->stop();
    return loop_.dispose(std::move(timer_));
  }
  if (!timer_) {
    timer_ = std::make_unique<timer>(loop_, [this] { deliver_due(); });
    timer_->start();
  }
  timer_->ring_by(next);
}

}  // namespace troupe::net
