// Loads the documents to index: all plain-text files under a set of directories. Every shard lists the same
// files and keeps only its own, so no coordinator has to distribute them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace search {

struct document {
  std::string path;
  std::string text;  // valid UTF-8, no NUL
};

/// Limits that keep startup to about a second, however large the directories are.
struct corpus_limits {
  std::size_t max_documents = 4000;
  std::uintmax_t max_total_bytes = 20u << 20;  // for all documents together
  std::uintmax_t max_file_bytes = 256 << 10;   // larger files are skipped
};

/// Identifies shard `number` out of `count` shards. REQUIRES: `number < count`.
struct shard_spec {
  unsigned number = 0;
  unsigned count = 1;
};

/// Returns the shard, from 0 to `shard_count - 1`, that holds the document at `path`. The result is the same
/// on every node.
unsigned shard_of(std::string_view path, unsigned shard_count);

/// Returns the license and documentation directories found on Debian systems. Throws `std::runtime_error` if
/// none of them exists.
std::vector<std::filesystem::path> default_directories();

/// Returns the documents of one shard, without duplicates. If a directory exceeds `limits`, a uniform sample
/// of it is used, which is the same in every process. Throws `std::runtime_error` if a directory cannot be
/// read or no directory contains a usable file.
std::vector<document> read_corpus(const std::vector<std::filesystem::path>& directories, shard_spec spec,
                                  const corpus_limits& limits = {});

}  // namespace search
