// Tests that slow requests delay only requests of their own kind. The tests hold chosen requests inside of a
// fake database, so they do not depend on timing.
#include <condition_variable>
#include <mutex>

#include "store_calls.hpp"
#include "virtual_actors/storage/database.hpp"

namespace {

using namespace troupe;
using namespace troupe::test::store_calls;

/// Records the keys of the batches that start, and holds the slow ones until it is opened.
class batch_gate {
 public:
  /// Holds a batch whose key is "slow" or "large".
  void pass(const std::string& key) {
    std::unique_lock lock(mutex_);
    started_.push_back(key);
    changed_.notify_all();
    if (key == "slow" || key == "large") changed_.wait(lock, [this] { return is_open_; });
  }
  void open() {
    const std::lock_guard lock(mutex_);
    is_open_ = true;
    changed_.notify_all();
  }
  /// Waits until `count` batches have started, and returns their keys.
  std::vector<std::string> wait_for_batches(std::size_t count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return started_.size() >= count; });
    return {started_.begin(), started_.begin() + static_cast<std::ptrdiff_t>(count)};
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::string> started_;
  bool is_open_ = false;
};

/// A database in which the row and the page of the key "large" have 1 MiB.
class gated_database final : public database {
 public:
  explicit gated_database(batch_gate& gate) : gate_(gate) {}

  result<void> check_version() override { return {}; }
  batch_result<row> load(std::span<const row> queries, std::uint32_t max_bytes) override {
    std::vector<std::optional<row>> rows;
    for (const auto& query : queries) rows.push_back(fetch<row>(query.key, max_bytes));
    return rows;
  }
  batch_result<entry_page> read(std::span<const entry_query> queries, std::uint32_t max_bytes) override {
    std::vector<std::optional<entry_page>> pages;
    for (const auto& query : queries) pages.push_back(fetch<entry_page>(query.range.key, max_bytes));
    return pages;
  }
  batch_result<save_result> save(std::span<const row_update> updates) override {
    gate_.pass(updates.front().new_row.key);
    return std::vector<std::optional<save_result>>(updates.size(), save_result::ok);
  }
  result<std::vector<row>> scan(const scan_range& range) override {
    gate_.pass(range.after.key);
    return std::vector<row>();
  }
  result<entry_page> scan_due(const due_query& query) override { return scan_entries(query.after, 1); }
  result<entry_page> scan_entries(const entry& after, std::uint32_t) override {
    gate_.pass(after.key);
    return entry_page();
  }
  result<void> begin(transaction_kind) override { return {}; }
  result<void> delete_service(const std::string&) override { return {}; }
  result<void> delete_all() override { return {}; }
  result<void> commit() override { return {}; }

 private:
  template <class Response>
  std::optional<Response> fetch(const std::string& key, std::uint32_t max_bytes) {
    if (key == "large" && max_bytes < 1 << 20) return std::nullopt;
    gate_.pass(key);
    return Response();
  }

  batch_gate& gate_;
};

struct gated_store {
  explicit gated_store(unsigned pool_size, bool has_single_writer = false)
      : backend(value_or_fail(with_group_commit(
            [this] { return std::unique_ptr<database>(std::make_unique<gated_database>(gate)); },
            {pool_size, has_single_writer, 1h}))) {}
  ~gated_store() { gate.open(); }

  template <class Request, class Response>
  void submit(void (store::*method)(Request, storage::callback<Response>),
              const std::type_identity_t<Request>& request, int copies = 1) {
    for (int i = 0; i < copies; ++i) ((*backend).*method)(request, [](const result<Response>&) {});
  }

  /// Saves a different row each time, so that only their size keeps the saves in separate batches.
  void submit_large_saves(int count) {
    for (int i = 0; i < count; ++i)
      submit(&store::save, {{std::to_string(i), "large", 1, std::string(1 << 20, 'x')}});
  }

  batch_gate gate;
  std::shared_ptr<store> backend;
};

using key_list = std::vector<std::string>;

}  // namespace

TEST_CASE("Troupe's own rows are served while all other connections are busy") {
  gated_store fixture(2);
  fixture.submit(&store::save, {{"s", "slow", 1}});
  fixture.submit(&store::load, {"s", "slow"});
  fixture.submit(&store::scan, {.after = {"s", "slow"}});
  fixture.gate.wait_for_batches(3);
  CHECK(start_save(*fixture.backend, {"s/heartbeat", "", 1}).get());
  CHECK(try_load(*fixture.backend, {"s/directory"}));
  CHECK(start_operation(*fixture.backend, &store::scan, {"s/heartbeat"}).get());
}

TEST_CASE("a slow heartbeat does not block the load that renews a lease") {
  gated_store fixture(2);
  fixture.submit(&store::save, {{"s/heartbeat", "slow", 1}});
  fixture.gate.wait_for_batches(1);
  CHECK(try_load(*fixture.backend, {"s/directory"}));
}

TEST_CASE("with four connections, small requests do not wait for large requests or scans") {
  gated_store fixture(4);
  fixture.submit_large_saves(8);
  fixture.submit(&store::save, {.new_row = {"fan-out", "large", 1}, .entries = std::vector<entry>(1000)});
  fixture.submit(&store::load, {"s", "large"}, 8);
  fixture.submit(&store::read, {{"s", "large"}}, 8);
  fixture.submit(&store::scan_due, {.after = {"s", "slow"}}, 8);
  fixture.gate.wait_for_batches(3);
  CHECK(start_save(*fixture.backend, {"s", "small", 1}).get());
  CHECK(try_load(*fixture.backend, {"s", "small"}));
  CHECK(start_operation(*fixture.backend, &store::read, {{"s", "small"}}).get());
}

TEST_CASE("a single writer takes a heartbeat first, and then alternates between small and large saves") {
  gated_store fixture(2, true);
  fixture.submit_large_saves(8);
  fixture.gate.wait_for_batches(1);
  fixture.submit(&store::save, {{"s", "small", 1}}, 8);  // one batch each
  fixture.submit(&store::save, {{"s/heartbeat", "heartbeat", 1}});
  fixture.gate.open();
  CHECK(fixture.gate.wait_for_batches(6) ==
        key_list{"large", "heartbeat", "small", "large", "small", "large"});
}

TEST_CASE("a single reader serves small loads and reads between two large loads") {
  gated_store fixture(2);
  fixture.submit(&store::load, {"s", "large"}, 8);
  fixture.gate.wait_for_batches(1);
  fixture.submit(&store::load, {"s", "small"});
  fixture.submit(&store::read, {{"s", "small"}});
  fixture.gate.open();
  CHECK(fixture.gate.wait_for_batches(4) == key_list{"large", "small", "small", "large"});
}

TEST_CASE("a store completes its large loads before it is destroyed") {
  gated_store fixture(4);
  fixture.gate.open();
  auto pending = start_operation(*fixture.backend, &store::load, {"s", "large"});
  fixture.backend.reset();
  CHECK(pending.get());
}
