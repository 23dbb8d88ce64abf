// Tests that logging neither blocks nor kills the process if stderr is not read or cannot be written.
#include "node/logging/stderr_sink.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <functional>
#include <sstream>
#include <string>
#include <utility>

#include <doctest/doctest.h>
#include <fcntl.h>
#include <poll.h>
#include <spdlog/logger.h>
#include <sys/wait.h>
#include <unistd.h>

#include "support/forked.hpp"

namespace {

constexpr int timeout_ms = 30'000;

/// Reads from `fd` until `is_complete` accepts the output, the pipe closes or a read times out.
std::string read_until(int fd, const std::function<bool(const std::string&)>& is_complete) {
  std::string output;
  std::array<char, 4096> buffer{};
  pollfd poll_entry{.fd = fd, .events = POLLIN, .revents = 0};
  while (!is_complete(output) && ::poll(&poll_entry, 1, timeout_ms) == 1) {
    const auto received = ::read(fd, buffer.data(), buffer.size());
    if (received <= 0) break;
    output.append(buffer.data(), static_cast<std::size_t>(received));
  }
  return output;
}

/// Returns the number of test lines in `log`, and the number of lines that it reports as dropped.
std::pair<int, int> count_lines(const std::string& log) {
  std::pair<int, int> counts{0, 0};
  std::istringstream lines(log);
  for (std::string line; std::getline(lines, line);) {
    const auto text = line.substr(std::min(line.size(), line.rfind("] ") + 2));
    if (text.starts_with("line ")) ++counts.first;
    if (text.find(" log lines were dropped") != std::string::npos) counts.second += std::stoi(text);
  }
  return counts;
}

}  // namespace

TEST_CASE("logging does not block if stderr is not read and dropped lines are counted") {
  std::array<int, 2> log{}, progress_pipe{}, resume_pipe{};
  REQUIRE(::pipe(log.data()) == 0);
  REQUIRE(::pipe(progress_pipe.data()) == 0);
  REQUIRE(::pipe(resume_pipe.data()) == 0);
  const auto child = ::fork();
  if (child == 0) {
    ::dup2(log[1], STDERR_FILENO);
    char token = 0;
    {
      spdlog::logger logger("node", std::make_shared<troupe::stderr_sink>());
      for (int i = 0; i < 10'000; ++i) logger.info("line {}", i);
      (void)!::write(progress_pipe[1], &token, 1);
      (void)!::read(resume_pipe[0], &token, 1);
      logger.info("the last line");
    }
    ::_exit(0);
  }
  pollfd done{.fd = progress_pipe[0], .events = POLLIN, .revents = 0};
  const bool has_finished = ::poll(&done, 1, timeout_ms) == 1;
  CHECK(has_finished);
  if (!has_finished) ::kill(child, SIGKILL);
  const auto first = read_until(log[0], [](const std::string& output) {
    const auto [written, dropped] = count_lines(output);
    return output.ends_with('\n') && written + dropped >= 10'000;
  });
  const auto [written, dropped] = count_lines(first);
  CHECK(dropped > 0);
  CHECK(written + dropped == 10'000);
  (void)!::write(resume_pipe[1], "x", 1);
  const auto last = read_until(log[0], [](const std::string& output) { return output.ends_with('\n'); });
  CHECK(last.find("the last line\n") != std::string::npos);
  int status = -1;
  CHECK(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
}

TEST_CASE("a process survives if its log cannot be written") {
  const auto closed_pipe = [] {
    std::array<int, 2> log{};
    (void)!::pipe(log.data());
    ::close(log[0]);
    return log[1];
  };
  const auto disk_full = [] { return ::open("/dev/full", O_WRONLY); };
  const auto log_in_child = [](auto open_log) {
    return troupe::test::run_forked([&] {
      ::dup2(open_log(), STDERR_FILENO);
      spdlog::logger logger("node", std::make_shared<troupe::stderr_sink>());
      for (int i = 0; i < 10'000; ++i) logger.info("line {}", i);
    });
  };
  CHECK(log_in_child(disk_full).status == 0);
  CHECK(log_in_child(closed_pipe).status == 0);
}
