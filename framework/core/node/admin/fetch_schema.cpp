#include "node/admin/fetch_schema.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/admin.troupe.hpp>
#include <troupe/timer.hpp>
#include <troupe/when_quorum.hpp>

#include "wire/kj_errors.hpp"
#include "wire/schemas/schema_validation.hpp"

namespace troupe {

namespace {

constexpr duration describe_timeout = 1s, min_retry_delay = 250ms, max_retry_delay = 2s;
constexpr std::size_t max_replicas_asked = 3;

result<fetched_schema> load_description(const std::string& service,
                                        admin::Admin::DescribeResults::Reader description) try {
  auto loader = std::make_shared<capnp::SchemaLoader>();
  const auto root = reflection::load_validated(*loader, description.getInterfaceId(), description.getNodes());
  return fetched_schema{std::move(loader), root.asInterface()};
} catch (const reflection::invalid_schema& failure) {
  return reflection::unreadable_schema(service, failure.reason);
} catch (const kj::Exception& failure) {
  return reflection::unreadable_schema(service, wire::describe_exception(failure));
}

task<result<fetched_schema>> ask_replicas(managed_node& node, std::string service, std::uint64_t digest,
                                          std::size_t attempt) {
  std::vector<node_id> replicas;
  for (const auto& version : node.replicas.versions_of(service))
    if (version.id.schema_digest == digest)
      for (const auto& replica : version.replicas) replicas.push_back(replica.node);
  const client<admin::Admin> admin(node.port);
  std::vector<decltype(admin.describe(service))> calls;
  for (std::size_t i = 0; i < std::min(replicas.size(), max_replicas_asked); ++i) {
    const auto target = replicas[(attempt * max_replicas_asked + i) % replicas.size()];
    calls.push_back(admin.describe(service).to_node(target).timeout(describe_timeout));
  }
  const auto replies = co_await when_quorum(1, std::move(calls)).result();
  std::string reason = "no replica with that version is left";
  for (const auto& reply : replies) {
    if (!reply) continue;
    if (*reply && (*reply)->getDigest() == digest) co_return load_description(service, **reply);
    reason = *reply ? "it has just changed" : reply->error().message;
  }
  co_return error{code::unavailable,
                  "cannot fetch the schema of " + service + " from its replicas: " + reason};
}

}  // namespace

task<> fetch_schema(managed_node& node, std::string service, std::uint64_t digest,
                    std::function<bool(const result<fetched_schema>&)> on_attempt) {
  duration delay = min_retry_delay;
  for (std::size_t attempt = 0;; ++attempt) {
    const auto fetched = co_await ask_replicas(node, service, digest, attempt);
    if (!on_attempt(fetched)) co_return;
    co_await sleep(std::exchange(delay, std::min(2 * delay, max_retry_delay)));
  }
}

}  // namespace troupe
