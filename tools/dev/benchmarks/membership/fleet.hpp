// Runs a fleet of Troupe or Serf agents, one process each, and parses their logs to find out when each agent
// learned that another one joined or died.
//
// Both kinds of agent log a membership change immediately, so an event is timestamped when its line is read.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include <troupe/time.hpp>

namespace troupe::bench {

/// A membership change that an agent can observe.
enum class member_event : std::uint8_t { joined, dead };

struct observation {
  bench::member_event event;
  std::string subject;
};

/// Describes how to start one kind of agent and how to parse its log.
struct agent_kind {
  std::string name;  // "troupe" or "serf".
  /// Returns the command line that starts an agent on `port`. `seed_port` is the port of the existing agent
  /// to join, or 0 for the first agent.
  std::vector<std::string> (*make_command)(const agent_kind& kind, const std::string& name,
                                           std::uint16_t port, std::uint16_t seed_port);
  std::optional<observation> (*parse_line)(const std::string& line);
  std::string program;
  std::string profile;
};
agent_kind troupe_nodes(const std::string& program, const std::string& profile);
agent_kind serf_agents(const std::string& profile);

std::string agent_name(std::size_t index);

class fleet {
 public:
  explicit fleet(agent_kind kind) : kind_(std::move(kind)) {}
  /// Kills all agents.
  ~fleet();

  /// Starts an agent on `port`. Every agent after the first joins the cluster through the first one. Throws
  /// `std::runtime_error` on failure.
  void start(std::uint16_t port);
  void kill(std::size_t index);
  std::size_t size() const { return agents_.size(); }

  /// Reads and parses the logs of all agents until `deadline`.
  void read_logs_until(time_point deadline);
  /// Waits until all other running agents have logged `event` about the agent with index `subject`, or until
  /// `deadline`. Reports before `since` are ignored. Returns the time from `since` to each agent's report, in
  /// ascending order.
  std::vector<duration> await_event(bench::member_event event, std::size_t subject, time_point since,
                                    time_point deadline);
  /// Reads logs until every agent has seen every other agent join. Returns false if `deadline` passes first.
  bool await_all_joined(time_point deadline);

  /// Returns how many times an agent has logged another agent as dead since `since`, summed over all agents.
  std::size_t count_death_reports(time_point since) const;
  /// Returns the total CPU time of all running agents since they started.
  duration cpu_time() const;

 private:
  struct agent {
    pid_t process = 0;  // 0 after the agent was killed.
    int log_fd = -1;
    std::string partial_line;
    /// When this agent last logged that another agent joined or died, indexed by `member_event` and then by
    /// the other agent's name.
    std::map<std::string, time_point> last_reported[2];
    std::vector<time_point> death_reports;
  };

  void read_log(agent& source) const;

  agent_kind kind_;
  std::vector<agent> agents_;
  std::uint16_t seed_port_ = 0;
};

}  // namespace troupe::bench
