// A client that audits the bank. Exits with code 1 if money was lost or created.
#include <iostream>

#include <troupe/troupe.hpp>

#include "audit.hpp"

int main(int argc, char** argv) {
  if (argc < 3) return std::cerr << "usage: bank_auditor ADDRESS:PORT ACCOUNT...\n", 2;
  try {
    const auto node = troupe::connect(argv[1], {.log = {.level = "warn"}});
    const auto [deposited, accounted_for] = audit(node, {argv + 2, argv + argc});
    std::cout << deposited << " cents deposited, " << accounted_for << " cents accounted for\n";
    return deposited == accounted_for ? 0 : 1;
  } catch (const std::exception& error) {
    return std::cerr << "bank_auditor: " << error.what() << "\n", 1;
  }
}
