#include "router/calls/timer_wheel.hpp"

#include <algorithm>
#include <bit>

namespace troupe::router {

namespace {

std::int64_t floor_tick(time_point time) {
  const auto since_epoch = time.time_since_epoch();
  return since_epoch / timer_wheel::tick - (since_epoch % timer_wheel::tick < duration{0} ? 1 : 0);
}

}  // namespace

timer_wheel::timer_wheel(time_point now) : current_tick_(floor_tick(now)) { heads_.fill(nil); }

void timer_wheel::arm(std::uint32_t index, time_point due) {
  if (index >= timers_.size()) timers_.resize(std::max<std::size_t>(index + 1, timers_.size() * 2));
  if (timers_[index].tick >= 0) unlink(index);
  const std::int64_t rounded = due == never ? floor_tick(due) : floor_tick(due + (tick - duration{1}));
  const std::int64_t due_tick = std::max(rounded, current_tick_ + 1);
  const std::uint32_t slot = slot_of(due_tick);
  timers_[index] = {nil, heads_[slot], due_tick};
  if (heads_[slot] != nil) timers_[heads_[slot]].previous = index;
  heads_[slot] = index;
  occupied_[slot / 64] |= std::uint64_t{1} << (slot % 64);
  occupied_words_ |= std::uint64_t{1} << (slot / 64);
}

void timer_wheel::disarm(std::uint32_t index) {
  if (index < timers_.size() && timers_[index].tick >= 0) unlink(index);
}

void timer_wheel::unlink(std::uint32_t index) {
  timer& armed = timers_[index];
  const std::uint32_t slot = slot_of(armed.tick);
  if (armed.next != nil) timers_[armed.next].previous = armed.previous;
  if (armed.previous != nil) {
    timers_[armed.previous].next = armed.next;
  } else {
    heads_[slot] = armed.next;
    if (armed.next == nil) {
      occupied_[slot / 64] &= ~(std::uint64_t{1} << (slot % 64));
      if (occupied_[slot / 64] == 0) occupied_words_ &= ~(std::uint64_t{1} << (slot / 64));
    }
  }
  armed = timer{};
}

std::int64_t timer_wheel::next_tick() const {
  if (occupied_words_ == 0) return -1;
  const std::uint32_t first = slot_of(current_tick_ + 1);
  const std::uint32_t word = first / 64;
  std::uint32_t found = 0;
  if (const std::uint64_t later_bits = occupied_[word] >> (first % 64); later_bits != 0) {
    found = first + static_cast<std::uint32_t>(std::countr_zero(later_bits));
  } else {
    // Find the next nonzero word of `occupied_`, wrapping around. `occupied_words_` has one bit per nonzero
    // word. Rotate it so that the search starts at the next word and ends at this one.
    const auto rotated = std::rotr(occupied_words_, static_cast<int>((word + 1) % 64));
    const std::uint32_t next_word =
        (word + 1 + static_cast<std::uint32_t>(std::countr_zero(rotated))) % word_count;
    found = next_word * 64 + static_cast<std::uint32_t>(std::countr_zero(occupied_[next_word]));
  }
  return current_tick_ + 1 + ((found + slot_count - first) % slot_count);
}

time_point timer_wheel::next_deadline() const {
  const std::int64_t next = next_tick();
  return next < 0 ? never : time_point{next * tick};
}

void timer_wheel::sweep(std::uint32_t slot, std::int64_t until, std::vector<std::uint32_t>& due) {
  for (std::uint32_t index = heads_[slot]; index != nil;) {
    const std::uint32_t next = timers_[index].next;
    if (timers_[index].tick <= until) {
      unlink(index);
      due.push_back(index);
    }
    index = next;
  }
}

void timer_wheel::advance(time_point now, std::vector<std::uint32_t>& due) {
  const std::int64_t target = floor_tick(now);
  const std::int64_t elapsed_ticks = target - current_tick_;
  if (elapsed_ticks >= slot_count) {  // at least one full revolution has passed, so visit every slot once
    for (std::uint32_t slot = 0; slot < slot_count; ++slot)
      if (heads_[slot] != nil) sweep(slot, target, due);
    current_tick_ = target;
    return;
  }
  while (current_tick_ < target) {
    const std::int64_t next = next_tick();
    if (next < 0 || next > target) break;
    current_tick_ = next;
    sweep(slot_of(next), target, due);
  }
  current_tick_ = std::max(current_tick_, target);
}

}  // namespace troupe::router
