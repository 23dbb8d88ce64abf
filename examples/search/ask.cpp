// A client: sends a search query through any node and prints the hits.
#include <cstdio>
#include <string>

#include <troupe/troupe.hpp>

#include "search.troupe.hpp"

int main(int argc, char** argv) {
  if (argc < 3) return std::fputs("usage: search_ask ADDRESS:PORT WORD...\n", stderr), 2;
  std::string text;
  for (int i = 2; i < argc; ++i) text += (i > 2 ? " " : "") + std::string(argv[i]);
  try {
    auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    const auto reply = node.client<search::Front>().query(text, 10).wait();
    int rank = 0;
    for (const auto& hit : reply.hits)
      std::printf("%2d  %6.2f  %s\n            %s\n", ++rank, hit.score, hit.path.c_str(),
                  hit.snippet.c_str());
    std::printf("%u documents match%s\n", reply.matched,
                reply.partial ? " (partial result: some shards did not respond)" : "");
  } catch (const troupe::call_failed& failure) {
    return std::fprintf(stderr, "%s\n", failure.what()), 1;
  } catch (const troupe::start_error& error) {
    return std::fprintf(stderr, "search_ask: %s\n", error.what()), 1;
  }
}
