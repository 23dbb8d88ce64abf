#include "wire/control_frames.hpp"

#include <troupe/detail/wire/kj_errors.hpp>

#include "wire/load.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

namespace {

/// Runs `read`, which gives a Value and may throw KJ's exceptions.
template <class Value, class Read>
result<Value> whole(std::string_view what, Read&& read) {
  Value value;
  const auto fine = catching_kj(what, [&] { value = read(); });
  if (!fine) return fine.error();
  return value;
}

}  // namespace

void write(capnp::MessageBuilder& to, const cancel& what) {
  to.initRoot<idl::Frame>().setCancel(what.attempt.value);
}

cancel read_cancel(const message& from) { return {attempt_id{from.root().getCancel()}}; }

void write(capnp::MessageBuilder& to, const ping& what) { to.initRoot<idl::Frame>().setPing(what.number); }

ping read_ping(const message& from) { return {from.root().getPing()}; }

void write(capnp::MessageBuilder& to, const pong& what) { to.initRoot<idl::Frame>().setPong(what.number); }

pong read_pong(const message& from) { return {from.root().getPong()}; }

void write(capnp::MessageBuilder& to, const go_away& what) {
  fill(to.initRoot<idl::Frame>().initGoAway(size_of(what.why)), what.why);
}

result<go_away> read_go_away(const message& from) {
  return whole<go_away>("a farewell that cannot be read",
                        [&] { return go_away{reason_in(from.root().getGoAway())}; });
}

void write(capnp::MessageBuilder& to, const load_query& what) {
  fill(to.initRoot<idl::Frame>().initLoadQuery().initService(size_of(what.service)), what.service);
}

result<load_query> read_load_query(const message& from) {
  return whole<load_query>("a load query that cannot be read",
                           [&] { return load_query{view_of(from.root().getLoadQuery().getService())}; });
}

void write(capnp::MessageBuilder& to, const load_answer& what) {
  auto answer = to.initRoot<idl::Frame>().initLoadResponse();
  fill(answer.initService(size_of(what.service)), what.service);
  write(answer.initLoad(), what.load);
}

result<load_answer> read_load_answer(const message& from) {
  return whole<load_answer>("a load answer that cannot be read", [&] {
    const auto answer = from.root().getLoadResponse();
    return load_answer{view_of(answer.getService()), read(answer.getLoad())};
  });
}

}  // namespace troupe::wire
