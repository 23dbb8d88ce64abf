#include <array>

#include <troupe/net/keep_alive.hpp>

namespace troupe::net {

namespace {

constexpr std::array of_keep_alive = {
    option_of<&keep_alive_options::interval>("interval", between(10ms, 1min),
                                             "Nothing heard on a link for this long: a ping goes out."),
    option_of<&keep_alive_options::patience>("patience", between(10ms, 1min),
                                             "A ping unanswered for this long: the peer is silent."),
    option_of<&keep_alive_options::give_up>(
        "give_up", at_least(10ms), "Silent for this long: the link is given up; not below patience."),
};
static_assert(covers<keep_alive_options>(of_keep_alive));

}  // namespace

option_list<keep_alive_options> keep_alive_options::list() { return {"keep_alive", of_keep_alive}; }

result<void> keep_alive_options::validate() const {
  if (auto sound = list().check(*this); !sound) return sound;
  if (give_up < patience)
    return option_error("keep_alive.give_up", format_duration(give_up),
                        "at least keep_alive.patience, " + format_duration(patience));
  return {};
}

}  // namespace troupe::net
