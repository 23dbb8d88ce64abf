// A scripted server for upgrade_test.cpp and rollout_test.cpp. Usage: troupe_scripted_server DIRECTORY
//
// It serves every schema in DIRECTORY by reflection, so that tests do not need a compiled program for each
// version of an interface. Methods whose names start with "retired" are unimplemented. The metadata of a call
// controls how the server handles it:
//
//   method, params   the expected method name and parameters (JSON); a mismatch fails with DATA_LOSS
//   response         the response to return (JSON)
//   lose             if set, the first attempt is abandoned and a retry fails with ABORTED
//
// If the environment variable ON_START is "fail", the start hook throws. With any other value, the service
// reports that it is not ready.
#include "scripted_server.hpp"

#include <array>
#include <cstdlib>
#include <filesystem>
#include <idl_check/release.hpp>
#include <list>
#include <stdexcept>
#include <vector>

#include <troupe/node.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/streams.hpp>

#include "server/incoming_request.hpp"

using namespace troupe;

namespace {

/// The descriptors that generated code would provide for an interface.
struct loaded_interface {
  reflection::interface_view view;
  std::vector<method_descriptor> methods;
  std::array<bool, 64> is_unimplemented{};
  interface_descriptor descriptor;
};

std::list<loaded_interface> interfaces;

void add_interface(reflection::interface_view view) {
  auto& added = interfaces.emplace_back(loaded_interface{std::move(view)});
  for (const auto& method : added.view.methods()) {
    added.is_unimplemented.at(added.methods.size()) = method.info.name.starts_with("retired");
    added.methods.push_back(
        {method.info.interface_id, method.info.ordinal, method.info.name, method.info.traits});
  }
  added.descriptor = {.id = added.view.schema().getProto().getId(),
                      .service = added.view.service(),
                      .methods = added.methods,
                      // This callback cannot capture `added`, so every interface reports the schema of the
                      // first one loaded.
                      .schema = [] { return interfaces.front().view.schema(); },
                      .unimplemented_methods = added.is_unimplemented};
}

class scripted_service : public service {
 public:
  explicit scripted_service(const loaded_interface* loaded) : loaded_(*loaded) {}

  static const interface_descriptor& descriptor() { return interfaces.back().descriptor; }
  const interface_descriptor& interface() const override { return loaded_.descriptor; }

  task<> dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                  capnp::AnyPointer::Reader params, capnp::AnyPointer::Builder results) override {
    const auto* const method = loaded_.view.find(interface_id, ordinal);
    if (loaded_.descriptor.implemented().lacks(interface_id + ordinal))
      co_return ctx.reject(code::unimplemented, "the method is not implemented");
    if (!ctx.metadata("lose").empty())
      co_return ctx.attempt() == 1 ? troupe::detail::context_access::request(ctx).response.fail(
                                         troupe::server::failure::abandoned("lost"))
                                   : ctx.fail(code::aborted, "the call was retried");
    if (ctx.metadata("method").empty()) co_return;
    if (ctx.metadata("method") != method->info.name ||
        !test::reads_as(params, method->params, ctx.metadata("params")))
      co_return ctx.fail(code::data_loss, "the method or its parameters differ from the script");
    const auto fill_response = [&](capnp::AnyPointer::Builder builder) {
      (void)reflection::fill_item(ctx.metadata("response"), test::response_type(*method), builder);
    };
    if (!method->result_item_type) co_return fill_response(results);
    sink<capnp::AnyPointer> items(ctx);
    co_await items.send(fill_response);
  }

 private:
  const loaded_interface& loaded_;
};

class unready_service final : public scripted_service {
 public:
  using scripted_service::scripted_service;

  task<> on_start(context& ctx) override {
    if (std::getenv("ON_START") == std::string_view("fail")) throw std::runtime_error("no price list");
    co_return ctx.set_ready(false, "no database");
  }
};

}  // namespace

int main(int argc, char** argv) {
  return run(argc, argv, [](node& server) {
    for (const auto& file : std::filesystem::directory_iterator(server.arguments().at(0))) {
      auto release = idl_check::read_release({file.path()});
      if (!release) throw start_error(release.error());
      for (auto& view : release->services) {
        add_interface(std::move(view));
        if (std::getenv("ON_START") != nullptr)
          server.host<unready_service>({.runs_on = placement::event_loop}, &interfaces.back());
        else
          server.host<scripted_service>({.runs_on = placement::event_loop}, &interfaces.back());
      }
    }
  });
}
