// up: starts a cluster on this machine.
#include <memory>

#include "../processes.hpp"

namespace troupe::command {

namespace {

struct up_options {
  std::string path;
  start_options start;
};

void up(const common_options& common, const up_options& options) {
  if (!common.address.empty())
    throw stopped(usage_error, "up starts processes on this machine: leave --address out");
  auto file = local::read_cluster_file(options.path);
  if (!file) throw stopped(not_started, file.error().message);
  print_nodes(common, start_cluster(common, *std::move(file), options.start));
}

}  // namespace

void add_up_command(command_line& to) {
  const auto wanted = std::make_shared<up_options>();
  auto* command =
      to.add_command("up", "Starts a cluster on this machine, and waits until every node is ready.",
                     "  troupe up examples/shop                  a folder with a cluster.toml\n"
                     "  troupe up shop.toml --cluster other      under another name\n"
                     "  troupe up shop.toml -o json              with pids and addresses\n",
                     [&common = to.common, wanted] { up(common, *wanted); });
  command->add_option("PATH", wanted->path, "a cluster file, or a folder with a cluster.toml")->required();
  add_start_options(command, wanted->start);
}

}  // namespace troupe::command
