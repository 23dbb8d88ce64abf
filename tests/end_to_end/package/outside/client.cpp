#include "client.hpp"

#include <stdexcept>

#include <troupe/troupe.hpp>

#include "orders/desk.troupe.hpp"

std::int64_t place_order(const std::string& address, const std::string& user,
                         const std::vector<std::string>& items) {
  auto node = troupe::connect(address, {.log = {.level = "warn"}});
  const auto placed = node.client<orders::Desk>()
                          .place([&](auto params) {
                            params.setUser(user);
                            auto list = params.initItems(static_cast<unsigned>(items.size()));
                            for (unsigned i = 0; i < list.size(); ++i) list.set(i, items[i]);
                          })
                          .wait();
  if (!placed) throw std::runtime_error(placed.error().explain());
  return placed->getSum().getCents();
}
