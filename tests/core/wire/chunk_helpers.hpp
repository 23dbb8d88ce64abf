// Simulates a connection that writes chunks, with a vector in place of the socket.
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>
#include <vector>

#include "wire/write_batch.hpp"

namespace troupe::wire::test {

/// Simulates one socket write of up to `chunks` chunks from `source`, and returns the number of bytes
/// appended to `output`. The socket accepts at most `max_bytes`. If that limit falls inside a chunk, the rest
/// of the chunk is appended too, because a real connection would buffer it and send it next.
template <class Source>
std::size_t append_next(Source& source, std::vector<std::byte>& output, std::size_t chunks = 1,
                        std::size_t max_bytes = std::numeric_limits<std::size_t>::max()) {
  const auto initial_size = output.size();
  wire::write_batch batch(chunks);
  source.fill(batch);
  for (const auto& piece : batch.pieces()) {
    const auto written = piece.first(std::min(piece.size(), max_bytes - (output.size() - initial_size)));
    output.insert(output.end(), written.begin(), written.end());
  }
  batch.trim_to_written(output.size() - initial_size, output);
  source.consume(batch);
  return output.size() - initial_size;
}

}  // namespace troupe::wire::test
