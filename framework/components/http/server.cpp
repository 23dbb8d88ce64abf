#include "http/server.hpp"

#include <algorithm>

#include "net/clock.hpp"

namespace troupe::http {

namespace {

// A step of a TLS handshake can take a millisecond. This limit keeps a burst of new connections from delaying
// the node's other work.
constexpr int max_handshake_steps_per_batch = 4;

}  // namespace

server::server(net::event_loop& loop, const limits& config)
    : shared_(loop, config), timer_(std::make_unique<net::timer>(loop, [this] { on_timer(); })) {
  timer_->start();
}

server::~server() {
  while (!open_.empty()) open_.begin()->second->close(end_reason::draining);
  timer_->stop();
  shared_.loop.dispose(std::move(timer_));
}

void server::add_connection(connection_id id, net::owned_fd socket, const tls_server_config* tls,
                            std::unique_ptr<connection_handler> handler) {
  auto& added = open_[id];
  TROUPE_INVARIANT(added == nullptr);
  added = std::make_unique<connection>(static_cast<owner&>(*this), shared_, id, std::move(socket), tls,
                                       std::move(handler));
  added->open();
}

void server::close_connection(connection_id id, end_reason reason) {
  if (const auto found = open_.find(id); found != open_.end()) found->second->close(reason);
}

void server::drain() {
  if (std::exchange(shared_.is_draining, true)) return;
  for (const auto& [id, conn] : open_) conn->drain();
}

void server::drain_connection(connection_id id) {
  if (const auto found = open_.find(id); found != open_.end()) found->second->drain();
}

bool server::has_unsent_output() const {
  return std::ranges::any_of(open_, [](const auto& entry) { return entry.second->has_unsent_output(); });
}

void server::run_soon(connection& conn) {
  scheduled_.push_back(&conn);
  post_batch();
}

void server::move_timer(connection_id id, time_point previous, time_point deadline) {
  deadlines_.erase({previous, id});
  if (deadline == never) return;
  deadlines_.emplace(deadline, id);
  timer_->fire_by(deadline);
}

bool server::admit_handshake_step() {
  if (handshake_steps_ == max_handshake_steps_per_batch) return false;
  ++handshake_steps_;
  post_batch();
  return true;
}

void server::on_closed(connection& conn) {
  std::replace(scheduled_.begin(), scheduled_.end(), &conn, static_cast<connection*>(nullptr));
  shared_.loop.dispose(std::move(open_.extract(conn.id()).mapped()));
}

void server::post_batch() {
  if (std::exchange(is_batch_posted_, true)) return;
  shared_.loop.post([weak = std::weak_ptr(self_)] {
    if (const auto self = weak.lock()) (*self)->run_batch();
  });
}

// A connection that is scheduled during the batch waits for the next one, so that the loop can poll.
void server::run_batch() {
  is_batch_posted_ = false;
  handshake_steps_ = 0;
  const auto count = scheduled_.size();
  for (std::size_t index = 0; index < count; ++index)
    if (auto* const conn = scheduled_[index]) conn->run(net::now());
  scheduled_.erase(scheduled_.begin(), scheduled_.begin() + static_cast<std::ptrdiff_t>(count));
  shared_.loop.flush();
}

void server::on_timer() {
  const auto now = net::now();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now)
    open_.at(deadlines_.extract(deadlines_.begin()).value().second)->on_timer();
  if (!deadlines_.empty()) timer_->fire_by(deadlines_.begin()->first);
}

}  // namespace troupe::http
