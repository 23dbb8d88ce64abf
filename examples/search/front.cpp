// The search frontend, a scatter-gather service: it sends each query to all shards in parallel and merges
// their hits.
//
//   search_front --join 127.0.0.1:7000 --shard-count 3
//
// Ranking depends on how rare a word is in the whole corpus, but each shard knows only its own documents. A
// query with new words therefore takes an extra round trip, which sums the shards' statistics. The sums are
// cached.
#include <algorithm>
#include <string>
#include <unordered_set>
#include <vector>

#include <troupe/troupe.hpp>

#include "corpus.hpp"
#include "index.hpp"
#include "statistics_message.hpp"

namespace {

using shard_client = troupe::client<search::Shard>;
using search::Shard;

// Slightly less than half of the timeout of `Front`. If a shard is unresponsive, there is still time for both
// round trips and for returning a partial result.
constexpr auto shard_timeout = std::chrono::milliseconds(450);
constexpr std::size_t max_cached_words = 50'000;

class front final : public search::FrontService {
 public:
  explicit front(std::vector<shard_client> shards) : shards_(std::move(shards)) {}

  troupe::task<> query(troupe::context& ctx, QueryParams::Reader params,
                       QueryResults::Builder results) override {
    const auto words = search::split_query(params.getText().cStr());
    if (words.empty()) co_return ctx.fail(troupe::code::invalid_argument, "the query contains no words");
    const auto corpus = co_await fetch_statistics(ctx, params.getText(), words);
    std::vector<troupe::call<Shard::QueryResults>> calls;
    for (const auto& shard : shards_)
      calls.push_back(shard
                          .query(ctx,
                                 [&](Shard::QueryParams::Builder request) {
                                   request.setText(params.getText());
                                   request.setLimit(params.getLimit());
                                   // If this is unset, the shard uses its own statistics.
                                   if (corpus.documents > 0)
                                     search::write_statistics(corpus, request.initCorpus());
                                 })
                          .timeout(shard_timeout));
    const auto replies = co_await troupe::when_all(std::move(calls));
    const auto success_count =
        std::count_if(replies.begin(), replies.end(), [](const auto& reply) { return bool(reply); });
    if (success_count == 0) co_return ctx.fail(replies.front().error());
    results.setShards(static_cast<std::uint16_t>(shards_.size()));
    results.setAnswered(static_cast<std::uint16_t>(success_count));
    results.setPartial(static_cast<std::size_t>(success_count) < shards_.size());
    merge_hits(replies, params.getLimit(), results);
  }

  troupe::task<> recordClick(troupe::context& ctx, RecordClickParams::Reader params,
                             RecordClickResults::Builder results) override {
    const auto path = params.getPath();
    const auto& shard =
        shards_[search::shard_of({path.begin(), path.size()}, static_cast<unsigned>(shards_.size()))];
    // Use the id of the user's call as the click id, so that running this handler twice is also detected.
    const auto reply = co_await shard.recordClick(ctx, path.cStr(), ctx.call_id());
    if (!reply) co_return ctx.fail(reply.error());
    results.setClicks(reply->getClicks());
  }

  troupe::task<> clickReport(troupe::context& ctx, ClickReportParams::Reader,
                             ClickReportResults::Builder results) override {
    std::vector<troupe::call<Shard::ClickReportResults>> calls;
    for (const auto& shard : shards_) calls.push_back(shard.clickReport(ctx));
    std::uint64_t clicks = 0;
    std::uint64_t executed_twice = 0;
    for (const auto& reply : co_await troupe::when_all(std::move(calls))) {
      if (!reply) co_return ctx.fail(reply.error());
      clicks += reply->getClicks();
      executed_twice += reply->getExecutedTwice();
    }
    results.setClicks(clicks);
    results.setExecutedTwice(executed_twice);
  }

 private:
  /// Returns the corpus-wide statistics for `words`. If some shards fail, returns the sum over the others and
  /// does not cache it.
  troupe::task<search::statistics> fetch_statistics(troupe::context& ctx, capnp::Text::Reader text,
                                                    const std::vector<std::string>& words) {
    const auto is_cached = std::all_of(words.begin(), words.end(), [this](const auto& word) {
      return cache_.document_frequency.contains(word);
    });
    if (is_cached) co_return select_words(cache_, words);
    std::vector<troupe::call<Shard::StatisticsResults>> calls;
    for (const auto& shard : shards_)
      calls.push_back(shard.statistics(ctx, text.cStr()).timeout(shard_timeout));
    search::statistics sum;
    bool is_complete = true;
    for (const auto& reply : co_await troupe::when_all(std::move(calls))) {
      if (reply)
        sum.add(search::read_statistics(reply->getStatistics()));
      else
        is_complete = false;
    }
    if (is_complete) cache_statistics(sum);
    co_return sum;
  }

  static search::statistics select_words(const search::statistics& source,
                                         const std::vector<std::string>& words) {
    search::statistics selected{source.documents, source.words, {}};
    for (const auto& word : words) selected.document_frequency[word] = source.document_frequency.at(word);
    return selected;
  }

  void cache_statistics(const search::statistics& sum) {
    if (cache_.document_frequency.size() >= max_cached_words) cache_.document_frequency.clear();
    cache_.documents = sum.documents;
    cache_.words = sum.words;
    for (const auto& [word, documents] : sum.document_frequency) cache_.document_frequency[word] = documents;
  }

  /// Writes the `limit` best hits of all shards to `results`. Documents with identical contents count as one
  /// hit.
  static void merge_hits(const std::vector<troupe::response<Shard::QueryResults>>& replies, std::size_t limit,
                         QueryResults::Builder results) {
    std::uint32_t matched = 0;
    std::vector<search::Hit::Reader> best;
    for (const auto& reply : replies) {
      if (!reply) continue;
      matched += reply->getMatched();
      for (const auto hit : reply->getHits()) best.push_back(hit);
    }
    std::stable_sort(best.begin(), best.end(),
                     [](const auto& lhs, const auto& rhs) { return lhs.getScore() > rhs.getScore(); });
    std::unordered_set<std::uint64_t> fingerprints;
    std::erase_if(best, [&](const auto& hit) { return !fingerprints.insert(hit.getFingerprint()).second; });
    if (best.size() > limit) best.resize(limit);
    results.setMatched(matched);
    auto hits = results.initHits(static_cast<capnp::uint>(best.size()));
    for (capnp::uint i = 0; i < hits.size(); ++i) hits.setWithCaveats(i, best[i]);
  }

  std::vector<shard_client> shards_;
  search::statistics cache_;  // statistics for previously queried words
};

}  // namespace

int main(int argc, char** argv) {
  unsigned shard_count = 0;
  troupe::program_options options(
      "Run the search frontend, which sends each query to all shards and merges the hits.");
  options.add_required("shard_count", shard_count, troupe::between(1, 1000), "Total number of shards.");
  return troupe::run(argc, argv, options, [&](troupe::node& node) {
    std::vector<shard_client> shards;
    for (unsigned i = 0; i < shard_count; ++i)
      shards.push_back(node.client<search::Shard>("search.Shard." + std::to_string(i)));
    node.host<front>({.runs_on = troupe::placement::event_loop}, shards);
  });
}
