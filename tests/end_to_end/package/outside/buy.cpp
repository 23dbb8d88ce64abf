// Places an order and prints the receipt. Usage: buy ADDRESS:PORT USER ITEM...
#include <cstdio>
#include <exception>

#include "client.hpp"
#include "receipt.hpp"

int main(int argc, char** argv) {
  if (argc < 4) return std::fputs("usage: buy ADDRESS:PORT USER ITEM...\n", stderr), 2;
  try {
    const auto cents = place_order(argv[1], argv[2], {argv + 3, argv + argc});
    std::puts(receipt_for(cents).c_str());
  } catch (const std::exception& error) {
    return std::fprintf(stderr, "buy: %s\n", error.what()), 1;
  }
}
