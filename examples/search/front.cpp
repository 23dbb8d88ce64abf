// The search frontend, a scatter-gather service: it sends each query to all shards in parallel and merges
// their hits.
//
//   search_front --join 127.0.0.1:7000 --shard-count 3
//
// Ranking depends on how rare a word is in the whole corpus, but each shard knows only its own documents. A
// query with new words therefore takes an extra round trip, which sums the shards' statistics. The sums are
// cached.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include <troupe/troupe.hpp>

#include "corpus.hpp"
#include "index.hpp"
#include "search.troupe.hpp"

namespace {

using shard_client = troupe::client<search::Shard>;
using search::Shard;
using search::Statistics;

// Slightly less than half of the timeout of `Front`. If a shard is unresponsive, there is still time for both
// round trips and for returning a partial result.
constexpr auto shard_timeout = std::chrono::milliseconds(450);
constexpr std::size_t max_cached_words = 50'000;

/// Keeps the `limit` best hits, highest score first. Documents with identical contents count as one hit.
void keep_best(std::vector<search::Hit>& hits, std::size_t limit) {
  std::ranges::stable_sort(hits, std::greater(), &search::Hit::score);
  std::unordered_set<std::uint64_t> fingerprints;
  std::erase_if(hits, [&](const auto& hit) { return !fingerprints.insert(hit.fingerprint).second; });
  if (hits.size() > limit) hits.resize(limit);
}

class front final : public search::FrontService {
 public:
  explicit front(std::vector<shard_client> shards) : shards_(std::move(shards)) {}

  troupe::task<QueryResults> query(troupe::context& ctx, std::string text, std::uint16_t limit) override {
    if (search::split_query(text).empty())
      throw troupe::application_error(troupe::code::invalid_argument, "the query contains no words");
    const auto corpus = co_await fetch_statistics(ctx, text);
    std::vector<troupe::outcome_call<Shard::QueryResults>> calls;
    for (const auto& shard : shards_)
      calls.push_back(shard.query(ctx, text, limit, corpus).timeout(shard_timeout).result());
    const auto replies = co_await troupe::when_all(std::move(calls));
    QueryResults results{.shards = static_cast<std::uint16_t>(shards_.size())};
    for (const auto& reply : replies) {
      if (!reply) continue;
      ++results.answered;
      results.matched += reply->matched;
      results.hits.insert(results.hits.end(), reply->hits.begin(), reply->hits.end());
    }
    if (results.answered == 0) throw troupe::call_failed(replies.front().error());
    results.partial = results.answered < results.shards;
    keep_best(results.hits, limit);
    co_return results;
  }

  troupe::task<std::uint32_t> recordClick(troupe::context& ctx, std::string path) override {
    const auto& shard = shards_[search::shard_of(path, static_cast<unsigned>(shards_.size()))];
    // Use the id of the user's call as the click id, so that running this handler twice is also detected.
    co_return co_await shard.recordClick(ctx, path, ctx.call_id());
  }

  troupe::task<ClickReportResults> clickReport(troupe::context& ctx) override {
    std::vector<troupe::call<Shard::ClickReportResults>> calls;
    for (const auto& shard : shards_) calls.push_back(shard.clickReport(ctx));
    ClickReportResults sum;
    for (const auto& reply : co_await troupe::when_all(std::move(calls))) {
      sum.clicks += reply.clicks;
      sum.executed_twice += reply.executed_twice;
    }
    co_return sum;
  }

 private:
  /// Returns the corpus-wide statistics for the words in `text`. If some shards fail, returns the sum over
  /// the others and does not cache it. If all fail, returns nothing, so that each shard uses its own
  /// statistics.
  troupe::task<std::optional<Statistics>> fetch_statistics(troupe::context& ctx, std::string text) {
    if (auto cached = find_in_cache(search::split_query(text))) co_return cached;
    std::vector<troupe::outcome_call<Statistics>> calls;
    for (const auto& shard : shards_)
      calls.push_back(shard.statistics(ctx, text).timeout(shard_timeout).result());
    Statistics sum;
    std::size_t answered = 0;
    for (const auto& reply : co_await troupe::when_all(std::move(calls))) {
      if (!reply) continue;
      ++answered;
      sum.documents += reply->documents;
      sum.words += reply->words;
      for (const auto& [word, count] : reply->document_frequency) sum.document_frequency[word] += count;
    }
    if (answered == 0) co_return std::nullopt;
    if (answered == shards_.size()) add_to_cache(sum);
    co_return sum;
  }

  std::optional<Statistics> find_in_cache(const std::vector<std::string>& words) const {
    Statistics found{.documents = cache_.documents, .words = cache_.words};
    for (const auto& word : words) {
      if (!cache_.document_frequency.contains(word)) return std::nullopt;
      found.document_frequency[word] = cache_.document_frequency.at(word);
    }
    return found;
  }

  void add_to_cache(const Statistics& sum) {
    if (cache_.document_frequency.size() >= max_cached_words) cache_.document_frequency.clear();
    cache_.documents = sum.documents;
    cache_.words = sum.words;
    for (const auto& [word, count] : sum.document_frequency) cache_.document_frequency[word] = count;
  }

  std::vector<shard_client> shards_;
  Statistics cache_;  // statistics for previously queried words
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
