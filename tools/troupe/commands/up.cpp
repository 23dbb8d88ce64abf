// `troupe up` starts a local cluster from a cluster file.
#include <memory>

#include "../command_line.hpp"
#include "../local_clusters.hpp"

namespace troupe::command {

namespace {

struct up_options {
  std::string path;
  start_options start;
};

void run_up(const common_options& common, const up_options& options) {
  if (!common.address.empty())
    throw command_error(exit_usage,
                        "--address cannot be used with 'troupe up', which starts a local cluster");
  auto file = local::read_cluster_file(options.path);
  if (!file) throw command_error(exit_not_started, file.error().message);
  print_nodes(common, start_cluster(common, *std::move(file), options.start));
}

}  // namespace

void add_up_command(command_line& cli) {
  const auto options = std::make_shared<up_options>();
  auto* command = cli.add_command("up", "Start a local cluster and wait until it is ready",
                                  "  # Start the cluster described by examples/shop/cluster.toml\n"
                                  "  troupe up examples/shop\n\n"
                                  "  # Start a cluster under a different name\n"
                                  "  troupe up shop.toml --cluster other\n\n"
                                  "  # Print process ids and addresses as JSON\n"
                                  "  troupe up shop.toml -o json\n",
                                  [&common = cli.common, options] { run_up(common, *options); });
  command->add_option("PATH", options->path, "cluster file, or a directory that contains cluster.toml")
      ->required();
  add_start_options(command, options->start);
}

}  // namespace troupe::command
