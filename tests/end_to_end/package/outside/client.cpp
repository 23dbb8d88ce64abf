#include "client.hpp"

#include <troupe/troupe.hpp>

#include "orders/desk.troupe.hpp"

std::int64_t place_order(const std::string& address, const std::string& user,
                         const std::vector<std::string>& items) {
  auto node = troupe::connect(address, {.log = {.level = "warn"}});
  return node.client<orders::Desk>().place(user, items).wait().sum.cents;
}
