// Converts corpus statistics to and from their Cap'n Proto message.
#pragma once

#include "index.hpp"
#include "search.troupe.hpp"

namespace search {

inline statistics read_statistics(Statistics::Reader message) {
  statistics stats{message.getDocuments(), message.getWords(), {}};
  for (const auto term : message.getTerms())
    stats.document_frequency[term.getWord().cStr()] = term.getDocuments();
  return stats;
}

inline void write_statistics(const statistics& stats, Statistics::Builder message) {
  message.setDocuments(stats.documents);
  message.setWords(stats.words);
  auto terms = message.initTerms(static_cast<capnp::uint>(stats.document_frequency.size()));
  capnp::uint next = 0;
  for (const auto& [word, documents] : stats.document_frequency) {
    terms[next].setWord(word);
    terms[next++].setDocuments(documents);
  }
}

}  // namespace search
