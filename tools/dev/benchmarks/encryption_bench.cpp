// Microbenchmarks of gossip packet encryption (Google Benchmark): encryption and decryption at three packet
// sizes, decryption with many senders, rejection of a forged packet, and key derivation.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include "membership/encryption/packet_aead.hpp"

namespace {

using namespace troupe;
using namespace troupe::security;

constexpr identity receiver{{7}, {9}};

keyring make_keyring() {
  keyring keys;
  (void)keys.install(key::generate());
  return keys;
}

std::vector<std::byte> make_packet(std::int64_t bytes) {
  return std::vector<std::byte>(static_cast<std::size_t>(bytes), std::byte{42});
}

void seal(benchmark::State& state) {
  const auto keys = make_keyring();
  packet_aead sender_aead("bench", generate_salt(), 1);
  const auto packet = make_packet(state.range(0));
  const auto destination = recipient::for_node(receiver);
  for (auto _ : state)
    benchmark::DoNotOptimize(sender_aead.seal(*keys.primary(), content_type::packet, destination, 1, packet));
}
BENCHMARK(seal)->Arg(128)->Arg(400)->Arg(1136);

/// Measures the decryption of packets of `range(0)` bytes that come from `range(1)` senders in round-robin
/// order. The packets are encrypted in batches while the timer is paused.
void open(benchmark::State& state) {
  constexpr std::size_t batch_size = 4096;
  const auto keys = make_keyring();
  const auto destination = recipient::for_node(receiver);
  const auto packet = make_packet(state.range(0));
  packet_aead receiver_aead("bench", generate_salt(), 100'000);
  std::vector<packet_aead> senders;
  for (std::int64_t i = 0; i < state.range(1); ++i) senders.emplace_back("bench", generate_salt(), 1);
  std::vector<std::vector<std::byte>> ciphertexts;
  std::size_t next_sender = 0;
  opened_message decrypted;
  for (auto _ : state) {
    if (ciphertexts.empty()) {
      state.PauseTiming();
      for (std::size_t i = 0; i < batch_size; ++i)
        ciphertexts.push_back(senders[next_sender++ % senders.size()].seal(
            *keys.primary(), content_type::packet, destination, 1, packet));
      std::reverse(ciphertexts.begin(), ciphertexts.end());
      state.ResumeTiming();
    }
    if (receiver_aead.open(ciphertexts.back(), keys, destination, decrypted) != decrypt_status::accepted)
      state.SkipWithError("packet was rejected");
    ciphertexts.pop_back();
  }
}
BENCHMARK(open)->Args({128, 1})->Args({400, 1})->Args({1136, 1})->Args({400, 1000});

void reject_forged_packet(benchmark::State& state) {
  const auto keys = make_keyring();
  packet_aead sender_aead("bench", generate_salt(), 1);
  packet_aead receiver_aead("bench", generate_salt(), 8);
  auto forged = sender_aead.seal(*keys.primary(), content_type::packet, recipient::for_node(receiver), 1,
                                 make_packet(400));
  forged.back() ^= std::byte{1};
  opened_message decrypted;
  for (auto _ : state)
    benchmark::DoNotOptimize(receiver_aead.open(forged, keys, recipient::for_node(receiver), decrypted));
}
BENCHMARK(reject_forged_packet);

void derive(benchmark::State& state) {
  cipher kdf;
  const auto cluster_key = key::generate();
  const auto salt = generate_salt();
  for (auto _ : state) benchmark::DoNotOptimize(kdf.derive(cluster_key, salt, "bench"));
}
BENCHMARK(derive);

}  // namespace

BENCHMARK_MAIN();
