#include "security/private_file.hpp"

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include <fcntl.h>
#include <openssl/crypto.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/redaction.hpp"

namespace troupe::security {

namespace {

constexpr std::size_t file_bytes_max = 1 << 20;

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

std::string system_says() { return std::strerror(errno); }

/// `which`: "the keyring FILE".
error cannot(const std::string& act, const std::string& which) {
  return {code::unavailable, "cannot " + act + " " + which + ": " + system_says()};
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

std::string folder_of(const std::string& path) {
  const auto slash = path.rfind('/');
  return slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
}

result<std::string> read_all(int fd, const std::string& which) {
  std::string text;
  std::array<char, 4096> piece;
  for (;;) {
    const auto count = ::read(fd, piece.data(), piece.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return cannot("read", which);
    if (count == 0) break;
    text.append(piece.data(), static_cast<std::size_t>(count));
    if (text.size() > file_bytes_max)
      return error{code::invalid_argument, which + " is longer than any: is it another file?"};
  }
  OPENSSL_cleanse(piece.data(), piece.size());
  return text;
}

enum class secrecy : bool { always, if_private_key };

error wrong_mode(const std::string& which, const file_access& file, const std::string& problem) {
  std::array<char, 16> mode{};
  std::snprintf(mode.data(), mode.size(), "%04o", file.mode);
  return {code::permission_denied, which + " has mode " + mode.data() + ", so " + problem};
}

result<std::string> read_checked(const std::string& what, const std::string& path, secrecy secret) {
  const open_file file(path, O_RDONLY | O_NONBLOCK);  // a pipe would wait for whoever writes into it
  if (!file) {
    // A path that cannot be opened may be the secret itself, given in place of its file.
    const auto reason = errno;
    return error{reason == ENOENT ? code::not_found : code::permission_denied,
                 "cannot read " + what + " " + redact(path) + ": " + std::strerror(reason) +
                     (reason == EACCES ? "; for a Kubernetes Secret, set the pod's fsGroup" : "")};
  }
  const auto which = what + " " + path;
  struct stat facts {};
  if (::fstat(file.fd(), &facts) != 0) return cannot("look at", which);
  if (!S_ISREG(facts.st_mode)) return error{code::invalid_argument, which + " is no file"};
  auto text = read_all(file.fd(), which);
  if (!text) return text;
  const file_access access{facts.st_uid, facts.st_gid, facts.st_mode & 0777};
  const bool is_secret = secret == secrecy::always || text->find("PRIVATE KEY-----") != std::string::npos;
  if (is_secret && !is_private(access, ::geteuid())) {
    wipe(*text);
    return wrong_mode(which, access,
                      "other users have access to its secret: run chmod 600 " + path +
                          ", or for a Kubernetes Secret set defaultMode: 0440 and the pod's fsGroup");
  }
  if ((access.mode & S_IWOTH) != 0)
    return wrong_mode(which, access, "any user can change it: run chmod o-w " + path);
  return text;
}

}  // namespace

void wipe(std::string& text) { OPENSSL_cleanse(text.data(), text.size()); }

bool is_private(const file_access& file, std::uint32_t user) {
  const bool group_may_read = file.owner == 0 && (user != 0 || file.group != 0);
  const std::uint32_t allowed = group_may_read ? S_IRWXU | S_IRGRP : S_IRWXU;
  return (file.mode & ~allowed) == 0;
}

result<std::string> read_private_file(const std::string& what, const std::string& path) {
  return read_checked(what, path, secrecy::always);
}

result<std::string> read_trusted_file(const std::string& what, const std::string& path) {
  return read_checked(what, path, secrecy::if_private_key);
}

std::string file_version(const std::string& path) {
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0) return {};
  // Unlike the modification time, the change time cannot be preserved by a copy.
  return std::to_string(facts.st_ino) + " " + std::to_string(facts.st_size) + " " +
         std::to_string(facts.st_ctim.tv_sec) + "." + std::to_string(facts.st_ctim.tv_nsec);
}

bool is_own(const std::string& path) {
  struct stat facts {};
  return ::stat(path.c_str(), &facts) == 0 && facts.st_uid == ::geteuid();
}

result<void> write_private_file(const std::string& what, const std::string& path, std::string_view text) {
  const auto which = what + " " + path;
  const auto beside = path + ".new";
  // What a crash left of an earlier attempt is not trusted to have the right mode.
  ::unlink(beside.c_str());
  {
    const open_file file(beside, O_WRONLY | O_CREAT | O_EXCL);
    if (!file || !write_all(file.fd(), text) || ::fsync(file.fd()) != 0) {
      const auto problem = cannot("write", which);
      ::unlink(beside.c_str());
      return problem;
    }
  }
  if (::rename(beside.c_str(), path.c_str()) != 0) return cannot("replace", which);
  const open_file folder(folder_of(path), O_RDONLY | O_DIRECTORY);
  if (!folder || ::fsync(folder.fd()) != 0) return cannot("sync the folder of", which);
  return {};
}

}  // namespace troupe::security
