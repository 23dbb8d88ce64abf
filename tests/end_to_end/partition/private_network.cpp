#include "end_to_end/partition/private_network.hpp"

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <stdexcept>

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

namespace troupe::test {

namespace {

[[noreturn]] void throw_errno(const std::string& operation) {
  throw std::runtime_error(operation + ": " + std::strerror(errno));
}

/// Creates an empty network namespace and returns a file descriptor for it.
net::owned_fd create_namespace() {
  int fd = -1;
  std::string failure;
  // `unshare` moves the calling thread, so call it on a temporary thread.
  std::thread([&] {
    if (::unshare(CLONE_NEWNET) == 0) fd = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (fd < 0) failure = std::strerror(errno);
  }).join();
  if (fd < 0) throw std::runtime_error("cannot create a network namespace: " + failure);
  return net::owned_fd(fd);
}

std::string port_of(std::size_t host) { return "port" + std::to_string(host); }

/// Returns a classic BPF program that drops the fraction `share` of all packets. It returns TC_ACT_SHOT (2)
/// if a random word is below the threshold, and TC_ACT_OK (0) otherwise.
std::string drop_program(double share) {
  if (share >= 1) return "'1,6 0 0 2'";
  const auto random_word = std::to_string(0xfffff000u + 56);  // SKF_AD_OFF + SKF_AD_RANDOM
  const auto threshold = std::to_string(static_cast<std::uint32_t>(share * 4294967295.0));
  return "'4,32 0 0 " + random_word + ",53 0 1 " + threshold + ",6 0 0 0,6 0 0 2'";
}

}  // namespace

std::optional<std::string> private_network::unavailable_reason() {
  try {
    const private_network probe(1);
    probe.set_packet_loss(0, direction::to_host, .5);
    return std::nullopt;
  } catch (const std::runtime_error& failure) {
    return failure.what();
  }
}

private_network::private_network(std::size_t hosts) : bridges_(create_namespace()) { build(hosts); }

void private_network::enter(int network) {
  if (::setns(network, CLONE_NEWNET) != 0) throw_errno("setns");
}

void private_network::run(int network, const std::string& command) const {
  std::string failure;
  std::thread([&] {
    try {
      enter(network);
      if (std::system((command + " >/dev/null 2>&1").c_str()) != 0) failure = "command failed: " + command;
    } catch (const std::runtime_error& thrown) {
      failure = thrown.what();
    }
  }).join();
  if (!failure.empty()) throw std::runtime_error(failure);
}

void private_network::build(std::size_t hosts) {
  run(bridges_.get(),
      "ip link add near type bridge && ip link add far type bridge && ip link set near up && ip link set far "
      "up");
  for (std::size_t i = 0; i < hosts; ++i) {
    hosts_.push_back(create_namespace());
    const auto namespace_path =
        "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(hosts_[i].get());
    const auto port = port_of(i);
    run(bridges_.get(), "ip link add " + port + " type veth peer name cable netns " + namespace_path +
                            " && ip link set " + port + " master near && ip link set " + port +
                            " up && tc qdisc add dev " + port + " clsact");
    run(hosts_[i].get(),
        "ip link set lo up && ip address add " + address_of(i) + "/24 dev cable && ip link set cable up");
  }
}

void private_network::split_from(std::size_t first) const {
  std::string command = "true";
  for (std::size_t i = 0; i < hosts_.size(); ++i)
    command += " && ip link set " + port_of(i) + " master " + (i < first ? "near" : "far");
  run(bridges_.get(), command);
}

void private_network::set_packet_loss(std::size_t host, direction affected, double share) const {
  // Packets to a host leave the bridge through the host's port, so they pass the egress hook.
  const auto hook = "dev " + port_of(host) + (affected == direction::to_host ? " egress" : " ingress");
  run(bridges_.get(), "tc filter del " + hook + "; true");
  if (share > 0) run(bridges_.get(), "tc filter add " + hook + " bpf da bytecode " + drop_program(share));
}

}  // namespace troupe::test
