#include "virtual_actors/activation/actor_collections.hpp"

#include <span>
#include <utility>

#include "virtual_actors/activation/activation.hpp"

namespace troupe::virtual_actors {

collection_edits& actor_collections::edits() {
  auto& changes = actor_.changes();
  changes.edits_items = true;
  return changes.items;
}

collection_edits* actor_collections::edits_in(read_view view) const {
  return view == read_view::current_turn && actor_.transaction_ ? &actor_.transaction_->items : nullptr;
}

task<std::optional<detail::stored_item>> actor_collections::next_item(detail::item_scan& scan) {
  if (actor_.starting_ == activation::start_step::on_migrate)
    co_await actor_.continue_migration(scan.known_puts && scan.page.empty() && !scan.is_exhausted);
  const auto view = actor_.view();
  const auto own = [&] { return scan.position ? nullptr : edits_in(view); };
  const auto remaining = [&] { return names_of(actor_.storage().head(view), scan.collection, scan.keys); };
  const auto puts = own() ? std::span(own()->puts()) : std::span<const std::string>();
  for (auto i = std::exchange(scan.known_puts, puts.size()).value_or(puts.size()); i < puts.size(); ++i)
    if (remaining().contains(puts[i]))
      throw framework_error(code::failed_precondition,
                            actor_.name() +
                                " has put a key ahead of a scan of the same map; use edit() for an existing "
                                "item, and add new keys after the scan or to another map");
  for (;;) {
    if (own() && std::exchange(scan.page_revision, own()->revision) != own()->revision)
      scan.page.clear(), scan.is_exhausted = false;
    if (scan.page.empty() && !scan.is_exhausted) {
      if (own()) own()->flush(remaining());
      co_await read_next_page(actor_.storage(), scan, view);
    }
    if (scan.page.empty()) {
      if (!scan.waits_at_end) co_return std::nullopt;
      co_await actor_.wait_for_change();
      continue;
    }
    auto item = std::move(scan.page.back());
    scan.page.pop_back();
    scan.skip_past(item.key);
    if (!own() || own()->refresh(scan.collection, item)) co_return item;
  }
}

task<std::shared_ptr<detail::state_value>> actor_collections::edit_item(detail::collection_id map,
                                                                        std::string key,
                                                                        detail::value_factory make_value) {
  if (actor_.starting_ == activation::start_step::on_migrate) co_await actor_.continue_migration(false);
  co_return co_await edits().edit(map, std::move(key), make_value);
}

task<std::uint64_t> actor_collections::count_items(detail::collection_id map, detail::key_range keys) {
  const auto view = actor_.view();
  const auto names = names_of(actor_.storage().head(view), map, keys);
  if (auto* const own = edits_in(view)) own->flush(names);
  co_return co_await actor_.storage().count(names, view);
}

detail::log_bounds actor_collections::bounds_of(detail::collection_id log) const {
  return virtual_actors::bounds_of(actor_.storage().head(actor_.view()), log);
}

task<> actor_collections::wait_for_item(detail::collection_id log, std::uint64_t position) {
  while (bounds_of(log).end <= position) co_await actor_.wait_for_change();
}

}  // namespace troupe::virtual_actors
