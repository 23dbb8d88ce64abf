// Fuzzes the dashboard with the `Admin.status` responses of a hostile node. The input is a sequence of Cap'n
// Proto messages, one for each poll. Whatever they contain, every view must remain valid JSON.
#include <cstdint>
#include <cstring>
#include <map>
#include <string>

#include <capnp/serialize.h>

#include "cluster_view/status_reader.hpp"
#include "components/dashboard/core/fake_cluster.hpp"
#include "expect.hpp"
#include "wire/kj_errors.hpp"

namespace {

using namespace troupe;

/// Reads the first message of `input`, and advances `input` past it.
result<cluster_view::node_status> read_next_status(kj::ArrayPtr<const capnp::word>& input, time_point now) {
  result<cluster_view::node_status> status = cluster_view::node_status{};
  const auto framing = wire::catch_kj_errors("the message is malformed", [&] {
    capnp::FlatArrayMessageReader message(input, {.traversalLimitInWords = 1u << 16});
    input = {message.getEnd(), input.end()};
    status = read_status(message.getRoot<admin::Admin::StatusResults>(), now);
  });
  if (!framing) return framing.error();
  return status;
}

void check_view(const dashboard::test::fake_cluster& cluster, const char* name,
                const std::map<std::string, std::string>& parameters = {}) {
  const auto view = cluster.render(name, parameters);
  fuzz::expect(view && nlohmann::json::accept(*view), "a view is valid JSON");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < sizeof(capnp::word)) return 0;
  auto words = kj::heapArray<capnp::word>(size / sizeof(capnp::word));
  std::memcpy(words.asBytes().begin(), data, words.asBytes().size());

  dashboard::test::fake_cluster cluster;
  cluster.add_nodes("cart", 2, "shop.Cart");
  cluster.traffic = [&] { cluster.serve("cart-2", 100); };
  auto& hostile_node = cluster.nodes.at("cart-1");
  kj::ArrayPtr<const capnp::word> input = words;
  while (input.size() > 0 && !hostile_node.poll_error) {
    if (const auto status = read_next_status(input, cluster.now))
      hostile_node.status = *status;
    else
      hostile_node.poll_error = status.error();
    cluster.run(cluster.history.poll_interval());
  }

  for (const auto* const name : {"summary", "nodes", "history"}) check_view(cluster, name);
  for (const auto* const name : {"service", "history"}) check_view(cluster, name, {{"service", "shop.Cart"}});
  check_view(cluster, "history", {{"node", "cart-1"}});
  return 0;
}
