#include "net/security/keyring.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <tuple>
#include <utility>

#include <troupe/ids.hpp>

#include "base/strings.hpp"

namespace troupe::security {

namespace {

error key_not_found(key_id id) {
  return {code::not_found,
          "the keyring has no key " + to_string(id) + "; run 'troupe keyring' to list the keys"};
}

/// Merges two entries for the same key.
void merge_into(keyring_entry& target, const keyring_entry& source) {
  target.use_sequence = std::max(target.use_sequence, source.use_sequence);
  // Two nodes may have run the same retire command. Keep the earlier time.
  if (target.retired_at == 0 || (source.retired_at != 0 && source.retired_at < target.retired_at))
    target.retired_at = source.retired_at;
  target.state = std::max(target.state, source.state);
  if (!target.secret) target.secret = source.secret;
}

}  // namespace

std::string_view to_string(key_state value) {
  return std::array{"held", "retired", "forgotten"}.at(static_cast<std::size_t>(value));
}

// --- Commands --------------------------------------------------------------------------------------

result<key_id> keyring::install(const key& new_key) {
  const auto id = new_key.id();
  if (const auto* existing = find(id))
    return error{code::already_exists,
                 existing->state == key_state::held
                     ? "key " + to_string(id) + " is already installed"
                     : "key " + to_string(id) + " was retired and cannot be reinstalled; install a new key"};
  const auto key_count =
      std::ranges::count_if(entries_, [](const auto& entry) { return entry.state != key_state::forgotten; });
  if (static_cast<std::size_t>(key_count) >= max_keys)
    return error{code::resource_exhausted,
                 "the keyring is full (" + std::to_string(max_keys) +
                     " keys, including retired ones); wait for a retired key to expire, or erase one now "
                     "with 'troupe keyring retire ID --compromised'"};
  entries_.push_back({id, key_state::held, entries_.empty() ? std::uint64_t{1} : 0, 0, new_key});
  normalize();
  return id;
}

result<void> keyring::use(key_id id) {
  auto* const target = find_mutable(id);
  if (target == nullptr) return key_not_found(id);
  if (target->state != key_state::held)
    return error{code::failed_precondition, "key " + to_string(id) + " was retired and cannot be used again"};
  if (target == primary()) return {};
  for (const auto& entry : entries_)
    target->use_sequence = std::max(target->use_sequence, entry.use_sequence + 1);
  normalize();
  return {};
}

result<void> keyring::retire(key_id id, retirement reason, wall_seconds now) {
  auto* const target = find_mutable(id);
  if (target == nullptr) return key_not_found(id);
  if (target == primary())
    return error{code::failed_precondition, "key " + to_string(id) +
                                                " is the primary key, so it cannot be retired; first switch "
                                                "to another key with 'troupe keyring use ID'"};
  if (target->retired_at == 0) target->retired_at = std::max(now, wall_seconds{1});
  target->state =
      std::max(target->state, reason == retirement::compromised ? key_state::forgotten : key_state::retired);
  normalize();
  return {};
}

result<std::string> apply_keyring_command(std::string_view command, std::uint64_t now, keyring& keys) {
  const auto action = strings::take_until(command, ' ');
  const auto argument = strings::take_until(command, ' ');
  const auto modifier = strings::take_until(command, ' ');
  if (action == "install" && modifier.empty()) {
    const auto new_key = key::parse(argument);
    if (!new_key) return new_key.error();
    const auto installed = keys.install(*new_key);
    if (!installed) return installed.error();
    return "key " + to_string(*installed) + " is installed";
  }
  const auto id = parse_key_id(argument);
  if (id && action == "use" && modifier.empty()) {
    if (const auto status = keys.use(*id); !status) return status.error();
    return "key " + to_string(*id) + " is primary";
  }
  if (id && action == "retire" && (modifier.empty() || modifier == "compromised")) {
    const auto reason = modifier.empty() ? retirement::routine : retirement::compromised;
    if (const auto status = keys.retire(*id, reason, now); !status) return status.error();
    return "key " + to_string(*id) + (modifier.empty() ? " is retired" : " is forgotten");
  }
  return error{code::invalid_argument,
               "invalid keyring command; expected 'install KEY', 'use ID', 'retire ID' or 'retire ID "
               "compromised', where ID is eight hexadecimal digits"};
}

// --- Merging ---------------------------------------------------------------------------------------

bool keyring::merge(const keyring& other) {
  const auto old_entries = entries_;
  for (const auto& incoming : other.entries_) {
    if (auto* const existing = find_mutable(incoming.id))
      merge_into(*existing, incoming);
    else
      entries_.push_back(incoming);
  }
  normalize();
  return entries_ != old_entries;
}

bool keyring::forget_expired(wall_seconds now) {
  bool changed = false;
  for (auto& entry : entries_) {
    if (entry.state != key_state::retired || now < entry.retired_at + grace_period) continue;
    entry.state = key_state::forgotten;
    changed = true;
  }
  if (changed) normalize();
  return changed;
}

/// Sorts the entries, erases the secrets of keys in the state `forgotten`, and enforces the size limits. The
/// sort order is deterministic, so nodes with the same entries drop the same ones. A retired key that is not
/// among the first `max_keys` entries becomes `forgotten`.
void keyring::normalize() {
  const auto sort = [this] {
    std::sort(entries_.begin(), entries_.end(), [](const keyring_entry& a, const keyring_entry& b) {
      // Sort by key state. Among keys in the same state, the most recently used or retired key comes first.
      return std::tuple(a.state, b.state == key_state::held ? b.use_sequence : b.retired_at, a.id) <
             std::tuple(b.state, a.state == key_state::held ? a.use_sequence : a.retired_at, b.id);
    });
  };
  sort();
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    auto& entry = entries_[i];
    if (entry.state == key_state::retired && i >= max_keys) entry.state = key_state::forgotten;
    if (entry.state == key_state::forgotten) entry.secret.reset();
  }
  sort();
  std::size_t held = 0;
  std::size_t forgotten = 0;
  std::erase_if(entries_, [&](const keyring_entry& entry) {
    if (entry.state == key_state::held) return ++held > max_keys;
    return entry.state == key_state::forgotten && ++forgotten > max_forgotten_keys;
  });
}

const keyring_entry* keyring::primary() const {
  return entries_.empty() || !entries_.front().secret ? nullptr : &entries_.front();
}

const keyring_entry* keyring::find(key_id id) const {
  const auto found = std::ranges::find(entries_, id, &keyring_entry::id);
  return found == entries_.end() ? nullptr : &*found;
}

keyring_entry* keyring::find_mutable(key_id id) { return const_cast<keyring_entry*>(find(id)); }

std::uint32_t keyring::digest() const {
  std::uint64_t sum = 0;
  for (const auto& entry : entries_)
    sum =
        mix(sum ^ mix(entry.id.value ^ mix(entry.use_sequence ^
                                           mix(entry.retired_at ^ static_cast<std::uint64_t>(entry.state)))));
  return static_cast<std::uint32_t>(sum);
}

// --- Text format -----------------------------------------------------------------------------------

std::string to_text(const keyring& keys) {
  std::string text = "# Troupe cluster keys. Keep secret. Change them with `troupe keyring`.\n";
  for (const auto& entry : keys.entries()) {
    text += "key " + to_string(entry.id) + " " + std::string(to_string(entry.state)) +
            " use=" + std::to_string(entry.use_sequence);
    if (entry.retired_at != 0) text += " at=" + std::to_string(entry.retired_at);
    if (entry.secret) text += " " + entry.secret->to_text();
    text += "\n";
  }
  return text;
}

namespace {

std::string_view next_word(std::string_view& line) {
  const auto begin = line.find_first_not_of(" \t\r");
  if (begin == std::string_view::npos) return line = {};
  const auto end = std::min(line.find_first_of(" \t\r", begin), line.size());
  const auto word = line.substr(begin, end - begin);
  line.remove_prefix(end);
  return word;
}

error parse_error(std::string message) { return {code::invalid_argument, std::move(message)}; }

constexpr std::uint64_t max_use_sequence = std::uint64_t{1} << 48;
constexpr wall_seconds max_wall_seconds = wall_seconds{1} << 40;

bool read_number(std::string_view word, std::string_view prefix, std::uint64_t max, std::uint64_t& value) {
  if (!word.starts_with(prefix)) return false;
  const auto* const end = word.data() + word.size();
  const auto [rest, failure] = std::from_chars(word.data() + prefix.size(), end, value);
  return failure == std::errc{} && rest == end && value <= max;
}

std::optional<key_state> parse_key_state(std::string_view word) {
  for (const auto state : {key_state::held, key_state::retired, key_state::forgotten})
    if (word == to_string(state)) return state;
  return std::nullopt;
}

/// Parses the rest of a line that starts with the word "key".
result<keyring_entry> parse_entry(std::string_view line) {
  keyring_entry entry;
  const auto id = parse_key_id(next_word(line));
  const auto state = parse_key_state(next_word(line));
  if (!id || !state || !read_number(next_word(line), "use=", max_use_sequence, entry.use_sequence))
    return parse_error(
        "expected 'key ID held|retired|forgotten use=NUMBER [at=SECONDS] [KEY]', or a base64 key alone");
  entry.id = *id;
  entry.state = *state;
  auto word = next_word(line);
  if (read_number(word, "at=", max_wall_seconds, entry.retired_at)) word = next_word(line);
  if ((entry.retired_at != 0) != (entry.state != key_state::held))
    return parse_error(
        "at=SECONDS is required if the key's state is 'retired' or 'forgotten', and not allowed if it is "
        "'held'");
  if (word.empty() != (entry.state == key_state::forgotten))
    return parse_error(
        "the base64 secret is required if the key's state is 'held' or 'retired', and not allowed if it is "
        "'forgotten'");
  if (!next_word(line).empty()) return parse_error("unexpected text after the key");
  if (word.empty()) return entry;
  const auto secret = key::parse(word);
  if (!secret) return secret.error();
  if (secret->id() != *id)
    return parse_error("the secret has id " + to_string(secret->id()) + ", but the line gives the id " +
                       to_string(*id));
  entry.secret = *secret;
  return entry;
}

}  // namespace

result<keyring> parse_keyring(std::string_view text) {
  keyring keys;
  std::uint64_t bare_key_count = 0;
  for (std::size_t line_number = 1; !text.empty(); ++line_number) {
    auto rest = strings::take_until(text, '\n');
    const auto first_word = next_word(rest);
    if (first_word.empty() || first_word.front() == '#') continue;
    auto entry = first_word == "key" ? parse_entry(rest) : [&]() -> result<keyring_entry> {
      const auto bare_key = key::parse(first_word);
      if (!bare_key) return bare_key.error();
      if (!next_word(rest).empty()) return parse_error("unexpected text after the key");
      return keyring_entry{bare_key->id(), key_state::held, ++bare_key_count == 1 ? std::uint64_t{1} : 0, 0,
                           *bare_key};
    }();
    const auto place = "line " + std::to_string(line_number) + ": ";
    if (!entry) return parse_error(place + entry.error().message);
    if (keys.find(entry->id) != nullptr)
      return parse_error(place + "key " + to_string(entry->id) + " is listed twice");
    keys.entries_.push_back(std::move(*entry));
    if (keys.entries_.size() > keyring::max_keys + keyring::max_forgotten_keys)
      return parse_error(place + "too many entries; a keyring holds at most " +
                         std::to_string(keyring::max_keys) + " keys and the ids of " +
                         std::to_string(keyring::max_forgotten_keys) + " forgotten keys");
  }
  keys.normalize();
  return keys;
}

}  // namespace troupe::security
