#include "virtual_actors/shard_coordinator.hpp"

#include <algorithm>
#include <utility>

#include "virtual_actors/records.hpp"

namespace troupe::virtual_actors {

using sharding::shard_status;

shard_coordinator::shard_coordinator(const runtime_context& in,
                                     std::function<void(const std::vector<sharding::shard>&)> changed)
    : in_(in), changed_(std::move(changed)), leases_(in.self, in.wall(), in.options, in.shards) {}

void shard_coordinator::tick(time_point now) {
  waiting_.wake_all();
  if (needs_refresh_) refresh_directory();
  if (now < next_look_ || !watching_.done()) return;
  next_look_ = now + std::min<duration>(in_.options.lease / 5, leases_.is_enrolled() ? 200ms : 50ms);
  watching_ = watch_members();
  watching_.start();
}

task<> shard_coordinator::watch_members() {
  auto seen =
      co_await ask<sharding::membership_snapshot>([this](auto take) { in_.ask_view(std::move(take)); });
  leases_.see(std::move(seen), in_.now());
  tell_trouble(in_.now());
  refresh_directory();
}

void shard_coordinator::tell_trouble(time_point now) {
  const auto why = leases_.trouble(now);
  next_complaint_ = why.empty() ? never : next_complaint_ == never ? now + 3s : next_complaint_;
  if (now < next_complaint_) return;
  next_complaint_ = now + 1min;
  in_.complain("keys may not be served by this node: " + why);
}

// --- The directory -------------------------------------------------------------------------------------

void shard_coordinator::refresh_directory() {
  needs_refresh_ = true;
  if (!refreshing_.done()) return;
  refreshing_ = refresh_while_needed();
  refreshing_.start();
}

task<> shard_coordinator::refresh_while_needed() {
  while (std::exchange(needs_refresh_, false)) {
    const auto done = co_await read();
    problem_ = done ? unwritten_ : done.error().message;
    if (!done) in_.complain(problem_);
    // Reads renew the lease, and go on while a write hangs.
    if (done && writing_.done()) (writing_ = write()).start();
    waiting_.wake_all();
  }
}

storage::row shard_coordinator::directory_row() const {
  return {.service = in_.service + std::string(directory_suffix), .version = version_};
}

task<result<void>> shard_coordinator::read() {
  const auto asked = in_.now();
  const auto known = version_;
  result<storage::row> found = directory_row();
  if (in_.options.consistency != consistency::none) found = co_await in_.load(*found);
  if (!found) co_return found.error();
  if (known != version_) co_return result<void>();  // a write has overtaken it, and has it read again
  if (found->version != version_) {
    auto stored = found->version != 0
                      ? read_directory(found->bytes, in_.shards)
                      : sharding::directory{.shards = std::vector<sharding::holding>(in_.shards)};
    if (!stored)
      co_return error{code::data_loss, "the directory: " + stored.error().message + "; delete the row of " +
                                           found->service + ", which is made anew"};
    if (!stored->replicas.empty() && stored->cluster != in_.cluster)
      co_return error{code::failed_precondition, "its store is in use by the cluster " + stored->cluster +
                                                     "; if that is gone, delete the row of " +
                                                     found->service};
    version_ = found->version;
    changed_(leases_.learn(std::move(*stored), asked, in_.now()));
  }
  leases_.confirm(asked);
  known_as_of_ = asked;
  co_return result<void>();
}

task<> shard_coordinator::write() {
  const auto asked = in_.now();
  auto wanted = leases_.proposal(asked, in_.wall());
  if (!wanted) co_return unwritten_.clear();
  wanted->cluster = in_.cluster;
  if (in_.options.consistency != consistency::none) {
    auto next = directory_row();
    const auto based_on = next.version++;
    next.bytes = bytes_of(*wanted);
    const auto outcome = co_await in_.save(next);
    problem_ = unwritten_ = outcome ? "" : outcome.error().message;
    if (!outcome) co_return in_.complain(problem_);
    if (*outcome == storage::save_result::conflict || version_ != based_on) co_return refresh_directory();
    ++version_;
  }
  changed_(leases_.learn(std::move(*wanted), asked, in_.now()));
  waiting_.wake_all();
  refresh_directory();  // one change may call for the next
}

// --- Calls ---------------------------------------------------------------------------------------------

task<std::optional<redirection>> shard_coordinator::admit(sharding::shard which) {
  // What takes longer is waited for at the caller, where it takes no room of this service's.
  constexpr duration patience = 100ms;
  const auto came = in_.now();
  for (auto now = came; !serves(which, now); now = in_.now()) {
    if (now - came >= patience || !problem_.empty()) co_return redirect(which, now);
    if (leases_.standing_of(which, now) != shard_status::waiting) {
      // Its caller may know better: the former holder has just sent it here.
      if ((known_as_of_ >= came && writing_.done()) || in_.options.consistency == consistency::none)
        co_return redirect(which, now);
      if (known_as_of_ < came) refresh_directory();
    }
    co_await news();
  }
  co_return std::nullopt;
}

redirection shard_coordinator::redirect(sharding::shard which, time_point now) const {
  const auto holder = leases_.known().shards[which].holder;
  const auto stands = leases_.standing_of(which, now);
  const std::string unsure = "not sure to own the key: ";
  if (!problem_.empty()) return {stands == shard_status::elsewhere ? holder : node_id{}, unsure + problem_};
  if (stands == shard_status::elsewhere)
    return {holder, leases_.is_outnumbered(now) ? unsure + leases_.doubt(now)
                                                : "moved: the key is " + leases_.name_of(holder) + "'s"};
  if (stands == shard_status::unsure) return {{}, unsure + leases_.doubt(now)};
  if (!leases_.may_answer(sharding::access_mode::read, now))
    return {{}, unsure + "the store has not renewed its lease"};
  return {holder, "the key is being handed over"};
}

}  // namespace troupe::virtual_actors
