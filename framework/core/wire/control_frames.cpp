#include "wire/control_frames.hpp"

#include "wire/call.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

outgoing_message encode(const cancel& fields) {
  return outgoing_message(common_header{.kind = frame_kind::cancel, .id = fields.attempt.value});
}

outgoing_message encode(const ping& fields) {
  return outgoing_message(common_header{.kind = frame_kind::ping, .id = fields.number});
}

outgoing_message encode(const pong& fields) {
  return outgoing_message(common_header{.kind = frame_kind::pong, .id = fields.number});
}

outgoing_message encode(const go_away& fields) {
  return outgoing_message(common_header{frame_kind::go_away}, fields.reason);
}

outgoing_message encode(const load_query& fields) {
  return outgoing_message(load_query_header{{.kind = frame_kind::load_query, .id = fields.id}, fields.method},
                          fields.service);
}

outgoing_message encode(const load_response& fields) {
  reply_header header{{.kind = frame_kind::load_response, .id = fields.id}};
  write_load(header, fields.load);
  return outgoing_message(header, fields.load.metrics);
}

outgoing_message encode(const sync_bytes& fields) {
  return outgoing_message(common_header{frame_kind::sync},
                          {reinterpret_cast<const char*>(fields.bytes.data()), fields.bytes.size()});
}

go_away read_go_away(const message& source) { return {source.text().substr(0, max_reason_bytes)}; }

load_response read_load_response(const message& source) {
  const auto header = source.header<reply_header>();
  return {header.common.id, read_load(header, source.text())};
}

}  // namespace troupe::wire
