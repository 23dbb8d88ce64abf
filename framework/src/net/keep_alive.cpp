#include <array>

#include <troupe/net/keep_alive.hpp>

namespace troupe::net {

namespace {

constexpr std::array of_keep_alive = {
    option_of<&keepalive_options::interval>("interval", between(10ms, 1min),
                                            "Nothing heard on a link for this long: a ping goes out."),
    option_of<&keepalive_options::timeout>("timeout", between(10ms, 1min),
                                           "A ping unanswered for this long: the peer is silent."),
    option_of<&keepalive_options::close_timeout>(
        "close_timeout", at_least(10ms), "Silent for this long: the link is given up; not below timeout."),
};
static_assert(covers_all_members<keepalive_options>(of_keep_alive));

}  // namespace

option_list<keepalive_options> keepalive_options::list() { return {"keepalive", of_keep_alive}; }

result<void> keepalive_options::validate() const {
  if (auto sound = list().check(*this); !sound) return sound;
  if (close_timeout < timeout)
    return option_error("keepalive.close_timeout", format_duration(close_timeout),
                        "at least keepalive.timeout, " + format_duration(timeout));
  return {};
}

}  // namespace troupe::net
