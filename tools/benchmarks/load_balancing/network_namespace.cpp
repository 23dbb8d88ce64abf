#include "network_namespace.hpp"

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>

#include <fcntl.h>
#include <sched.h>

#include "net/socket.hpp"

namespace troupe::load_balancing {

namespace {

result<void> run(const std::string& command) {
  if (std::system((command + " >/dev/null 2>&1").c_str()) == 0) return {};
  return {code::failed_precondition, "this fails: " + command};
}

/// TC_ACT_SHOT (2) where either port is this one, else -1: whatever the next filter says.
std::string program_against(std::uint16_t port) {
  const auto that = std::to_string(port);
  const auto half_word_at = [](std::uint32_t of) { return std::to_string(0xfff00000u + of); };  // SKF_NET_OFF
  return "'6,40 0 0 " + half_word_at(20) + ",21 2 0 " + that + ",40 0 0 " + half_word_at(22) + ",21 0 1 " +
         that + ",6 0 0 2,6 0 0 4294967295'";
}

/// A filter is named by its preference, of which there are as many as ports.
std::string filter(const char* what, std::uint16_t port) {
  return std::string("tc filter ") + what + " dev lo egress pref " + std::to_string(port);
}

}  // namespace

result<network_namespace> network_namespace::enter() {
  const net::owned_fd before(::open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
  if (::unshare(CLONE_NEWNET) != 0)
    return error{code::failed_precondition, std::string("a network of one's own: ") + std::strerror(errno)};
  const network_namespace it;
  constexpr std::uint16_t any = 9;  // discard
  auto works = run("ip link set lo up && tc qdisc add dev lo clsact");
  if (works) works = it.cut(any);
  if (works) works = it.restore(any);
  if (works) return it;
  if (::setns(before.get(), CLONE_NEWNET) != 0) std::abort();  // nothing could be called from here
  return works.error();
}

result<void> network_namespace::cut(std::uint16_t port) const {
  return run(filter("add", port) + " bpf da bytecode " + program_against(port));
}

result<void> network_namespace::restore(std::uint16_t port) const { return run(filter("del", port)); }

}  // namespace troupe::load_balancing
