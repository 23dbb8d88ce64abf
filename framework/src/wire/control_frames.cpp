#include "wire/control_frames.hpp"

#include <troupe/detail/wire/kj_errors.hpp>

#include "wire/load.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

namespace {

/// Returns the result of `read`, or an error prefixed with `context` if it throws a `kj::Exception`.
template <class Value, class Read>
result<Value> try_read(std::string_view context, Read&& read) {
  Value value;
  const auto status = catch_kj_errors(context, [&] { value = read(); });
  if (!status) return status.error();
  return value;
}

}  // namespace

void write(capnp::MessageBuilder& builder, const cancel& payload) {
  builder.initRoot<idl::Frame>().setCancel(payload.attempt.value);
}

cancel read_cancel(const message& source) { return {attempt_id{source.root().getCancel()}}; }

void write(capnp::MessageBuilder& builder, const ping& payload) {
  builder.initRoot<idl::Frame>().setPing(payload.number);
}

ping read_ping(const message& source) { return {source.root().getPing()}; }

void write(capnp::MessageBuilder& builder, const pong& payload) {
  builder.initRoot<idl::Frame>().setPong(payload.number);
}

pong read_pong(const message& source) { return {source.root().getPong()}; }

void write(capnp::MessageBuilder& builder, const go_away& payload) {
  fill(builder.initRoot<idl::Frame>().initGoAway(size_of(payload.reason)), payload.reason);
}

result<go_away> read_go_away(const message& source) {
  return try_read<go_away>("malformed goAway frame",
                           [&] { return go_away{read_reason(source.root().getGoAway())}; });
}

void write(capnp::MessageBuilder& builder, const load_query& payload) {
  fill(builder.initRoot<idl::Frame>().initLoadQuery().initService(size_of(payload.service)), payload.service);
}

result<load_query> read_load_query(const message& source) {
  return try_read<load_query>("malformed load query",
                              [&] { return load_query{view_of(source.root().getLoadQuery().getService())}; });
}

void write(capnp::MessageBuilder& builder, const load_response& payload) {
  auto response = builder.initRoot<idl::Frame>().initLoadResponse();
  fill(response.initService(size_of(payload.service)), payload.service);
  write(response.initLoad(), payload.load);
}

result<load_response> read_load_response(const message& source) {
  return try_read<load_response>("malformed load response", [&] {
    const auto response = source.root().getLoadResponse();
    return load_response{view_of(response.getService()), read(response.getLoad())};
  });
}

}  // namespace troupe::wire
