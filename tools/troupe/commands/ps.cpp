// `troupe ps` lists the processes of a local cluster.
#include "../command_line.hpp"
#include "../local_clusters.hpp"

namespace troupe::command {

void add_ps_command(command_line& cli) {
  cli.add_command("ps", "List the processes of the local cluster",
                  "  troupe ps\n  troupe ps -o json | jq .nodes[].pid\n",
                  [&common = cli.common] { print_nodes(common, open_local_cluster(common)); });
}

}  // namespace troupe::command
