// A log whose reader does not read.
#include "telemetry/logging/stderr_sink.hpp"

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

#include "forked.hpp"

namespace {

constexpr int patience = 30'000;  // milliseconds

/// What is read until it is enough, or nothing more comes.
std::string read_until(int from, const std::function<bool(const std::string&)>& enough) {
  std::string all;
  std::array<char, 4096> some{};
  pollfd waiting{.fd = from, .events = POLLIN, .revents = 0};
  while (!enough(all) && ::poll(&waiting, 1, patience) == 1) {
    const auto got = ::read(from, some.data(), some.size());
    if (got <= 0) break;
    all.append(some.data(), static_cast<std::size_t>(got));
  }
  return all;
}

/// How many lines it shows, and says it left out.
std::pair<int, int> shown_and_left_out(const std::string& log) {
  std::pair<int, int> counted{0, 0};
  std::istringstream lines(log);
  for (std::string each; std::getline(lines, each);) {
    const auto text = each.substr(std::min(each.size(), each.rfind("] ") + 2));
    if (text.starts_with("line ")) ++counted.first;
    if (text.find(" lines were left out") != std::string::npos) counted.second += std::stoi(text);
  }
  return counted;
}

}  // namespace

TEST_CASE("a log that nobody reads stops nobody; what was left out is counted once there is room") {
  std::array<int, 2> log{}, steps{}, more{};
  REQUIRE(::pipe(log.data()) == 0);
  REQUIRE(::pipe(steps.data()) == 0);
  REQUIRE(::pipe(more.data()) == 0);
  const auto child = ::fork();
  if (child == 0) {
    ::dup2(log[1], STDERR_FILENO);
    char one = 0;
    {
      spdlog::logger it("node", std::make_shared<troupe::stderr_sink>());
      for (int i = 0; i < 10'000; ++i) it.info("line {}", i);
      (void)!::write(steps[1], &one, 1);
      (void)!::read(more[0], &one, 1);
      it.info("the last line");
    }
    ::_exit(0);
  }
  pollfd done{.fd = steps[0], .events = POLLIN, .revents = 0};
  const bool went_on = ::poll(&done, 1, patience) == 1;
  CHECK(went_on);
  if (!went_on) ::kill(child, SIGKILL);
  const auto first = read_until(log[0], [](const std::string& all) {
    const auto [shown, left_out] = shown_and_left_out(all);
    return all.ends_with('\n') && shown + left_out >= 10'000;
  });
  const auto [shown, left_out] = shown_and_left_out(first);
  CHECK(left_out > 0);
  CHECK(shown + left_out == 10'000);
  (void)!::write(more[1], "x", 1);
  const auto last = read_until(log[0], [](const std::string& all) { return all.ends_with('\n'); });
  CHECK(last.find("the last line\n") != std::string::npos);
  int status = -1;
  CHECK(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
}

TEST_CASE("a log that cannot be written ends nobody") {
  const auto reader_gone = [] {
    std::array<int, 2> log{};
    (void)!::pipe(log.data());
    ::close(log[0]);
    return log[1];
  };
  const auto disk_full = [] { return ::open("/dev/full", O_WRONLY); };
  const auto ends = [](auto open_log) {
    return troupe::test::end_of([&] {
      ::dup2(open_log(), STDERR_FILENO);
      spdlog::logger it("node", std::make_shared<troupe::stderr_sink>());
      for (int i = 0; i < 10'000; ++i) it.info("line {}", i);
    });
  };
  CHECK(ends(disk_full).status == 0);
  CHECK(ends(reader_gone).status == 0);
}
