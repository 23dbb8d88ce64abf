// Lambdas and hand-written structs that g++ 12 would miscompile. check_errors.py requires an error with
// advice for each function whose name starts with "rejected_", and no other error.
#include <string>

#include <troupe/offload.hpp>
#include <troupe/synchronization.hpp>

#include "depot.troupe.hpp"

struct own_struct {
  std::string text;
};

troupe::task<> rejected_stub_capture(troupe::client<depot::zero_copy::Depot> stub, std::string name) {
  (void)co_await stub.restock([name](auto item) { item.setName(name.c_str()); });
}

troupe::task<> rejected_sink_capture(troupe::sink<depot::zero_copy::Item> items, std::string name) {
  co_await items.send([name](auto item) { item.setName(name.c_str()); });
}

troupe::task<> rejected_upload_capture(troupe::outgoing_stream<depot::zero_copy::Item>& items,
                                       std::string name) {
  co_await items.send([name](auto item) { item.setName(name.c_str()); });
}

troupe::task<> rejected_job_capture(std::string name) {
  co_await troupe::on_pool([name] { return name.size(); });
}

troupe::task<> rejected_job_argument(std::string name) {
  co_await troupe::on_thread([](const own_struct&) {}, own_struct{name});
}

troupe::task<> rejected_channel_item(troupe::async_channel<own_struct> channel, std::string name) {
  co_await channel.send({name});
}
