// Hosts the whole backend on one node. The server and the tests both use this function.
#pragma once

#include <chrono>
#include <memory>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "city.hpp"
#include "dispatch.hpp"
#include "pricing.hpp"
#include "ride.hpp"

namespace rides {

inline void host_backend(troupe::node& node, const std::shared_ptr<troupe::storage::store>& store) {
  node.host<dispatch_service>({.interceptors = {std::make_shared<access_log>()}});
  troupe::host_virtual<ride_actor>(node, store);
  node.host<pricing_service>();
  troupe::host_virtual<city_actor>(node, store);
  troupe::host_singleton_job(node, "reprice", store, std::chrono::minutes(1), reprice_cities);
}

}  // namespace rides
