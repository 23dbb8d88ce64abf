// What is secret is in no byte of a copy.
#include "reflection/redaction.hpp"

#include <string>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include "vault.hpp"

namespace {

template <class Struct = vault::Vault::OpenParams>
struct blanked {
  explicit blanked(capnp::MessageBuilder& from)
      : outcome(troupe::reflection::copy_without_secrets(from.getRoot<capnp::AnyPointer>().asReader(),
                                                         capnp::Schema::from<Struct>(),
                                                         message.getRoot<capnp::AnyPointer>(), 10'000)) {}
  bool has(const char* text) {
    REQUIRE(outcome);
    const auto flat = capnp::messageToFlatArray(message);
    return std::string(flat.asChars().begin(), flat.asChars().end()).find(text) != std::string::npos;
  }

  capnp::MallocMessageBuilder message;
  troupe::result<void> outcome;
};

}  // namespace

TEST_CASE("a secret is left out wherever it is, and the rest stays") {
  vault::params said(R"({"password": "hush", "box": 3, "owner": {"name": "ann", "pin": 1234, "word": "hush",
      "cards": [{"number": "hush"}], "home": {"street": "hush"}, "heirs": [[{"name": "bob", "word": "hush"}]],
      "agent": {"content": {"name": "eve", "word": "hush"}}}})");
  blanked<> copy(said.message);
  CHECK_FALSE(copy.has("hush"));
  for (const auto* name : {"ann", "bob", "eve"}) CHECK(copy.has(name));
  const auto left = copy.message.getRoot<vault::Vault::OpenParams>().asReader();
  CHECK(left.getBox() == 3);
  CHECK(left.getOwner().getPin() == 7);
  CHECK(left.getOwner().isWord());
}

TEST_CASE("parameters that are a secret struct as a whole are left out") {
  capnp::MallocMessageBuilder said;
  said.initRoot<vault::Card>().setNumber("hush");
  CHECK_FALSE(blanked<vault::Card>(said).has("hush"));
}

TEST_CASE("what the schema does not know may be a secret, too") {
  capnp::MallocMessageBuilder said;
  said.initRoot<vault::LaterCase>().setAdded("hush");
  CHECK_FALSE(blanked<vault::Case<capnp::Text>>(said).has("hush"));
  said.initRoot<vault::Owner>().getAny().setAs<capnp::Text>("hush");
  CHECK_FALSE(blanked<vault::Owner>(said).has("hush"));
}

TEST_CASE("what is too long, claims to be, or is nonsense is not copied") {
  capnp::MallocMessageBuilder said;
  said.initRoot<vault::Owner>().initName(20'000);
  CHECK_FALSE(blanked<vault::Owner>(said).outcome);
  said.initRoot<vault::Owner>().initMarks(500'000'000);
  CHECK_FALSE(blanked<vault::Owner>(said).outcome);
  said.initRoot<vault::Card>().setNumber("a text in a struct's place");
  CHECK_FALSE(blanked<>(said).outcome);
}
