#include "http/port/connection_charge.hpp"

#include <algorithm>

namespace troupe::http {

void connection_charge::set_memory(connection_memory used) {
  used_ = used;
  // Each request pays for a KiB of the buffers, so that thousands are not evicted for one full socket.
  memory_.resize(claims_ > 0 ? used.fixed + std::min(used.buffered, claims_ * 1024) : 0);
  waiting_.resize(used.fixed + used.buffered - memory_.size());
}

void connection_charge::on_request(time_point now) {
  if (!is_busy()) table_.record_use(id_, /*is_busy=*/false, now);
  waiting_.restart_wait();
}

std::optional<end_reason> connection_charge::claim(const client_account& account, request_kind kind,
                                                   time_point now) {
  const bool is_client = !account.is_unauthenticated;
  if (const std::pair rank(is_client, kind); claims_ == 0 || rank > rank_) {
    const auto& allowed = kind == request_kind::call ? account.calls : account.streams;
    permit slot(allowed.connections), memory(allowed.memory);
    if (is_client && !slot.try_resize(1)) return end_reason::connection_limit;
    if (!memory.try_resize(used_.fixed)) return end_reason::memory_limit;
    if (is_client && !is_busy()) table_.record_use(id_, /*is_busy=*/true, now);
    if (is_client) waiting_.move_to(*pools_.clients);
    slot_ = std::move(slot);
    memory_ = std::move(memory);
    rank_ = rank;
  }
  ++claims_;
  set_memory(used_);
  return std::nullopt;
}

void connection_charge::release(time_point now) {
  if (--claims_ > 0) return;
  if (is_busy()) table_.record_use(id_, /*is_busy=*/false, now);
  slot_.resize(0);
  set_memory(used_);
}

}  // namespace troupe::http
