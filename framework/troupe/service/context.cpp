#include <utility>

#include <troupe/actor/clock.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/rpc/log_name.hpp>
#include <troupe/service/context.hpp>
#include <troupe/service/reads_under_way.hpp>

namespace troupe {

context::context(serving::request_ptr request, const std::shared_ptr<calling::call_port>& port,
                 handler_host& host)
    : request_(std::move(request)), port_(port), host_(host) {}

context::~context() {
  if (reads_ != nullptr) reads_->forget();
  if (stream_) stream_->close();  // before its request goes back
}

duration context::remaining() const { return deadline() - actor::now(); }

time_point context::deadline() const {
  return stream_ && stream_->has_begun() ? never : request_->deadline();
}

const std::shared_ptr<serving::result_stream>& context::stream() {
  if (!stream_) stream_ = std::make_shared<serving::result_stream>(*request_);
  return stream_;
}

void context::note_read(const calling::call_ptr& call,
                        const std::shared_ptr<calling::call_port>& where) const {
  if (reads_ == nullptr) {
    if (stream_ || !host_.only_reads(*request_)) return;
    auto made = std::make_unique<reads_under_way>();
    reads_ = made.get();
    request_->tell_of_cancellation(std::move(made));
  }
  reads_->add(call, where);
  if (cancelled()) reads_->on_cancelled(*request_);
}

std::string context::call_id() const { return call_name(request_->caller(), request_->call()); }

std::string context::first_caller() const {
  const auto* const shown = caller_shown();
  // A client speaks for itself alone.
  if (shown == nullptr || shown->kind == principal_kind::node)
    if (const auto claimed = wire::first_caller_of(request_->message()); !claimed.empty())
      return std::string(claimed);
  return shown != nullptr ? to_string(*shown) : std::string();
}

trace_context context::trace() const { return request_->trace(); }

duration context::age() const { return actor::now() - request_->chain_began(); }

std::string_view context::metadata(std::string_view key) const {
  return wire::metadata_of(request_->message(), key);
}

spdlog::logger& context::log() {
  if (!log_) {
    auto& all = host_.log();
    const auto call = call_id();
    log_ = all.clone(rpc::log_name{all.name(), call, trace()}.text());
  }
  return *log_;
}

void context::spawn(task<> what) const {
  actor_ != nullptr ? actor_->spawn(std::move(what)) : host_.keep(std::move(what));
}

void context::remind(std::string_view name, const schedule& when) const {
  if (actor_ == nullptr)
    throw application_error(code::failed_precondition,
                            "only a virtual actor has reminders: see $Troupe.virtualActor");
  actor_->set_reminder(name, when);
}

void context::fail(code code, std::string_view text) {
  request_->fail(code, text, serving::incoming_request::executed::yes);
}

void context::refuse(code code, std::string_view text) {
  request_->fail(code, text, serving::incoming_request::executed::no);
}

}  // namespace troupe
