// Initializers that g++ 12 would miscompile. check_errors.py requires an error with advice for each function
// whose name starts with "rejected_", and no other error.
#include <string>

#include <troupe/authenticator.hpp>
#include <troupe/offload.hpp>
#include <troupe/state_map.hpp>

#include "depot.troupe.hpp"

using stub = troupe::client<depot::Depot>;

troupe::task<> consume(depot::Item item);
troupe::task<std::string> look_up();
troupe::task<troupe::end_user> find_user();

troupe::task<> rejected_stub_argument(stub depot, std::string name) {
  (void)co_await depot.restock({.name = name});
}

troupe::task<> rejected_stream_item(troupe::sink<depot::Item> items, std::string name) {
  co_await items.send({.name = name});
}

troupe::task<> rejected_own_coroutine(std::string name) { co_await consume(depot::Item{.name = name}); }

troupe::task<> rejected_union_member() {
  depot::NewerItem item;
  item.which = depot::NewerItem::courier{co_await look_up()};
}

troupe::task<> rejected_range(troupe::state_map<std::string, depot::Item>& items, std::string name) {
  co_await items.list({.first = name});
}

troupe::task<> rejected_job_argument(std::string name) {
  co_await troupe::on_thread([](const depot::Item&) {}, depot::Item{.name = name});
}

troupe::task<troupe::authentication> rejected_authentication() {
  co_return troupe::authentication{.user = co_await find_user()};
}

troupe::task<troupe::error> rejected_error() {
  co_return troupe::error{troupe::code::not_found, co_await look_up()};
}

troupe::task<> accepted_variable(troupe::state_map<std::string, depot::Item>& items, std::string name) {
  depot::Item item{.name = name};
  co_await troupe::on_thread([](const depot::Item&) {}, std::move(item));
  co_await items.list();
}
