// Tests for the keyring: the key lifecycle, merging, and the file format.
#include "net/security/keyring.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <troupe/random.hpp>

#include "core/net/security/keys_fixture.hpp"
#include "net/security/keyring_file.hpp"

using namespace troupe;
using namespace troupe::security;
using troupe::test::key_of;

namespace {

/// A temporary directory for one keyring file. It is removed on destruction.
class temp_directory {
 public:
  temp_directory() {
    std::string name = "/tmp/troupe-ring-XXXXXX";
    REQUIRE(::mkdtemp(name.data()) != nullptr);
    path_ = name;
  }
  ~temp_directory() {
    std::remove(file().c_str());
    ::rmdir(path_.c_str());
  }
  std::string file() const { return path_ + "/keys"; }
  void write(const std::string& text, mode_t mode = 0600) const {
    std::ofstream(file()) << text;
    REQUIRE(::chmod(file().c_str(), mode) == 0);
  }

 private:
  std::string path_;
};

/// Applies a random keyring operation and ignores whether it succeeds.
void apply_random_operation(keyring& keys, random_source& random, wall_seconds now) {
  const auto random_key = [&] { return key_of(static_cast<std::uint8_t>(1 + random.below(6))); };
  switch (random.below(4)) {
    case 0:
      return (void)keys.install(random_key());
    case 1:
      return (void)keys.use(random_key().id());
    case 2:
      return (void)keys.retire(random_key().id(), retirement::routine, now);
    default:
      return (void)keys.retire(random_key().id(), retirement::compromised, now);
  }
}

}  // namespace

TEST_CASE("a key parses only from its canonical 44 characters and determines its ID") {
  const auto generated = key::generate();
  const auto text = generated.to_text();
  CHECK(text.size() == 44);
  const auto round_tripped = key::parse(text);
  REQUIRE(round_tripped);
  CHECK(*round_tripped == generated);
  CHECK(round_tripped->id() == generated.id());
  CHECK(key::generate() != generated);
  CHECK(parse_key_id(to_string(generated.id())) == generated.id());
  CHECK_FALSE(parse_key_id("3f9a01b"));
  CHECK_FALSE(parse_key_id("3f9a01bcd"));
  CHECK_FALSE(parse_key_id("3f9a01bg"));
  // Base64 leaves two bits of the last character before the padding unused. Set one of them.
  auto non_canonical = text;
  non_canonical[42] = static_cast<char>(non_canonical[42] + 1);
  for (const auto& invalid : {std::string(), text.substr(1), text + "=", std::string(44, '!'), " " + text,
                              std::string(44, 'A'), non_canonical}) {
    const auto parsed = key::parse(invalid);
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().code == code::invalid_argument);
    if (!invalid.empty()) CHECK(parsed.error().message.find(invalid) == std::string::npos);
  }
}

TEST_CASE("a rotated key is first retired and then forgotten after three days") {
  keyring keys;
  CHECK(keys.primary() == nullptr);
  const auto old_id = *keys.install(key_of(1));
  CHECK(keys.primary()->id == old_id);
  const auto new_id = *keys.install(key_of(2));
  CHECK(keys.primary()->id == old_id);
  CHECK(keys.install(key_of(2)).error().code == code::already_exists);
  CHECK(keys.retire(old_id, retirement::routine, 100).error().code == code::failed_precondition);
  CHECK(keys.use({1}).error().code == code::not_found);
  CHECK(keys.retire({1}, retirement::routine, 100).error().code == code::not_found);
  REQUIRE(keys.use(new_id));
  CHECK(keys.primary()->id == new_id);
  REQUIRE(keys.retire(old_id, retirement::routine, 100));
  CHECK(keys.find(old_id)->state == key_state::retired);
  CHECK(keys.find(old_id)->secret);
  CHECK(keys.use(old_id).error().code == code::failed_precondition);
  CHECK(keys.install(key_of(1)).error().message.find("cannot be reinstalled") != std::string::npos);
  CHECK_FALSE(keys.forget_expired(99 + keyring::grace_period));
  CHECK(keys.forget_expired(100 + keyring::grace_period));
  CHECK(keys.find(old_id)->state == key_state::forgotten);
  CHECK_FALSE(keys.find(old_id)->secret);
  // The secret of a compromised key is erased immediately, without a grace period.
  const auto third_id = *keys.install(key_of(3));
  REQUIRE(keys.retire(third_id, retirement::compromised, 200));
  CHECK_FALSE(keys.find(third_id)->secret);
}

TEST_CASE("a keyring holds a limited number of keys") {
  keyring keys;
  for (std::uint8_t i = 1; i <= keyring::max_keys; ++i) REQUIRE(keys.install(key_of(i)));
  CHECK(keys.install(key_of(99)).error().code == code::resource_exhausted);
  // A new key does not evict a retired key, which offline nodes need in order to rejoin.
  const auto retired = key_of(2).id();
  REQUIRE(keys.retire(retired, retirement::routine, 100));
  CHECK(keys.install(key_of(99)).error().code == code::resource_exhausted);
  CHECK(keys.find(retired)->secret);
  REQUIRE(keys.retire(retired, retirement::compromised, 100));
  CHECK(keys.install(key_of(99)));
  // The largest possible keyring, with the most keys and the longest numbers, still fits in one packet.
  keyring full;
  std::string text;
  for (std::uint8_t i = 1; i <= keyring::max_keys + keyring::max_forgotten_keys; ++i) {
    const bool has_secret = i <= keyring::max_keys;
    text += "key " + to_string(key_of(i).id()) + (has_secret ? " retired" : " forgotten") +
            " use=281474976710656 at=" + "1099511627776" + (has_secret ? " " + key_of(i).to_text() : "") +
            "\n";
  }
  const auto parsed = parse_keyring(text);
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(to_text(*parsed).size() <= keyring::max_text_bytes);
  CHECK(*parse_keyring(to_text(*parsed)) == *parsed);
}

TEST_CASE("keyrings converge regardless of the order of operations and merges") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    std::vector<keyring> nodes(4);
    for (auto& keys : nodes) REQUIRE(keys.install(key_of(1)));
    for (wall_seconds now = 1; now < 30; ++now) {
      apply_random_operation(nodes[random.below(4)], random, now);
      auto& target = nodes[random.below(4)];
      const auto source = nodes[random.below(4)];
      const auto before = target;
      const bool changed = target.merge(source);
      CHECK(changed == !(target == before));
      CHECK_FALSE(target.merge(source));
      for (const auto& entry : before.entries()) {
        const auto* after = target.find(entry.id);
        if (after != nullptr) CHECK(after->state >= entry.state);
      }
    }
    // Merge every keyring into every other one, twice.
    for (int round = 0; round < 2; ++round)
      for (auto& target : nodes)
        for (const auto& source : nodes) target.merge(source);
    for (const auto& keys : nodes) {
      CHECK(keys == nodes[0]);
      CHECK(keys.digest() == nodes[0].digest());
      // If two operators mark each other's keys as compromised, no key remains and there is no primary key.
      const auto& entries = keys.entries();
      CHECK((keys.primary() == nullptr) ==
            std::all_of(entries.begin(), entries.end(), [](const auto& entry) { return !entry.secret; }));
      CHECK(*parse_keyring(to_text(keys)) == keys);
    }
  }
}

TEST_CASE("every change to a keyring changes its digest") {
  keyring keys;
  std::vector<std::uint32_t> digests = {keys.digest()};
  const auto check_new_digest = [&] {
    CHECK(std::count(digests.begin(), digests.end(), keys.digest()) == 0);
    digests.push_back(keys.digest());
  };
  const auto old_id = *keys.install(key_of(1));
  check_new_digest();
  const auto new_id = *keys.install(key_of(2));
  check_new_digest();
  REQUIRE(keys.use(new_id));
  check_new_digest();
  REQUIRE(keys.retire(old_id, retirement::routine, 5));
  check_new_digest();
  REQUIRE(keys.retire(old_id, retirement::compromised, 5));
  check_new_digest();
}

TEST_CASE("a keyring file is read back unchanged and must be private and well-formed") {
  const temp_directory directory;
  const auto read_error = [&] {
    const auto parsed = read_keyring_file(directory.file());
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().message.find(directory.file()) != std::string::npos);
    return parsed.error();
  };
  CHECK(read_error().code == code::not_found);
  CHECK(read_error().message.find("troupe keyring new " + directory.file()) != std::string::npos);

  keyring keys;
  const auto old_id = *keys.install(key_of(1));
  REQUIRE(keys.use(*keys.install(key_of(2))));
  REQUIRE(keys.retire(old_id, retirement::routine, 7));
  REQUIRE(write_keyring_file(directory.file(), keys));
  struct stat file_stat {};
  REQUIRE(::stat(directory.file().c_str(), &file_stat) == 0);
  CHECK((file_stat.st_mode & 0777) == 0600);
  CHECK(*read_keyring_file(directory.file()) == keys);
  CHECK(::access((directory.file() + ".new").c_str(), F_OK) != 0);

  directory.write(to_text(keys), 0640);
  CHECK(read_error().code == code::permission_denied);
  CHECK(read_error().message.find("chmod 600") != std::string::npos);
  directory.write("");
  CHECK(read_error().message.find("has no usable key") != std::string::npos);
  directory.write("# nothing\n\n");
  CHECK(read_error().message.find("has no usable key") != std::string::npos);
  const auto secret = key_of(5).to_text();
  const auto id = to_string(key_of(5).id());
  for (const auto& invalid_file : std::vector<std::pair<std::string, std::string>>{
           {"secret", "line 1: invalid cluster key"},
           {secret + "\n" + secret + " more\n", "line 2: unexpected text after the key"},
           {secret + "\n" + secret, "line 2: key " + id + " is listed twice"},
           {"key " + id, "line 1: expected 'key ID"},
           {"key " + id + " held use=x " + secret, "line 1: expected 'key ID"},
           {"key " + id + " held use=1", "the base64 secret is required"},
           {"key " + id + " held use=1 at=5 " + secret, "at=SECONDS is required"},
           {"key " + id + " retired use=1 " + secret, "at=SECONDS is required"},
           {"key " + id + " forgotten use=1 at=4 " + secret, "the base64 secret is required"},
           {"key 00000000 held use=1 " + secret, "the secret has id " + id},
           {"key " + id + " held use=99999999999999999999 " + secret, "line 1: expected 'key ID"}}) {
    const auto& text = invalid_file.first;
    const auto& expected = invalid_file.second;
    CAPTURE(text);
    directory.write(text);
    const auto failure = read_error();
    CHECK(failure.code == code::invalid_argument);
    CHECK_MESSAGE(failure.message.find(expected) != std::string::npos, failure.message);
    CHECK(failure.message.find(secret) == std::string::npos);
  }
  directory.write(secret + "\n" + key_of(6).to_text() + "\n");
  const auto handwritten = read_keyring_file(directory.file());
  REQUIRE(handwritten);
  CHECK(handwritten->primary()->id == key_of(5).id());
  CHECK(handwritten->find(key_of(6).id())->use_sequence == 0);
  CHECK(write_keyring_file("/nowhere/at/all", keys).error().code == code::unavailable);
}
