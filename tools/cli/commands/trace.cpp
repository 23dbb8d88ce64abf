// trace: one call with all that was called for it, over all nodes.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include <troupe/rpc/trace_context.hpp>

#include "../call_lookup.hpp"
#include "../call_tree.hpp"
#include "../connection.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

std::string trace_of(const connection& to, const std::string& call) {
  const auto found = find_call(to, call);
  return text_of(found.told->getCall().getTrace());
}

void trace(const common_options& common, const std::string& what) {
  const connection to(common);
  const auto id = parse_call_name(what) ? trace_of(to, what) : what;
  if (!rpc::trace_context::parse_id(id))
    throw stopped(
        usage_error,
        "'" + what + "' is neither a call, as errors and troupe calls name it, nor a trace's 32 hex digits");
  const call_tree found(to, id);
  if (found.empty()) throw stopped(nothing_there, "no node remembers a call of trace " + id);
  if (common.format == format::json)
    return print_json(
        json::object({{"trace", id}, {"calls", found.as_json()}, {"logLines", found.lines_as_json()}}));
  found.print();
  std::printf(
      "\ntrace %s; calls that went well at once are remembered of one trace in 64, and of those with the "
      "sampled flag\n",
      id.c_str());
}

}  // namespace

void add_trace_command(command_line& to) {
  const auto what = std::make_shared<std::string>();
  auto* command = to.add_command(
      "trace",
      "Shows a call with all that was called for it, over all nodes: attempts, and what handlers logged.",
      "  troupe trace 0f3c91d2a7b4e865-1000001          a call, as its error or troupe calls names it\n"
      "  troupe trace 4bf92f3577b34da6a3ce929d0e0e4736  a trace, as its traceparent names it\n",
      [&common = to.common, what] { trace(common, *what); });
  command->add_option("CALL_ID|TRACE_ID", *what, "which")->required();
}

}  // namespace troupe::command
