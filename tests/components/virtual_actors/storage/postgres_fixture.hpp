// A real PostgreSQL server for tests. It runs in a temporary directory and listens on a Unix socket there.
// The destructor stops the server and removes the directory.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>

#include <unistd.h>

namespace troupe::test {

class postgres_fixture {
 public:
  /// Returns the directory in which Debian installs the server binaries, or an empty string if PostgreSQL is
  /// not installed.
  static std::string bin_directory() {
    std::error_code ignored;
    for (const auto& entry : std::filesystem::directory_iterator("/usr/lib/postgresql", ignored))
      if (exists(entry.path() / "bin/initdb")) return entry.path() / "bin";
    return "";
  }
  static bool is_available() { return !bin_directory().empty(); }

  /// Starts a server, as a standby of `primary` if that is not null. Throws `std::runtime_error` on failure,
  /// as do `start`, `stop`, `promote`, `execute` and `run`.
  explicit postgres_fixture(const postgres_fixture* primary = nullptr)
      : directory_(std::filesystem::temp_directory_path() / "troupe-postgres-XXXXXX") {
    if (::mkdtemp(directory_.data()) == nullptr ||
        (::geteuid() == 0 && ::chown(directory_.c_str(), unprivileged_id, unprivileged_id) != 0))
      throw std::runtime_error("cannot create a temporary directory for PostgreSQL");
    run(primary != nullptr ? "pg_basebackup -D data -R -N -c fast -d '" + primary->uri() + "'"
                           : "initdb -D data -N -A trust -U troupe --no-locale");
    start();
  }
  postgres_fixture(const postgres_fixture&) = delete;
  ~postgres_fixture() {
    crash();
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }

  const std::string& host() const { return directory_; }
  /// Returns the connection URI. The host comes last, so that more hosts can be appended, separated by
  /// commas.
  std::string uri() const { return "postgresql:///postgres?user=troupe&host=" + directory_; }

  void start() const { run("pg_ctl -D data -l log -o \"-h '' -k " + directory_ + "\" start"); }
  void stop() const { run("pg_ctl -D data -m fast stop"); }
  void crash() const { (void)try_run("pg_ctl -D data -m immediate stop"); }
  void promote() const { run("pg_ctl -D data promote"); }
  void execute(const std::string& sql) const { run("psql '" + uri() + "' -c \"" + sql + "\""); }
  /// Runs a program from `bin_directory()`, or one with an absolute path, and returns its output.
  std::string run(const std::string& command) const {
    const bool succeeded = try_run(command);
    std::ifstream file(directory_ + "/output");
    std::string output(std::istreambuf_iterator<char>(file), {});
    if (!succeeded) throw std::runtime_error(command + ": " + output);
    return output;
  }

 private:
  static constexpr unsigned unprivileged_id = 65534;  // the user "nobody"; PostgreSQL cannot run as root

  bool try_run(const std::string& command) const {
    const auto id = std::to_string(unprivileged_id);
    const auto user_prefix =
        ::geteuid() == 0 ? "setpriv --clear-groups --reuid " + id + " --regid " + id + " " : "";
    const auto path_prefix = command.starts_with('/') ? "" : bin_directory() + "/";
    return std::system(("cd " + directory_ + " && " + user_prefix + path_prefix + command + " >output 2>&1")
                           .c_str()) == 0;
  }

  std::string directory_;
};

}  // namespace troupe::test
