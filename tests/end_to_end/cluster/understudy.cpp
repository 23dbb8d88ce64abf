// understudy FOLDER: serves the schemas there by reflection, so that a test needs no program for each release
// of an interface. Methods whose names begin with "retired" are left out. A call's metadata is its script:
//
//   method, params   what it should arrive as; else it fails as DATA_LOSS
//   answer           JSON
//   lose             its first attempt gets no answer, and a second one ABORTED
#include "understudy.hpp"

#include <array>
#include <filesystem>
#include <idl_check/release.hpp>
#include <list>
#include <vector>

#include <troupe/node/node.hpp>
#include <troupe/sink.hpp>

#include "server/incoming_request.hpp"

using namespace troupe;

namespace {

/// What generated code would have.
struct part {
  reflection::interface_view view;
  std::vector<method_descriptor> methods;
  std::array<bool, 64> left_out{};
  interface_descriptor descriptor;
};

std::list<part> parts;

void learn(reflection::interface_view view) {
  auto& made = parts.emplace_back(part{std::move(view)});
  for (const auto& each : made.view.methods()) {
    made.left_out.at(made.methods.size()) = each.info.name.starts_with("retired");
    made.methods.push_back({each.info.interface_id, each.info.ordinal, each.info.name, each.info.traits});
  }
  made.descriptor = {.id = made.view.schema().getProto().getId(),
                     .service = made.view.service(),
                     .methods = made.methods,
                     .schema = [] { return parts.front().view.schema(); },  // true where there is one
                     .unimplemented_methods = made.left_out};
}

class understudy final : public service {
 public:
  explicit understudy(const part* played) : played_(*played) {}

  static const interface_descriptor& descriptor() { return parts.back().descriptor; }
  const interface_descriptor& interface() const override { return played_.descriptor; }

  task<> dispatch(context& ctx, std::uint64_t interface_id, std::uint16_t ordinal,
                  capnp::AnyPointer::Reader params, capnp::AnyPointer::Builder results) override {
    const auto* const method = played_.view.find(interface_id, ordinal);
    if (played_.descriptor.implemented().lacks(interface_id + ordinal))
      co_return ctx.reject(code::unimplemented, "it has no such method");
    if (!ctx.metadata("lose").empty())
      co_return ctx.attempt() == 1 ? troupe::internal::context_access::request(ctx).abandon("lost")
                                   : ctx.fail(code::aborted, "repeated");
    if (ctx.metadata("method").empty()) co_return;
    if (ctx.metadata("method") != method->info.name ||
        !test::reads_as(params, method->params, ctx.metadata("params")))
      co_return ctx.fail(code::data_loss, "it is misread");
    const auto answer = [&](capnp::AnyPointer::Builder to) {
      (void)reflection::fill_item(ctx.metadata("answer"), test::answer_type(*method), to);
    };
    if (!method->result_item_type) co_return answer(results);
    sink<capnp::AnyPointer> items(ctx);
    co_await items.send(answer);
  }

 private:
  const part& played_;
};

}  // namespace

int main(int argc, char** argv) {
  return run(argc, argv, [](node& here) {
    for (const auto& file : std::filesystem::directory_iterator(here.arguments().at(0))) {
      auto read = idl_check::read_release({file.path()});
      if (!read) throw start_error(read.error());
      for (auto& each : read->services) {
        learn(std::move(each));
        here.host<understudy>({.runs_on = placement::event_loop}, &parts.back());
      }
    }
  });
}
