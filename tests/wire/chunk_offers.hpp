// A connection for chunks, which is a vector.
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>
#include <vector>

#include "wire/write_batch.hpp"

namespace troupe::wire::test {

/// As a link does it: so many chunks are offered, and so many bytes taken at most. How many were appended,
/// with the rest of a chunk that has begun.
template <class Source>
std::size_t append_next(Source& from, std::vector<std::byte>& to, std::size_t chunks = 1,
                        std::size_t takes = std::numeric_limits<std::size_t>::max()) {
  const auto before = to.size();
  wire::write_batch offer(chunks);
  from.fill(offer);
  for (const auto& piece : offer.pieces()) {
    const auto taken = piece.first(std::min(piece.size(), takes - (to.size() - before)));
    to.insert(to.end(), taken.begin(), taken.end());
  }
  offer.keep_begun(to.size() - before, to);
  from.pass(offer);
  return to.size() - before;
}

}  // namespace troupe::wire::test
