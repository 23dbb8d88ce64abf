// The bytes of partly received messages on a group of links, and which of those links may be read.
//
// A partial message frees its memory only when it is complete. If all links were paused at a limit, none
// could complete one. So the link that holds the most never waits. When another link becomes the
// largest, the sum over the rest does not grow. The group therefore holds at most its limit plus what one
// link holds, and one more read for each link. Sans-IO; not thread-safe.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>

namespace troupe::server {

class partial_messages {
 public:
  struct entry {
    std::size_t bytes = 0;
    std::uint64_t link = 0;

    friend auto operator<=>(const entry&, const entry&) = default;
  };

  /// The link held `before` bytes, and now holds `after`.
  void update(std::uint64_t link, std::size_t before, std::size_t after) {
    links_.erase({before, link});
    if (after > 0) links_.insert({after, link});
    bytes_ = bytes_ - before + after;
  }

  std::size_t bytes() const { return bytes_; }
  /// All zero if no link holds anything.
  entry largest() const { return links_.empty() ? entry{} : *links_.rbegin(); }
  /// Whether `link` must wait, given that all links but the largest may hold `bytes_max` together. A link
  /// without a partial message never waits, so small messages keep flowing.
  bool must_wait(const entry& link, std::size_t bytes_max) const {
    return link.bytes > 0 && link != largest() && bytes_ - largest().bytes > bytes_max;
  }

 private:
  std::set<entry> links_;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::server
