// Tests that a redacted copy of a message contains no bytes of its secret fields.
#include "reflection/redaction.hpp"

#include <string>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include "vault.hpp"

namespace {

template <class Struct = vault::zero_copy::Vault::OpenParams>
struct redacted_copy {
  explicit redacted_copy(capnp::MessageBuilder& original)
      : outcome(troupe::reflection::copy_without_secrets(original.getRoot<capnp::AnyPointer>().asReader(),
                                                         capnp::Schema::from<Struct>(),
                                                         message.getRoot<capnp::AnyPointer>(), 10'000)) {}
  bool contains(const char* text) {
    REQUIRE(outcome);
    const auto flat = capnp::messageToFlatArray(message);
    return std::string(flat.asChars().begin(), flat.asChars().end()).find(text) != std::string::npos;
  }

  capnp::MallocMessageBuilder message;
  troupe::result<void> outcome;
};

}  // namespace

TEST_CASE("secret fields are removed at any depth and other fields are kept") {
  vault::params original(
      R"({"password": "hush", "box": 3, "owner": {"name": "ann", "pin": 1234, "word": "hush",
      "cards": [{"number": "hush"}], "home": {"street": "hush"}, "heirs": [[{"name": "bob", "word": "hush"}]],
      "agent": {"content": {"name": "eve", "word": "hush"}}}})");
  redacted_copy<> copy(original.message);
  CHECK_FALSE(copy.contains("hush"));
  for (const auto* name : {"ann", "bob", "eve"}) CHECK(copy.contains(name));
  const auto redacted = copy.message.getRoot<vault::zero_copy::Vault::OpenParams>().asReader();
  CHECK(redacted.getBox() == 3);
  CHECK(redacted.getOwner().getPin() == 7);
  CHECK(redacted.getOwner().isWord());
}

TEST_CASE("parameters are removed entirely if their struct is marked as secret") {
  capnp::MallocMessageBuilder original;
  original.initRoot<vault::zero_copy::Card>().setNumber("hush");
  CHECK_FALSE(redacted_copy<vault::zero_copy::Card>(original).contains("hush"));
}

TEST_CASE("unknown fields and AnyPointer fields are removed because they may be secret") {
  capnp::MallocMessageBuilder original;
  original.initRoot<vault::zero_copy::LaterCase>().setAdded("hush");
  CHECK_FALSE(redacted_copy<vault::zero_copy::Case<capnp::Text>>(original).contains("hush"));
  original.initRoot<vault::zero_copy::Owner>().getAny().setAs<capnp::Text>("hush");
  CHECK_FALSE(redacted_copy<vault::zero_copy::Owner>(original).contains("hush"));
}

TEST_CASE("redaction fails for a message that exceeds the size limit, declares a huge list or is malformed") {
  capnp::MallocMessageBuilder original;
  original.initRoot<vault::zero_copy::Owner>().initName(20'000);
  CHECK_FALSE(redacted_copy<vault::zero_copy::Owner>(original).outcome);
  original.initRoot<vault::zero_copy::Owner>().initMarks(500'000'000);
  CHECK_FALSE(redacted_copy<vault::zero_copy::Owner>(original).outcome);
  original.initRoot<vault::zero_copy::Card>().setNumber("a text in a struct's place");
  CHECK_FALSE(redacted_copy<>(original).outcome);
}
