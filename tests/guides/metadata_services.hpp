// The services of framework/docs/guides/metadata.md, which the gateway's tests use too.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "metadata.troupe.hpp"

namespace guides::metadata {

using namespace std::chrono_literals;

class library_service final : public LibraryService {
 public:
  troupe::task<std::uint32_t> find(troupe::context& ctx, std::string title) override {
    ctx.add_header("catalog-version", "7");
    ctx.add_trailer("shelves-searched", "12");
    if (title != "Emma") throw troupe::application_error(troupe::code::not_found, "no such book");
    co_return 4;
  }

  troupe::task<> browse(troupe::context& ctx, std::uint64_t after, std::uint64_t last,
                        troupe::sink<Book> books) override {
    ctx.add_header("started-after", std::to_string(after));
    ctx.add_trailer("started-after", std::to_string(after));
    for (Book book{.number = after + 1}; book.number <= last; ++book.number) {
      if (book.number == 3) co_return ctx.fail(troupe::code::data_loss, "a book is missing");
      co_await books.send(book);
      co_await ctx.sleep(1s);
    }
  }

  troupe::task<std::uint32_t> donate(troupe::context& ctx, troupe::source<std::string> titles) override {
    std::uint32_t count = 0;
    while (const auto title = co_await titles.next()) {
      if (++count == 1) ctx.add_header("first-title", *title);
      ctx.send_headers();
    }
    ctx.add_trailer("thanks", "yes");
    co_return count;
  }

  troupe::task<> search(troupe::context& ctx, troupe::source<std::string> words,
                        troupe::sink<std::string> titles) override {
    const auto first = co_await words.next();  // opens the stream, but sends no headers
    ctx.add_header("first-word", first.value_or(""));
    ctx.send_headers();
    while (const auto word = co_await words.next()) co_await titles.send(*word);
    ctx.add_trailer("exhaustive", "true");
  }

  troupe::task<> relay(troupe::context& ctx, troupe::source<std::string>,
                       troupe::sink<std::string>) override {
    const troupe::source<capnp::AnyPointer> input(ctx);
    const troupe::sink<capnp::AnyPointer> output(ctx);
    ctx.open_stream();
    (void)co_await troupe::when_any(copy_items(input, output), ctx.sleep(2s));
    ctx.add_trailer("relayed", "yes");
  }

  troupe::task<> label(troupe::context& ctx, std::string key, troupe::byte_vector value) override {
    ctx.add_trailer(key, troupe::as_text(value));
    co_return ctx.fail(troupe::code::aborted, "labeled");
  }

  troupe::task<InspectResults> inspect(troupe::context& ctx, std::string key) override {
    InspectResults results{.has_deadline = ctx.client_deadline() != troupe::never};
    for (const auto value : ctx.metadata_values(key)) {
      const auto bytes = std::as_bytes(std::span(value));
      results.values.emplace_back(bytes.begin(), bytes.end());
    }
    co_return results;
  }

  troupe::task<> refer(troupe::context& ctx, std::string title) override {
    co_await ctx.client<Library>().find(ctx, title);
  }

 private:
  static troupe::task<> copy_items(troupe::source<capnp::AnyPointer> input,
                                   troupe::sink<capnp::AnyPointer> output) {
    while (const auto item = co_await input.next()) co_await output.send(*item);
  }
};

}  // namespace guides::metadata
