// How a node comes into its cluster. A member first looks on, as an observer does all its life: nobody hears
// of it before its name is known to be free. Two that took each other's name would end each other in turns,
// so whoever comes second stays out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include <troupe/base/result.hpp>

#include "membership/swim/observer_view.hpp"
#include "runtime/node_context.hpp"

namespace troupe::membership {

class join_handshake {
 public:
  join_handshake(const runtime::node_context& shared, std::size_t max_members)
      : seen(max_members), shared_(shared) {}

  /// The cluster from outside.
  membership::observer_view seen;

  bool is_looking() const { return phase_ == phase::looking; }
  bool is_open() const { return phase_ == phase::open; }
  void open() { phase_ = phase::open; }

  /// Who is said to live under this node's name, elsewhere: he is to be asked himself.
  std::optional<membership::member> find_namesake();
  /// He has answered. REQUIRES: there is one.
  error taken() const;

  /// For good. False where it was said already.
  bool bar(error why);
  const std::optional<error>& barred() const { return barred_; }

 private:
  enum class phase : std::uint8_t { looking, asking, open };

  const runtime::node_context& shared_;
  phase phase_ = phase::looking;
  std::optional<error> barred_;
};

}  // namespace troupe::membership
