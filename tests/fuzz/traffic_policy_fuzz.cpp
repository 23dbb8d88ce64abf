// Fuzzes the parser of traffic policies. The canonical text of any policy that it accepts must be accepted
// too, and must be its own canonical text.
#include <cstdint>
#include <string_view>

#include "expect.hpp"
#include "node/config/traffic_policy_file.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto table = parse_service_policy("shop.Cart", text, "input", unknown_keys::ignored);
  if (!table) return 0;
  const auto reparsed = parse_service_policy("shop.Cart", table->text, "", unknown_keys::rejected);
  fuzz::expect(reparsed && reparsed->text == table->text, "the canonical text parses to itself");
  return 0;
}
