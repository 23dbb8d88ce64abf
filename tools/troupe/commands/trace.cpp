// `troupe trace` collects the calls of one distributed trace from all nodes and prints them as a tree.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include <troupe/trace_context.hpp>

#include "../call_lookup.hpp"
#include "../call_tree.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

std::string find_trace_id(const connection& cluster, const std::string& call) {
  const auto found = find_call(cluster, call);
  return text_of(found.reply->getCall().getTrace());
}

void show_trace(const common_options& common, const std::string& call_or_trace_id) {
  const connection cluster(common);
  const auto trace_id =
      parse_call_name(call_or_trace_id) ? find_trace_id(cluster, call_or_trace_id) : call_or_trace_id;
  if (!rpc::trace_context::parse_id(trace_id))
    throw command_error(
        exit_usage,
        "'" + call_or_trace_id + "' is not a call id (see troupe calls) or a trace id (32 hex digits)");
  const call_tree tree(cluster, trace_id);
  if (tree.empty()) throw command_error(exit_not_found, "no node has recorded a call for trace " + trace_id);
  if (common.format == format::json)
    return print_json(json::object(
        {{"trace", trace_id}, {"calls", tree.as_json()}, {"logLines", tree.log_lines_as_json()}}));
  tree.print();
  std::printf(
      "\ntrace %s; fast calls that succeed on the first attempt are recorded only for sampled traces (one in "
      "64 by default, or those with the sampled flag)\n",
      trace_id.c_str());
}

}  // namespace

void add_trace_command(command_line& cli) {
  const auto call_or_trace_id = std::make_shared<std::string>();
  auto* command =
      cli.add_command("trace", "Show the call tree of a request across all nodes, with attempts and logs",
                      "  # Look up a call id from an error or from troupe calls\n"
                      "  troupe trace 0f3c91d2a7b4e865-1000001\n\n"
                      "  # Look up the trace id from a traceparent header\n"
                      "  troupe trace 4bf92f3577b34da6a3ce929d0e0e4736\n",
                      [&common = cli.common, call_or_trace_id] { show_trace(common, *call_or_trace_id); });
  command->add_option("CALL_ID|TRACE_ID", *call_or_trace_id, "call or trace to show")->required();
}

}  // namespace troupe::command
