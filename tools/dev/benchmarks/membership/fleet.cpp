#include "fleet.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <stdexcept>

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actors/clock.hpp"

namespace troupe::bench {

namespace {

constexpr std::uint16_t control_port_offset = 1000;  // A Serf agent's RPC port minus its gossip port.

std::string address(std::uint16_t port) { return "127.0.0.1:" + std::to_string(port); }

std::string word_after(const std::string& line, const std::string& marker) {
  const auto marker_start = line.find(marker);
  if (marker_start == std::string::npos) return {};
  const auto word_start = marker_start + marker.size();
  return line.substr(word_start, line.find(' ', word_start) - word_start);
}

// Parses a line such as:
//   2026-01-31 12:00:00.000 info  [n-03] node n-07 at 127.0.0.1:7007 has joined
std::optional<observation> parse_troupe_line(const std::string& line) {
  const auto subject = word_after(line, "] node ");
  if (subject.empty()) return std::nullopt;
  if (line.ends_with("has joined") || line.ends_with("is alive after all"))
    return observation{member_event::joined, subject};
  if (line.ends_with("is dead")) return observation{member_event::dead, subject};
  return std::nullopt;
}

// Parses a line such as:
//   2026/01/31 12:00:00 [INFO] serf: EventMemberJoin: n-07 127.0.0.1
std::optional<observation> parse_serf_line(const std::string& line) {
  if (auto subject = word_after(line, "EventMemberJoin: "); !subject.empty())
    return observation{member_event::joined, subject};
  if (auto subject = word_after(line, "EventMemberFailed: "); !subject.empty())
    return observation{member_event::dead, subject};
  return std::nullopt;
}

}  // namespace

agent_kind troupe_nodes(const std::string& program, const std::string& profile) {
  return {"troupe",
          [](const agent_kind& kind, const std::string& name, std::uint16_t port, std::uint16_t seed_port) {
            std::vector<std::string> command = {kind.program, "--name",         name,
                                                "--listen",   address(port),    "--profile",
                                                kind.profile, "--pool-threads", "1"};
            command.emplace_back("--connections.unix-sockets=false");  // Exchange state over TCP, like Serf.
            if (seed_port != 0) command.insert(command.end(), {"--join", address(seed_port)});
            return command;
          },
          parse_troupe_line, program, profile};
}

agent_kind serf_agents(const std::string& profile) {
  return {"serf",
          [](const agent_kind& kind, const std::string& name, std::uint16_t port, std::uint16_t seed_port) {
            const auto control = static_cast<std::uint16_t>(port + control_port_offset);
            std::vector<std::string> command = {"serf",
                                                "agent",
                                                "-node=" + name,
                                                "-bind=" + address(port),
                                                "-rpc-addr=" + address(control),
                                                "-profile=" + kind.profile,
                                                "-log-level=info"};
            if (seed_port != 0)
              command.insert(command.end(), {"-retry-join=" + address(seed_port), "-retry-interval=1s"});
            return command;
          },
          parse_serf_line, "serf", profile};
}

std::string agent_name(std::size_t index) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "n-%03zu", index);
  return text.data();
}

fleet::~fleet() {
  for (std::size_t i = 0; i < agents_.size(); ++i) kill(i);
  for (auto& member : agents_) ::close(member.log_fd);
}

void fleet::start(std::uint16_t port) {
  const auto command = kind_.make_command(kind_, agent_name(agents_.size()), port, seed_port_);
  std::vector<char*> arguments;
  for (const auto& word : command) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  std::array<int, 2> pipe{};
  if (::pipe2(pipe.data(), O_CLOEXEC) != 0) throw std::runtime_error("cannot create a pipe; check ulimit -n");
  const auto process = ::fork();
  if (process < 0) throw std::runtime_error(std::string("cannot start a process: ") + std::strerror(errno));
  if (process == 0) {
    // Kill the agent when the benchmark exits, even if the benchmark crashes.
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::dup2(pipe[1], STDOUT_FILENO);
    ::dup2(pipe[1], STDERR_FILENO);
    ::execvp(arguments[0], arguments.data());
    ::_exit(127);
  }
  ::close(pipe[1]);
  ::fcntl(pipe[0], F_SETFL, O_NONBLOCK);
  agents_.emplace_back();
  agents_.back().process = process;
  agents_.back().log_fd = pipe[0];
  if (seed_port_ == 0) seed_port_ = port;
}

void fleet::kill(std::size_t index) {
  auto& member = agents_[index];
  if (member.process == 0) return;
  ::kill(member.process, SIGKILL);
  ::waitpid(member.process, nullptr, 0);
  member.process = 0;
}

void fleet::read_log(agent& source) const {
  std::array<char, 4096> bytes{};
  for (;;) {
    const auto count = ::read(source.log_fd, bytes.data(), bytes.size());
    if (count <= 0) return;
    const auto now = runtime::now();
    source.partial_line.append(bytes.data(), static_cast<std::size_t>(count));
    std::size_t line_start = 0;
    for (auto line_end = source.partial_line.find('\n'); line_end != std::string::npos;
         line_end = source.partial_line.find('\n', line_start)) {
      const auto parsed = kind_.parse_line(source.partial_line.substr(line_start, line_end - line_start));
      line_start = line_end + 1;
      if (!parsed) continue;
      source.last_reported[static_cast<std::size_t>(parsed->event)][parsed->subject] = now;
      if (parsed->event == member_event::dead) source.death_reports.push_back(now);
    }
    source.partial_line.erase(0, line_start);
  }
}

void fleet::read_logs_until(time_point deadline) {
  constexpr duration max_wait = std::chrono::milliseconds(50);
  do {
    std::vector<pollfd> logs;
    for (const auto& member : agents_) logs.push_back({member.process != 0 ? member.log_fd : -1, POLLIN, 0});
    const auto remaining = std::clamp<duration>(deadline - runtime::now(), duration::zero(), max_wait);
    const timespec timeout{0, static_cast<long>(remaining.count())};
    ::ppoll(logs.data(), logs.size(), &timeout, nullptr);
    for (std::size_t i = 0; i < agents_.size(); ++i)
      if (logs[i].revents != 0) read_log(agents_[i]);
  } while (runtime::now() < deadline);
}

std::vector<duration> fleet::await_event(bench::member_event event, std::size_t subject, time_point since,
                                         time_point deadline) {
  constexpr duration poll_interval = std::chrono::milliseconds(1);
  for (;;) {
    std::vector<duration> delays;
    std::size_t running = 0;
    for (std::size_t i = 0; i < agents_.size(); ++i) {
      if (i == subject || agents_[i].process == 0) continue;
      ++running;
      const auto& reports = agents_[i].last_reported[static_cast<std::size_t>(event)];
      const auto report = reports.find(agent_name(subject));
      if (report != reports.end() && report->second >= since) delays.push_back(report->second - since);
    }
    std::sort(delays.begin(), delays.end());
    if (delays.size() == running || runtime::now() >= deadline) return delays;
    read_logs_until(runtime::now() + poll_interval);
  }
}

bool fleet::await_all_joined(time_point deadline) {
  const auto has_converged = [this] {
    for (std::size_t i = 0; i < agents_.size(); ++i) {
      const auto& known_members = agents_[i].last_reported[static_cast<std::size_t>(member_event::joined)];
      // Serf agents also log their own join, so exclude it.
      if (known_members.size() - known_members.count(agent_name(i)) != agents_.size() - 1) return false;
    }
    return true;
  };
  while (!has_converged()) {
    if (runtime::now() >= deadline) return false;
    read_logs_until(runtime::now() + std::chrono::milliseconds(1));
  }
  return true;
}

std::size_t fleet::count_death_reports(time_point since) const {
  std::size_t count = 0;
  for (const auto& member : agents_)
    count += static_cast<std::size_t>(
        std::count_if(member.death_reports.begin(), member.death_reports.end(),
                      [since](time_point report_time) { return report_time >= since; }));
  return count;
}

duration fleet::cpu_time() const {
  duration total{0};
  for (const auto& member : agents_) {
    clockid_t clock = 0;
    timespec usage{};
    if (member.process == 0 || ::clock_getcpuclockid(member.process, &clock) != 0 ||
        ::clock_gettime(clock, &usage) != 0)
      continue;
    total += std::chrono::seconds(usage.tv_sec) + std::chrono::nanoseconds(usage.tv_nsec);
  }
  return total;
}

}  // namespace troupe::bench
