#include "wire/chunks.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "wire/receive_buffer.hpp"

namespace troupe::wire {

// --- Out -----------------------------------------------------------------------------------------------

void chunk_writer::add(capnp::MessageBuilder& message, std::shared_ptr<const void> hold, std::uint64_t tag) {
  auto made = std::make_unique<outgoing>();
  made->tag = tag;
  made->hold = std::move(hold);
  made->number = ++last_number_;
  append_preamble(made->first, message);
  const auto segments = message.getSegmentsForOutput();
  const auto bytes_of = [](const auto& segment) {
    const auto bytes = segment.asBytes();
    return std::span(reinterpret_cast<const std::byte*>(bytes.begin()), bytes.size());
  };
  const auto first = bytes_of(segments[0]);
  made->first.insert(made->first.end(), first.begin(), first.end());
  made->left.reserve(segments.size());
  made->left.push_back(std::span<const std::byte>(made->first).subspan(header_bytes));
  for (std::size_t i = 1; i < segments.size(); ++i) made->left.push_back(bytes_of(segments[i]));
  for (const auto& each : made->left) made->bytes += each.size();
  made->words = static_cast<std::uint32_t>(made->bytes / sizeof(capnp::word));
  bytes_ += made->bytes;
  waiting_.emplace(made->bytes, std::move(made));
}

bool chunk_writer::withdraw(std::uint64_t tag, std::vector<std::byte>& out) {
  const auto waiting = std::find_if(waiting_.begin(), waiting_.end(),
                                    [tag](const auto& each) { return each.second->tag == tag; });
  if (waiting != waiting_.end()) {
    bytes_ -= waiting->first;
    waiting_.erase(waiting);
    return true;
  }
  const auto found = std::find_if(begun_.begin(), begun_.end(),
                                  [tag](const outgoing_ptr& each) { return each->tag == tag; });
  if (found == begun_.end()) return false;
  const auto gone = std::move(*found);
  begun_.erase(found);
  bytes_ -= gone->bytes;
  const std::array<std::uint32_t, 4> word = {1, chunk_magic, gone->number, 0};
  const auto bytes = std::as_bytes(std::span(word));
  out.insert(out.end(), bytes.begin(), bytes.end());
  return true;
}

std::vector<chunk_writer::outgoing_ptr>::iterator chunk_writer::next_in_turn() {
  const auto shortest = std::min_element(begun_.begin(), begun_.end(),
                                         [](const auto& a, const auto& b) { return a->bytes < b->bytes; });
  const bool may_begin = !waiting_.empty() && begun_.size() < chunked_messages_max - chunked_items_max;
  if (!may_begin || (shortest != begun_.end() && (*shortest)->bytes <= waiting_.begin()->first))
    return shortest;
  begun_.push_back(std::move(waiting_.extract(waiting_.begin()).mapped()));
  return begun_.end() - 1;
}

void chunk_writer::fill(write_batch& offer) {
  const auto& of = **next_in_turn();
  auto next = of.next;
  auto from = of.left[next];
  for (auto left = of.bytes; left > 0 && offer.takes_chunk();) {
    offer.begin_chunk(of.number, of.words);
    for (auto room = next_share(left); room > 0 && offer.takes_piece();) {
      while (from.empty()) from = of.left[++next];
      const auto size = std::min(room, from.size());
      offer.add(from.first(size));
      from = from.subspan(size);
      room -= size;
      left -= size;
    }
  }
}

void chunk_writer::pass(const write_batch& offer) {
  const auto chosen = next_in_turn();  // the same as for `fill`: nothing has changed
  auto& of = **chosen;
  auto gone = offer.bytes();
  bytes_ -= gone;
  of.bytes -= gone;
  if (of.bytes == 0) return void(begun_.erase(chosen));
  while (gone >= of.left[of.next].size()) gone -= of.left[of.next++].size();
  of.left[of.next] = of.left[of.next].subspan(gone);
}

// --- In ------------------------------------------------------------------------------------------------

result<std::size_t> chunk_reader::begin(const head& what) {
  const auto found = std::find_if(messages_.begin(), messages_.end(),
                                  [&](const incoming& each) { return each.number == what.number; });
  if (what.message == 0 && what.words == 1) {
    if (found == messages_.end()) return std::size_t{0};
    if (!found->is_discarded) bytes_ -= found->fill;
    messages_.erase(found);
    return std::size_t{0};
  }
  const auto size = (std::size_t{what.words} - 1) * sizeof(capnp::word);
  const auto whole = std::size_t{what.message} * sizeof(capnp::word);
  const auto known = found == messages_.end() ? 0 : found->fill;
  const bool fits = what.words > 1 && size <= whole_bytes_max - chunk_head_bytes && known + size <= whole &&
                    (found == messages_.end() || found->size == whole);
  if (!fits) return error{code::invalid_argument, "a chunk does not fit into its message"};
  current_ = static_cast<std::size_t>(found - messages_.begin());
  if (found != messages_.end()) return size;
  if (what.message > limits_.max_message_words())
    return error{code::resource_exhausted, "a message takes " + describe_oversize(what.message, limits_)};
  if (messages_.size() == chunked_messages_max)
    return error{code::invalid_argument, "too many long messages at once"};
  // The kernel gives the memory of it page by page, as its bytes come.
  messages_.push_back({.number = what.number, .size = whole, .slab = allocate_receive_buffer(what.message)});
  return size;
}

std::span<std::byte> chunk_reader::room(std::size_t most) {
  const auto& in = messages_[current_];
  return {in.bytes() + (in.is_discarded ? 0 : in.fill), std::min(most, in.size - in.fill)};
}

std::optional<frame> chunk_reader::took(std::size_t size) {
  auto& into = messages_[current_];
  into.fill += size;
  if (!into.is_discarded) bytes_ += size;
  if (into.fill < into.size) return std::nullopt;
  auto complete = std::move(into);
  messages_.erase(messages_.begin() + static_cast<std::ptrdiff_t>(current_));
  if (complete.is_discarded) return std::nullopt;
  bytes_ -= complete.size;
  const capnp::word* const first = complete.slab.get();
  return frame{std::move(complete.slab), {first, complete.size / sizeof(capnp::word)}};
}

void chunk_reader::filter(const partial_message_filter& keep) {
  for (auto& message : messages_) {
    if (message.is_discarded || keep({message.slab.get(), message.fill / sizeof(capnp::word)}, message.size))
      continue;
    // It holds the longest chunk's content and the head of the next chunk, which may be read with it.
    message.slab = allocate_receive_buffer(whole_bytes_max / sizeof(capnp::word));
    message.is_discarded = true;
    bytes_ -= message.fill;
  }
}

}  // namespace troupe::wire
