#include "corpus.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <unordered_set>

#include <troupe/troupe.hpp>

namespace search {

namespace fs = std::filesystem;

namespace {

struct file_entry {
  std::uint64_t path_hash;
  std::string path;
  std::uintmax_t bytes;
};

/// Rules out files by extension only. `is_text` checks the contents of the remaining files.
bool has_text_extension(const fs::path& path) {
  static constexpr std::array skipped_extensions{".gz",  ".xz",  ".bz2", ".zst",  ".html", ".htm", ".css",
                                                 ".js",  ".xml", ".svg", ".json", ".png",  ".pdf", ".ps",
                                                 ".map", ".so",  ".a",   ".o",    ".pyc",  ".zip"};
  const auto extension = path.extension().string();
  return std::find(skipped_extensions.begin(), skipped_extensions.end(), extension) ==
         skipped_extensions.end();
}

void add_files(const fs::path& directory, std::uintmax_t max_file_bytes, std::vector<file_entry>& files) {
  std::error_code error;
  fs::recursive_directory_iterator entries(directory, fs::directory_options::skip_permission_denied, error);
  if (error)
    throw std::runtime_error("cannot read corpus directory " + directory.string() + ": " + error.message());
  for (; entries != fs::recursive_directory_iterator(); entries.increment(error)) {
    if (error)
      throw std::runtime_error("cannot read corpus directory " + directory.string() + ": " + error.message());
    // Skip files that cannot be read, for example because they were deleted during the scan.
    std::error_code file_error;
    if (entries->is_symlink(file_error) || !entries->is_regular_file(file_error) ||
        !has_text_extension(entries->path()))
      continue;
    const auto bytes = entries->file_size(file_error);
    if (file_error || bytes == 0 || bytes > max_file_bytes) continue;
    auto path = entries->path().string();
    const auto path_hash = troupe::hash_of(path);
    files.push_back({path_hash, std::move(path), bytes});
  }
}

/// Returns the length in bytes of the UTF-8 character at the start of `text`, or 0 if it is invalid or NUL.
std::size_t utf8_char_length(std::string_view text) {
  const auto first = static_cast<unsigned char>(text[0]);
  if (first < 0x80) return first == 0 ? 0 : 1;
  const std::size_t bytes = first >= 0xc2 && first < 0xe0   ? 2
                            : first >= 0xe0 && first < 0xf0 ? 3
                            : first >= 0xf0 && first < 0xf5 ? 4
                                                            : 0;
  if (text.size() < bytes) return 0;
  for (std::size_t i = 1; i < bytes; ++i)
    if ((static_cast<unsigned char>(text[i]) & 0xc0) != 0x80) return 0;
  return bytes;
}

bool is_text(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto length = utf8_char_length(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

std::optional<std::string> read_text(const std::string& path, std::uintmax_t bytes) {
  std::ifstream file(path, std::ios::binary);
  std::string text(static_cast<std::size_t>(bytes), '\0');
  if (!file.read(text.data(), static_cast<std::streamsize>(text.size()))) return std::nullopt;
  if (!is_text(text)) return std::nullopt;
  return text;
}

}  // namespace

unsigned shard_of(std::string_view path, unsigned shard_count) {
  return static_cast<unsigned>(troupe::mix(troupe::hash_of(path)) % shard_count);
}

std::vector<fs::path> default_directories() {
  std::vector<fs::path> directories;
  for (const auto* path : {"/usr/share/common-licenses", "/usr/share/doc", "/usr/share/perl5"})
    if (fs::is_directory(path)) directories.emplace_back(path);
  if (directories.empty())
    throw std::runtime_error(
        "neither /usr/share/common-licenses nor /usr/share/doc exists; pass a directory of text files with "
        "--corpus");
  return directories;
}

std::vector<document> read_corpus(const std::vector<fs::path>& directories, shard_spec spec,
                                  const corpus_limits& limits) {
  std::vector<document> documents;
  std::unordered_set<std::uint64_t> content_hashes;
  std::size_t files_left = limits.max_documents;
  std::uintmax_t bytes_left = limits.max_total_bytes;
  bool found_any = false;
  for (const auto& directory : directories) {
    std::vector<file_entry> files;
    add_files(directory, limits.max_file_bytes, files);
    // Sort by hash instead of by name, so that the limits leave a uniform sample of the directory.
    std::sort(files.begin(), files.end(), [](const auto& a, const auto& b) {
      return a.path_hash != b.path_hash ? a.path_hash < b.path_hash : a.path < b.path;
    });
    for (auto& file : files) {
      if (files_left == 0) break;
      if (file.bytes > bytes_left) continue;
      --files_left;
      bytes_left -= file.bytes;
      found_any = true;
      if (shard_of(file.path, spec.count) != spec.number) continue;
      auto text = read_text(file.path, file.bytes);
      if (!text || !content_hashes.insert(troupe::hash_of(*text)).second) continue;
      documents.push_back({std::move(file.path), std::move(*text)});
    }
  }
  if (!found_any)
    throw std::runtime_error("no text files found in corpus directory " + directories.front().string());
  return documents;
}

}  // namespace search
