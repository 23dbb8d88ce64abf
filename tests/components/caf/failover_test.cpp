// Kills one of three processes with published actors while a plain CAF caller keeps requests in flight.
#include <atomic>
#include <csignal>
#include <fstream>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/runtime/eventually.hpp"
#include "ledger_types.hpp"
#include "support/scratch_directory.hpp"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"  // see caf_test.cpp

namespace {

using namespace std::chrono_literals;
using troupe::test::eventually;

class replica_process {
 public:
  /// Appends the process's output to the file `journal`.
  replica_process(const std::string& name, const std::string& seed, const std::string& journal) {
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, journal.c_str(), O_WRONLY | O_APPEND | O_CREAT,
                                     0600);
    std::vector<std::string> arguments{REPLICA_PATH, "--listen=127.0.0.1:0", "--name=" + name,
                                       "--join=" + seed};
    std::vector<char*> pointers;
    for (auto& argument : arguments) pointers.push_back(argument.data());
    pointers.push_back(nullptr);
    REQUIRE(posix_spawn(&pid_, REPLICA_PATH, &actions, nullptr, pointers.data(), environ) == 0);
    posix_spawn_file_actions_destroy(&actions);
  }
  replica_process(const replica_process&) = delete;
  ~replica_process() {
    send(SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  void send(int signal_number) const { kill(pid_, signal_number); }

 private:
  pid_t pid_ = 0;
};

struct outcomes {
  std::mutex mutex;
  std::map<std::string, int> reads_by_node;
  std::vector<std::string> failed_reads;
  std::set<std::int64_t> confirmed, not_executed;  // withdrawals, by their unique amounts
  std::atomic<std::int64_t> next_amount = 0;
  std::atomic<int> running = 0;
  std::atomic<bool> must_stop = false;

  int reads_of(const std::string& node) {
    const std::lock_guard lock(mutex);
    return reads_by_node[node];
  }
};

void read_and_withdraw(caf::event_based_actor* self, const bank::LedgerActor& ledger, outcomes* seen) {
  if (seen->must_stop) return void(--seen->running);
  const auto record = [seen](auto change) {
    const std::lock_guard lock(seen->mutex);
    change();
  };
  self->request(ledger, 20s, bank::ledger_balance_atom_v, "ann")
      .await(
          [=](std::int64_t, const std::string& from) { record([&] { ++seen->reads_by_node[from]; }); },
          [=](const caf::error& error) { record([&] { seen->failed_reads.push_back(to_string(error)); }); });
  const auto amount = ++seen->next_amount;
  self->request(ledger, 20s, bank::ledger_withdraw_atom_v, "ann", amount)
      .then(
          [=] {
            record([&] { seen->confirmed.insert(amount); });
            read_and_withdraw(self, ledger, seen);
          },
          [=](const caf::error& error) {
            if (!troupe::to_call_error(error).may_have_executed)
              record([&] { seen->not_executed.insert(amount); });
            read_and_withdraw(self, ledger, seen);
          });
}

}  // namespace

TEST_CASE("caf: if a published actor's process is killed, no read fails and no write runs twice") {
  const scratch_directory directory;
  const std::string journal = directory.path() / "journal";
  outcomes seen;
  troupe::node node({.log = {.level = "error"}});
  const auto seed = to_string(node.address());
  const replica_process first("first", seed, journal), second("second", seed, journal),
      third("third", seed, journal);
  const caf::scoped_actor self(node.system());
  troupe::subscribe_to_replicas(node, "bank.Ledger", self);
  for (int i = 0; i < 3; ++i)
    self->receive([](const troupe::replica_up&) {},
                  caf::after(30s) >> [] { FAIL("a replica did not start"); });

  const auto ledger = troupe::remote_actor<bank::Ledger>(node);
  for (seen.running = 0; seen.running < 6; ++seen.running)
    node.system().spawn(read_and_withdraw, ledger, &seen);
  REQUIRE(eventually([&] { return seen.reads_of("first") >= 50; }));
  first.send(SIGKILL);
  const auto target = seen.next_amount + 500;
  CHECK(eventually([&] { return seen.next_amount > target; }));
  seen.must_stop = true;
  REQUIRE(eventually([&] { return seen.running == 0; }));

  const std::lock_guard lock(seen.mutex);
  for (const auto& failure : seen.failed_reads) FAIL_CHECK(failure);
  CHECK(std::ssize(seen.confirmed) >= seen.next_amount - 6);  // only those in flight at the kill can fail
  std::map<std::int64_t, int> executions;
  std::ifstream lines(journal);
  for (std::int64_t amount = 0; lines >> amount;) CHECK(++executions[amount] == 1);
  for (const auto amount : seen.confirmed) CHECK(executions.contains(amount));
  for (const auto amount : seen.not_executed) CHECK_FALSE(executions.contains(amount));
}

#pragma GCC diagnostic pop
