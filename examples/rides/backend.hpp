// Hosts the whole backend on one node. The server and the tests both use this function.
#pragma once

#include <chrono>
#include <memory>

#include <troupe/troupe.hpp>

#include "city.hpp"
#include "dispatch.hpp"
#include "pricing.hpp"
#include "ride.hpp"

namespace rides {

inline void host_backend(troupe::node& node, const std::shared_ptr<troupe::storage::store>& store) {
  node.host<dispatch_service>({.interceptors = {std::make_shared<access_log>()}}, node.client<Ride>());
  node.host_virtual<ride_actor>(store);
  node.host<pricing_service>();
  node.host_virtual<city_actor>(store);
  node.host_singleton_job("reprice", store, std::chrono::minutes(1), reprice_cities);
}

}  // namespace rides
