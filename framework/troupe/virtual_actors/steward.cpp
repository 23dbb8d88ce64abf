#include <algorithm>
#include <utility>

#include <troupe/virtual_actors/records.hpp>
#include <troupe/virtual_actors/steward.hpp>

namespace troupe::virtual_actors {

using ownership::standing;

steward::steward(const setting& in, std::function<void(const std::vector<ownership::shard>&)> changed)
    : in_(in), changed_(std::move(changed)), tenure_(in.self, in.wall(), in.options, in.shards) {}

void steward::tick(time_point now) {
  waiting_.wake_all();
  if (consults_again_) consult();
  if (now < next_look_ || !watching_.done()) return;
  next_look_ = now + std::min<duration>(in_.options.lease / 5, tenure_.is_enrolled() ? 200ms : 50ms);
  watching_ = watch_members();
  watching_.start();
}

task<> steward::watch_members() {
  auto seen = co_await ask<ownership::view>([this](auto take) { in_.ask_view(std::move(take)); });
  tenure_.see(std::move(seen), in_.now());
  tell_trouble(in_.now());
  consult();
}

void steward::tell_trouble(time_point now) {
  const auto why = tenure_.trouble(now);
  next_complaint_ = why.empty() ? never : next_complaint_ == never ? now + 3s : next_complaint_;
  if (now < next_complaint_) return;
  next_complaint_ = now + 1min;
  in_.complain("keys may not be served by this node: " + why);
}

// --- The directory -------------------------------------------------------------------------------------

void steward::consult() {
  consults_again_ = true;
  if (!consulting_.done()) return;
  consulting_ = keep_consulting();
  consulting_.start();
}

task<> steward::keep_consulting() {
  while (std::exchange(consults_again_, false)) {
    const auto done = co_await read();
    problem_ = done ? unwritten_ : done.error().text;
    if (!done) in_.complain(problem_);
    // Reads renew the lease, and go on while a write hangs.
    if (done && writing_.done()) (writing_ = write()).start();
    waiting_.wake_all();
  }
}

storage::row steward::directory_row() const {
  return {.service = in_.service + std::string(directory_suffix), .version = version_};
}

task<result<void>> steward::read() {
  const auto asked = in_.now();
  const auto known = version_;
  result<storage::row> found = directory_row();
  if (in_.options.consistency != consistency::none) found = co_await in_.load(*found);
  if (!found) co_return found.error();
  if (known != version_) co_return result<void>();  // a write has overtaken it, and has it read again
  if (found->version != version_) {
    auto stored = found->version != 0
                      ? read_directory(found->bytes, in_.shards)
                      : ownership::directory{.shards = std::vector<ownership::holding>(in_.shards)};
    if (!stored)
      co_return error{code::data_loss, "the directory: " + stored.error().text + "; delete the row of " +
                                           found->service + ", which is made anew"};
    if (!stored->replicas.empty() && stored->cluster != in_.cluster)
      co_return error{code::failed_precondition, "its store is in use by the cluster " + stored->cluster +
                                                     "; if that is gone, delete the row of " +
                                                     found->service};
    version_ = found->version;
    changed_(tenure_.learn(std::move(*stored), asked, in_.now()));
  }
  tenure_.confirm(asked);
  known_as_of_ = asked;
  co_return result<void>();
}

task<> steward::write() {
  const auto asked = in_.now();
  auto wanted = tenure_.proposal(asked, in_.wall());
  if (!wanted) co_return unwritten_.clear();
  wanted->cluster = in_.cluster;
  if (in_.options.consistency != consistency::none) {
    auto next = directory_row();
    const auto based_on = next.version++;
    next.bytes = bytes_of(*wanted);
    const auto outcome = co_await in_.save(next);
    problem_ = unwritten_ = outcome ? "" : outcome.error().text;
    if (!outcome) co_return in_.complain(problem_);
    if (*outcome == storage::saved::stale || version_ != based_on) co_return consult();
    ++version_;
  }
  changed_(tenure_.learn(std::move(*wanted), asked, in_.now()));
  waiting_.wake_all();
  consult();  // one change may call for the next
}

// --- Calls ---------------------------------------------------------------------------------------------

task<std::optional<redirection>> steward::admit(ownership::shard which) {
  // What takes longer is waited for at the caller, where it takes no room of this service's.
  constexpr duration patience = 100ms;
  const auto came = in_.now();
  for (auto now = came; !serves(which, now); now = in_.now()) {
    if (now - came >= patience || !problem_.empty()) co_return redirect(which, now);
    if (tenure_.standing_of(which, now) != standing::waiting) {
      // Its caller may know better: the former holder has just sent it here.
      if ((known_as_of_ >= came && writing_.done()) || in_.options.consistency == consistency::none)
        co_return redirect(which, now);
      if (known_as_of_ < came) consult();
    }
    co_await news();
  }
  co_return std::nullopt;
}

redirection steward::redirect(ownership::shard which, time_point now) const {
  const auto holder = tenure_.known().shards[which].holder;
  const auto stands = tenure_.standing_of(which, now);
  const std::string unsure = "not sure to own the key: ";
  if (!problem_.empty()) return {stands == standing::elsewhere ? holder : node_id{}, unsure + problem_};
  if (stands == standing::elsewhere)
    return {holder, tenure_.is_outnumbered(now) ? unsure + tenure_.doubt(now)
                                                : "moved: the key is " + tenure_.name_of(holder) + "'s"};
  if (stands == standing::unsure) return {{}, unsure + tenure_.doubt(now)};
  if (!tenure_.may_answer(ownership::access::read, now))
    return {{}, unsure + "the store has not renewed its lease"};
  return {holder, "the key is being handed over"};
}

}  // namespace troupe::virtual_actors
