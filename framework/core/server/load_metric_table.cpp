#include "server/load_metric_table.hpp"

#include <algorithm>
#include <limits>
#include <span>

namespace troupe {

void detail::load_metric_cell::set(double new_value, time_point now) {
  constexpr double limit = std::numeric_limits<float>::max();
  if (!(new_value > -std::numeric_limits<double>::infinity())) return expires_at.store({});
  value.store(static_cast<float>(std::clamp(new_value, -limit, limit)));
  expires_at.store(now + rpc::load_metric_lifetime);
}

namespace server {

result<std::shared_ptr<detail::load_metric_cell>> load_metric_table::find_or_add(std::string_view name) {
  const std::lock_guard lock(mutex_);
  for (const auto& cell : std::span(cells_).first(size_))
    if (cell->name == name) return cell;
  if (const auto valid = rpc::check_load_metric_name(name); !valid) return valid.error();
  if (size_ == cells_.size())
    return error{code::invalid_argument, "cannot add the load metric '" + std::string(name) +
                                             "', because a service can have only " +
                                             std::to_string(cells_.size()) + "; combine some of them"};
  auto& added = cells_[size_] = std::make_shared<detail::load_metric_cell>();
  added->name = name;
  ++size_;
  return added;
}

std::string_view load_metric_table::encode(std::string& buffer, time_point now) const {
  buffer.clear();
  for (const auto& cell : std::span(cells_).first(size_))
    if (now < cell->expires_at.load()) rpc::append_load_metric(buffer, {cell->name, cell->value});
  return buffer;
}

}  // namespace server

}  // namespace troupe
