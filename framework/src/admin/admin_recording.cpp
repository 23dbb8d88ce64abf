// How the admin service records calls: an observer at the dispatcher copies them, without their secrets, and
// the handler sends the copies on. Both run on the event loop. No request ever waits for the reader.
#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include <capnp/message.h>

#include <troupe/base/hash.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "admin/admin_service.hpp"
#include "reflection/redaction.hpp"
#include "runtime/clock.hpp"
#include "wire/text.hpp"

namespace troupe {

namespace {

class call_recorder final : public server::request_observer {
 public:
  using copy = std::unique_ptr<capnp::MallocMessageBuilder>;  // of a RecordedItem

  call_recorder(reflection::interface_view of, admin::Admin::RecordParams::Reader wanted,
                std::size_t pool_threads)
      : interface_(std::move(of)),
        method_(wire::text_of(wanted.getMethod())),
        one_in_(std::max(wanted.getSampleOneIn(), 1u)),
        pool_threads_(pool_threads) {}

  void note(server::incoming_request& one, std::string_view service, code how) override {
    if (service != interface_.service() || !is_in_sample(one)) return;
    const auto* const method = interface_.find(one.method().interface_id, one.method().ordinal);
    if (method == nullptr || method->result_item_type || method->param_item_type) return;
    if (!method_.empty() && method->info.name != method_) return;
    auto made = kept_bytes_ < kept_bytes_max ? copy_of(one, *method, how) : nullptr;
    if (!made) return void(++missed_);
    kept_bytes_ += wire::frame_bytes(*made);
    kept_.push_back(std::move(made));
  }

  /// Null: there is nothing to tell.
  copy take() {
    copy next;
    if (missed_ > 0) {
      next = std::make_unique<capnp::MallocMessageBuilder>(first_words);
      next->initRoot<admin::RecordedItem>().setMissed(std::exchange(missed_, 0));
    } else if (!kept_.empty()) {
      next = std::move(kept_.front());
      kept_.pop_front();
      kept_bytes_ -= wire::frame_bytes(*next);
    }
    return next;
  }

 private:
  static constexpr std::size_t part_bytes_max = 256 << 10;  // of parameters, and of results
  static constexpr std::size_t kept_bytes_max = 4 << 20;
  static constexpr capnp::uint first_words = 32;

  /// By the call's name, so that all replicas decide alike about its attempts.
  bool is_in_sample(server::incoming_request& one) const {
    if (one.arrived() < began_ || mix(caller_tag(one.caller()) ^ one.call().value) % one_in_ != 0)
      return false;
    const auto failure = one.reply().failed();
    return !failure || failure->how == wire::ending::executed;  // else its handler has sent it elsewhere
  }

  std::size_t workers_of(const service_config& how) const {
    if (how.runs_on == placement::event_loop) return 1;
    return how.runs_on == placement::pool ? std::min<std::size_t>(how.instances, pool_threads_)
                                          : how.instances;
  }

  /// Null where it is too long, or nonsense.
  copy copy_of(server::incoming_request& one, const reflection::method_view& method, code how) const {
    using reflection::copy_without_secrets;
    auto made = std::make_unique<capnp::MallocMessageBuilder>(first_words);
    auto to = made->initRoot<admin::RecordedItem>().initCall();
    if (!copy_without_secrets(one.params(), method.params, to.getParams(), part_bytes_max)) return nullptr;
    if (how == code::ok &&
        !copy_without_secrets(one.results().asReader(), method.results, to.getResults(), part_bytes_max))
      return nullptr;
    const auto nanos = [](duration time) { return static_cast<std::uint64_t>(std::max(time, 0ns).count()); };
    to.setCaller(caller_tag(one.caller()));
    to.setCall(one.call().value);
    to.setInterfaceId(method.info.interface_id);
    to.setOrdinal(method.info.ordinal);
    to.setCode(static_cast<std::uint16_t>(how));
    to.setArrivedNanos(nanos(one.arrived() - began_));
    to.setTimeoutNanos(nanos(one.allowed()));
    to.setExecutionNanos(nanos(one.spent().worked));
    to.setSuspendedNanos(nanos(one.spent().awaited));
    to.setWorkers(static_cast<std::uint16_t>(workers_of(one.notes.service->spec.how)));
    return made;
  }

  reflection::interface_view interface_;
  std::string method_;  // empty: all
  std::uint32_t one_in_;
  std::size_t pool_threads_;
  time_point began_ = runtime::now();
  std::deque<copy> kept_;
  std::size_t kept_bytes_ = 0;
  std::uint64_t missed_ = 0;
};

}  // namespace

task<> admin_service::record(context& ctx, RecordParams::Reader params, RecordResults::Builder,
                             sink<admin::RecordedItem> items) {
  constexpr duration sends_every = 10ms;
  audit(ctx, "record");
  if (!of_.options.trust.allow_recording)
    co_return ctx.fail(code::failed_precondition,
                       "node " + of_.shared->name +
                           " does not allow recording: start it with --allow-recording true, or say "
                           "allow_recording = true in the [options] of its cluster file");
  const auto name = wire::text_of(params.getService());
  const auto* const served = of_.interface_of(name);
  if (served == nullptr)
    co_return ctx.fail(code::not_found, "node " + of_.shared->name + " does not serve " + name);
  if (name == descriptor().service)
    co_return ctx.fail(code::invalid_argument, name + " is not recorded: it carries keys and actors' states");
  auto view = reflection::interface_view::load(name, served->schema());
  if (!view) co_return ctx.fail(view.error());

  const auto recorder = std::make_shared<call_recorder>(std::move(*view), params, of_.options.pool_threads);
  of_.server().show_requests(recorder);
  // A drain waits for what is under way, and this would last for ever.
  while (!of_.stopped()) {
    co_await ctx.sleep(sends_every);
    co_await items.open();  // throws once the reader has gone
    for (auto next = recorder->take(); next; next = recorder->take())
      co_await items.send(next->getRoot<admin::RecordedItem>().asReader());
  }
}

}  // namespace troupe
