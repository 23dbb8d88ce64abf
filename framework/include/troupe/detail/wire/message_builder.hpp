// A Cap'n Proto message builder whose first segment is provided by its owner. Further segments are allocated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include <capnp/message.h>

namespace troupe::wire {

class message_builder final : public capnp::MessageBuilder {
 public:
  /// `first` is zeroed, and lives as long.
  explicit message_builder(kj::ArrayPtr<capnp::word> first)
      : first_(first.begin()), first_words_(static_cast<std::uint32_t>(first.size())) {}
  ~message_builder() override = default;

 private:
  struct release {
    void operator()(capnp::word* words) const noexcept;
  };
  using memory = std::unique_ptr<capnp::word[], release>;
  /// A list, as each request and each answer has one, and hardly any has a piece.
  struct piece {
    memory words;
    std::unique_ptr<piece> before;
  };

  static memory zeroed(std::size_t words);
  kj::ArrayPtr<capnp::word> allocateSegment(capnp::uint least) override;

  capnp::word* first_;
  std::uint32_t first_words_;
  std::uint32_t allocated_ = 0;  // words, in all
  std::unique_ptr<piece> more_;  // the last one
};

}  // namespace troupe::wire
