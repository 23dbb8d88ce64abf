// A real server of PostgreSQL's in a folder of its own, reached by a socket there. It goes with this.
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
  /// Where Debian has them; empty: no server is installed.
  static std::string programs() {
    std::error_code none;
    for (const auto& each : std::filesystem::directory_iterator("/usr/lib/postgresql", none))
      if (exists(each.path() / "bin/initdb")) return each.path() / "bin";
    return "";
  }

  /// With `primary` it is a standby of that. All throw std::runtime_error.
  explicit postgres_fixture(const postgres_fixture* primary = nullptr)
      : folder_(std::filesystem::temp_directory_path() / "troupe-postgres-XXXXXX") {
    if (::mkdtemp(folder_.data()) == nullptr ||
        (::geteuid() == 0 && ::chown(folder_.c_str(), nobody, nobody) != 0))
      throw std::runtime_error("no folder for PostgreSQL");
    run(primary != nullptr ? "pg_basebackup -D data -R -N -c fast -d '" + primary->uri() + "'"
                           : "initdb -D data -N -A trust -U troupe --no-locale");
    start();
  }
  postgres_fixture(const postgres_fixture&) = delete;
  ~postgres_fixture() {
    crash();
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  const std::string& host() const { return folder_; }
  /// Further hosts may follow, behind commas.
  std::string uri() const { return "postgresql:///postgres?user=troupe&host=" + folder_; }

  void start() const { run("pg_ctl -D data -l log -o \"-h '' -k " + folder_ + "\" start"); }
  void crash() const { (void)succeeds("pg_ctl -D data -m immediate stop"); }
  void promote() const { run("pg_ctl -D data promote"); }
  void execute(const std::string& sql) const { run("psql '" + uri() + "' -c \"" + sql + "\""); }
  /// One of its programs; what that says.
  std::string run(const std::string& command) const {
    const bool done = succeeds(command);
    std::ifstream file(folder_ + "/said");
    std::string said(std::istreambuf_iterator<char>(file), {});
    if (!done) throw std::runtime_error(command + ": " + said);
    return said;
  }

 private:
  static constexpr unsigned nobody = 65534;  // it does not run as root

  bool succeeds(const std::string& command) const {
    const auto id = std::to_string(nobody);
    const auto as = ::geteuid() == 0 ? "setpriv --clear-groups --reuid " + id + " --regid " + id + " " : "";
    return std::system(
               ("cd " + folder_ + " && " + as + programs() + "/" + command + " >said 2>&1").c_str()) == 0;
  }

  std::string folder_;
};

}  // namespace troupe::test
