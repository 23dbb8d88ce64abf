// A hashed timing wheel that holds one timer for each outgoing call.
//
// The wheel has 4,096 slots of 1 ms (Varghese and Lauck, 1987, scheme 6). Each slot is a linked list of timer
// indices, so arming and disarming are O(1) and allocate only for a new highest index. A timer that is more
// than one revolution away stays in its slot and is checked once per revolution. A bitmap of the non-empty
// slots finds the next deadline in a few instructions.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include <troupe/time.hpp>

namespace troupe::router {

class timer_wheel {
 public:
  static constexpr duration tick = 1ms;

  explicit timer_wheel(time_point now);

  /// Arms or rearms timer `index` for the first tick that is at or after `due` and later than the current
  /// tick. A timer never fires early.
  void arm(std::uint32_t index, time_point due);
  void disarm(std::uint32_t index);

  /// Disarms every timer that is due at or before `now` and appends its index to `due`. Visits only the
  /// non-empty slots.
  void advance(time_point now, std::vector<std::uint32_t>& due);

  /// Returns the time at which `advance` should next be called, or `never` if no timer is armed. The result
  /// may be early if a timer is more than one revolution away.
  time_point next_deadline() const;

 private:
  static constexpr std::uint32_t slot_count = 4096;
  static constexpr std::uint32_t word_count = slot_count / 64;
  static_assert(word_count == 64, "`occupied_words_` must have exactly one bit for each word of `occupied_`");
  static constexpr std::uint32_t nil = ~std::uint32_t{0};

  struct timer {
    std::uint32_t previous = nil;
    std::uint32_t next = nil;
    std::int64_t tick = -1;  // -1 if the timer is not armed
  };

  static std::uint32_t slot_of(std::int64_t tick_number) {
    return static_cast<std::uint32_t>(tick_number) % slot_count;
  }
  /// Returns the first tick after the current one whose slot in the wheel holds a timer, or -1 if no timer is
  /// armed.
  std::int64_t next_tick() const;
  void unlink(std::uint32_t index);
  void sweep(std::uint32_t slot, std::int64_t until, std::vector<std::uint32_t>& due);

  std::int64_t current_tick_;  // all timers due at or before this tick have fired
  std::vector<timer> timers_;
  std::array<std::uint32_t, slot_count> heads_;
  std::array<std::uint64_t, word_count> occupied_{};
  std::uint64_t occupied_words_ = 0;
};

}  // namespace troupe::router
