#include "reflection/schema_resolver.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "router/calls/schema_filter.hpp"
#include "wire/schemas/misreads.hpp"

namespace troupe::reflection {

/// A merged schema, and the versions that its calls may go to.
class schema_resolver::resolved_schema final : public detail::schema_filter {
 public:
  /// `sources` are the versions that were merged, oldest first.
  resolved_schema(interface_view merged, std::vector<interface_ptr> sources)
      : view(std::move(merged)), sources_(std::move(sources)) {}

  bool accepts(std::uint64_t schema_digest, std::string_view method) const override {
    const std::lock_guard lock(mutex_);
    const auto version = excluded_methods_.find(schema_digest);
    return version != excluded_methods_.end() && !version->second.contains(method);
  }

  /// Replaces the accepted versions. Only one thread at a time may call this.
  void set_versions(const std::map<std::uint64_t, interface_ptr>& versions, const resolver_options& options) {
    methods_by_digest updated;
    for (const auto& [digest, version] : versions)
      updated[digest] = excluded_methods_.contains(digest) ? excluded_methods_.at(digest)
                                                           : find_excluded_methods(*version, options);
    const std::lock_guard lock(mutex_);
    excluded_methods_ = std::move(updated);
  }

  interface_view view;

 private:
  using method_names = std::set<std::string, std::less<>>;
  using methods_by_digest = std::map<std::uint64_t, method_names>;

  /// The union can differ from such a version in harmless ways, such as the members of a oneof.
  bool agrees_with_older_sources(const interface_view& version) const {
    for (const auto& source : sources_) {
      if (source.get() == &version) return true;
      if (!find_misreads(source->schema(), version.schema()).empty()) return false;
    }
    return false;
  }

  method_names find_excluded_methods(const interface_view& version, const resolver_options& options) const {
    method_names excluded;
    if (!agrees_with_older_sources(version))
      for (auto& found : find_misreads(view.schema(), version.schema()))
        excluded.insert(std::move(found.method));
    if (options.is_exposed)
      for (const auto& method : view.methods())
        if (const auto* const same = version.find_counterpart(method)) {
          // The patterns of a gateway refer to the names that its clients see.
          auto renamed = *same;
          renamed.info.name = method.info.name;
          if (!options.is_exposed(renamed)) excluded.insert(method.info.name);
        }
    return excluded;
  }

  const std::vector<interface_ptr> sources_;
  mutable std::mutex mutex_;
  methods_by_digest excluded_methods_;  // has an entry for each known version
};

std::shared_ptr<schema_resolver> schema_resolver::create(managed_node& node, std::string service,
                                                         resolver_options options) {
  std::shared_ptr<schema_resolver> resolver(
      new schema_resolver(node, std::move(service), std::move(options)));
  resolver->listener_ = std::make_shared<const replica_table::listener>([weak = std::weak_ptr(resolver)] {
    if (const auto self = weak.lock()) self->update();
  });
  node.replicas.watch(resolver->service_, resolver->listener_);
  resolver->update();
  return resolver;
}

std::optional<schema_resolver::outcome> schema_resolver::current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

void schema_resolver::resolve(std::function<void(outcome)> on_resolved) {
  std::unique_lock lock(mutex_);
  if (!current_) return waiting_.push_back(std::move(on_resolved));
  auto resolved = *current_;
  lock.unlock();
  on_resolved(std::move(resolved));
}

std::string schema_resolver::conflicts() const {
  const std::lock_guard lock(mutex_);
  return conflicts_;
}

// --- Fetching ------------------------------------------------------------------------------------------

// Versions that do not serve yet are fetched too, so that they can take calls as soon as they do.
void schema_resolver::start_fetches(const std::vector<versions::service_version>& all) {
  std::erase_if(fetches_, [&](const auto& entry) {
    return std::ranges::count(merged_digests_, entry.first) == 0 &&
           std::ranges::none_of(all,
                                [&](const auto& version) { return version.id.schema_digest == entry.first; });
  });
  for (const auto& version : all) {
    const auto digest = version.id.schema_digest;
    if (fetches_.contains(digest)) continue;
    const std::weak_ptr target = fetches_[digest] = std::make_shared<fetch_state>();
    const auto on_attempt = [owner = weak_from_this(), target](const result<fetched_schema>& fetched) {
      const auto self = owner.lock();
      return self && self->on_fetched(target, fetched);
    };
    node_.run_task(
        "the fetch of the schema of " + service_,
        [&node = node_, service = service_, digest, on_attempt](context&) {
          return fetch_schema(node, service, digest, on_attempt);
        },
        never);
  }
}

bool schema_resolver::on_fetched(const std::weak_ptr<fetch_state>& target,
                                 const result<fetched_schema>& fetched) {
  const auto state = target.lock();
  if (!state) return false;
  auto view = fetched ? interface_view::load(service_, fetched->interface) : fetched.error();
  const bool is_final = view || view.error().code != code::unavailable;
  {
    const std::lock_guard lock(update_mutex_);
    state->schema = view ? outcome(std::make_shared<const interface_view>(*std::move(view))) : view.error();
    state->attempts = is_final ? std::numeric_limits<std::size_t>::max() : state->attempts + 1;
  }
  update();
  return !is_final;
}

// --- Resolving -----------------------------------------------------------------------------------------

schema_resolver::known_versions schema_resolver::collect(
    const std::vector<versions::service_version>& deciding) const {
  constexpr std::size_t max_awaited_attempts = 3;
  known_versions known;
  for (const auto& version : deciding) {
    const auto digest = version.id.schema_digest;
    const auto& state = *fetches_.at(digest);
    if (state.schema) {
      if (std::ranges::count(known.digests, digest) == 0) known.digests.push_back(digest);
      continue;
    }
    // While an older version can take the calls, only the first schema waits for a newer one.
    known.is_pending |=
        known.digests.empty() ? state.attempts < max_awaited_attempts : !merged_ && state.attempts == 0;
    if (state.attempts > 0) known.failure = state.schema.error();
    if (options_.is_exposed) break;
  }
  return known;
}

result<void> schema_resolver::merge(const std::vector<std::uint64_t>& digests) {
  std::vector<const interface_view*> views;
  std::vector<interface_ptr> sources;
  for (const auto digest : digests) views.push_back(sources.emplace_back(*fetches_.at(digest)->schema).get());
  auto view = interface_view::merge(views, options_.is_usable);
  if (!view) return view.error();
  merged_ = std::make_shared<resolved_schema>(*std::move(view), std::move(sources));
  merged_->view.set_readers(merged_);
  merged_digests_ = digests;
  in_use_.push_back(merged_);
  return {};
}

void schema_resolver::update_filters() {
  std::map<std::uint64_t, interface_ptr> fetched;
  for (const auto& [digest, state] : fetches_)
    if (state->schema) fetched.emplace(digest, *state->schema);
  std::erase_if(in_use_, [](const auto& schema) { return schema.expired(); });
  for (const auto& entry : in_use_)
    if (const auto schema = entry.lock()) schema->set_versions(fetched, options_);
}

void schema_resolver::update() {
  const std::lock_guard update_lock(update_mutex_);
  auto all = node_.replicas.versions_of(service_);
  if (!options_.node_name.empty())
    std::erase_if(all, [&](const auto& version) { return !version.has_replica(options_.node_name); });
  start_fetches(all);
  auto deciding = versions::best_versions(std::move(all));
  // During an outage, the last schema gets calls to the router, which handles them and counts them.
  if (merged_ && !deciding.empty() && deciding.front().standing > versions::standing::standby)
    deciding.clear();
  auto known = collect(deciding);
  if (!known.is_pending && !known.digests.empty() && known.digests != merged_digests_)
    if (const auto status = merge(known.digests); !status) known.failure = status.error();
  update_filters();

  const auto conflicts =
      known.failure ? "one version is unknown; repair or stop its replicas: " + known.failure->message
      : merged_ && !deciding.empty() ? merged_->view.conflicts()
                                     : "";
  if (options_.node_name.empty())
    node_.disagreements.set({service_, "schemas"}, conflicts, *node_.shared->log);
  const auto resolved = merged_ ? outcome(interface_ptr(merged_, &merged_->view))
                                : outcome(known.failure.value_or(
                                      error{code::unavailable, "no live node serves '" + service_ + "'"}));
  std::vector<std::function<void(outcome)>> due;
  {
    const std::lock_guard lock(mutex_);
    conflicts_ = conflicts;
    current_ = known.is_pending ? std::nullopt : std::optional(resolved);
    if (current_) due.swap(waiting_);
  }
  for (const auto& on_resolved : due) on_resolved(resolved);
}

}  // namespace troupe::reflection
