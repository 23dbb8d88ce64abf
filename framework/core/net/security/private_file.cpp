#include "net/security/private_file.hpp"

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <openssl/crypto.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/redaction.hpp"

namespace troupe::security {

namespace {

constexpr std::size_t max_file_bytes = 1 << 20;

class open_file {
 public:
  open_file(const std::string& path, int flags) : fd_(::open(path.c_str(), flags | O_CLOEXEC, 0600)) {}
  ~open_file() {
    if (fd_ >= 0) ::close(fd_);
  }
  open_file(const open_file&) = delete;
  open_file& operator=(const open_file&) = delete;
  int fd() const { return fd_; }
  explicit operator bool() const { return fd_ >= 0; }

 private:
  int fd_;
};

/// Builds an error from `errno`. `file_label` has the form "the keyring FILE".
error io_error(const std::string& action, const std::string& file_label) {
  return {code::unavailable, "cannot " + action + " " + file_label + ": " + std::strerror(errno)};
}

bool write_all(int fd, std::string_view text) {
  while (!text.empty()) {
    const auto written = ::write(fd, text.data(), text.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

result<std::string> read_all(int fd, const std::string& file_label) {
  std::string text;
  std::array<char, 4096> buffer;
  for (;;) {
    const auto count = ::read(fd, buffer.data(), buffer.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return io_error("read", file_label);
    if (count == 0) break;
    text.append(buffer.data(), static_cast<std::size_t>(count));
    if (text.size() > max_file_bytes)
      return error{code::invalid_argument,
                   file_label + " exceeds the size limit of 1 MiB; check that the path is correct"};
  }
  OPENSSL_cleanse(buffer.data(), buffer.size());
  return text;
}

enum class secrecy : bool { always, if_private_key };

error permission_error(const std::string& file_label, const file_access& file, const std::string& problem) {
  std::array<char, 16> mode{};
  std::snprintf(mode.data(), mode.size(), "%04o", file.mode);
  return {code::permission_denied, file_label + " has mode " + mode.data() + ", so " + problem};
}

result<std::string> read_checked(const std::string& description, const std::string& path,
                                 secrecy requirement) {
  const open_file file(path, O_RDONLY | O_NONBLOCK);  // Opening a FIFO would otherwise block.
  if (!file) {
    // Redact the path, because the user may have passed the secret itself instead of a file name.
    const auto reason = errno;
    return error{reason == ENOENT ? code::not_found : code::permission_denied,
                 "cannot read " + description + " " + redact(path) + ": " + std::strerror(reason) +
                     (reason == EACCES ? "; for a Kubernetes Secret, set the pod's fsGroup" : "")};
  }
  const auto file_label = description + " " + path;
  struct stat file_stat {};
  if (::fstat(file.fd(), &file_stat) != 0) return io_error("stat", file_label);
  if (!S_ISREG(file_stat.st_mode))
    return error{code::invalid_argument, file_label + " is not a regular file"};
  auto text = read_all(file.fd(), file_label);
  if (!text) return text;
  const file_access access{file_stat.st_uid, file_stat.st_gid, file_stat.st_mode & 0777};
  const bool is_secret =
      requirement == secrecy::always || text->find("PRIVATE KEY-----") != std::string::npos;
  if (is_secret && !is_private(access, ::geteuid())) {
    wipe(*text);
    return permission_error(file_label, access,
                            "other users have access to its secret: run chmod 600 " + path +
                                ", or for a Kubernetes Secret set defaultMode: 0440 and the pod's fsGroup");
  }
  if ((access.mode & S_IWOTH) != 0)
    return permission_error(file_label, access, "any user can change it: run chmod o-w " + path);
  return text;
}

}  // namespace

void wipe(std::string& text) { OPENSSL_cleanse(text.data(), text.size()); }

bool is_private(const file_access& file, std::uint32_t user) {
  const bool group_may_read = file.owner == 0 && (user != 0 || file.group != 0);
  const std::uint32_t allowed = group_may_read ? S_IRWXU | S_IRGRP : S_IRWXU;
  return (file.mode & ~allowed) == 0;
}

result<std::string> read_private_file(const std::string& description, const std::string& path) {
  return read_checked(description, path, secrecy::always);
}

result<std::string> read_trusted_file(const std::string& description, const std::string& path) {
  return read_checked(description, path, secrecy::if_private_key);
}

std::string file_version(const std::string& path) {
  struct stat file_stat {};
  if (::stat(path.c_str(), &file_stat) != 0) return {};
  // Use ctime rather than mtime, because a copy can preserve the mtime.
  return std::to_string(file_stat.st_ino) + " " + std::to_string(file_stat.st_size) + " " +
         std::to_string(file_stat.st_ctim.tv_sec) + "." + std::to_string(file_stat.st_ctim.tv_nsec);
}

bool is_owned_by_current_user(const std::string& path) {
  struct stat file_stat {};
  return ::stat(path.c_str(), &file_stat) == 0 && file_stat.st_uid == ::geteuid();
}

result<void> write_private_file(const std::string& description, const std::string& path,
                                std::string_view text) {
  const auto file_label = description + " " + path;
  const auto temp_path = path + ".new";
  // Remove any file left by a crashed attempt, because its permissions cannot be trusted.
  ::unlink(temp_path.c_str());
  {
    const open_file file(temp_path, O_WRONLY | O_CREAT | O_EXCL);
    if (!file || !write_all(file.fd(), text) || ::fsync(file.fd()) != 0) {
      const auto problem = io_error("write", file_label);
      ::unlink(temp_path.c_str());
      return problem;
    }
  }
  if (::rename(temp_path.c_str(), path.c_str()) != 0) return io_error("replace", file_label);
  const open_file directory(std::filesystem::path(path).parent_path() / ".", O_RDONLY | O_DIRECTORY);
  if (!directory || ::fsync(directory.fd()) != 0) return io_error("sync the directory of", file_label);
  return {};
}

}  // namespace troupe::security
