#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <utility>

#include <troupe/detail/wire/message_builder.hpp>

namespace troupe::wire {

namespace {

// Messages double up to this size, and then grow by 25%.
constexpr std::uint32_t doubled_until = (64u << 10) / sizeof(capnp::word);

}  // namespace

void message_builder::release::operator()(capnp::word* words) const noexcept { std::free(words); }

message_builder::memory message_builder::zeroed(std::size_t words) {
  auto* const made = static_cast<capnp::word*>(std::calloc(words, sizeof(capnp::word)));
  if (made == nullptr) throw std::bad_alloc();
  return memory(made);
}

kj::ArrayPtr<capnp::word> message_builder::allocateSegment(capnp::uint least) {
  if (allocated_ == 0 && least <= first_words_) {
    allocated_ = first_words_;
    return {first_, first_words_};
  }
  const auto usual = allocated_ <= doubled_until ? std::max(allocated_, first_words_) : allocated_ / 4;
  const auto words = std::max(least, usual);
  more_ = std::make_unique<piece>(piece{zeroed(words), std::move(more_)});
  allocated_ += words;
  return {more_->words.get(), words};
}

}  // namespace troupe::wire
