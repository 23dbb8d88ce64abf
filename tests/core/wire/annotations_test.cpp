// Tests of parsing Troupe's Cap'n Proto annotations into method traits (timeout, idempotency, criticality and
// hedging).
#include "wire/annotations.hpp"

#include <cstdint>
#include <fstream>
#include <map>
#include <string>
#include <string_view>

#include <capnp/message.h>
#include <doctest/doctest.h>

#include <troupe/annotations.capnp.h>

#include "base/rpc/annotation_table.hpp"

using namespace troupe;
using namespace troupe::wire;

namespace {

namespace schema = capnp::schema;

/// Builds the Cap'n Proto annotation list of one interface or method.
class annotation_builder {
 public:
  explicit annotation_builder(unsigned count = 0)
      : annotations_(message_.initRoot<schema::Node>().initAnnotations(count)) {}

  schema::Value::Builder set_trait(unsigned index, std::string_view trait) {
    for (const auto& declared : rpc::declared_traits())
      if (declared.name == trait) annotations_[index].setId(declared.annotation);
    return annotations_[index].initValue();
  }
  void set_policy(unsigned index, const char* name) {
    annotations_[index].setId(policy_annotation.id);
    annotations_[index].initValue().setText(name);
  }
  annotation_list list() const { return annotations_.asReader(); }

 private:
  capnp::MallocMessageBuilder message_;
  capnp::List<schema::Annotation>::Builder annotations_;
};

/// Returns the id of every annotation that annotations.capnp declares, by name.
std::map<std::string, std::uint64_t> declared_annotations() {
  std::ifstream schema(TROUPE_IDL "/annotations.capnp");
  REQUIRE(schema);
  std::map<std::string, std::uint64_t> ids;
  std::string word, name, id;
  while (schema >> word)
    if (word == "annotation" && schema >> name >> id && id.starts_with("@0x"))
      ids[name] = std::stoull(id.substr(3), nullptr, 16);
  return ids;
}

}  // namespace

TEST_CASE("the known annotations match those declared in idl/troupe/annotations.capnp") {
  auto declared = declared_annotations();
  const auto others = {
      service_annotation,     policy_annotation,         virtual_annotation, affinity_annotation,
      allow_annotation,       position_annotation,       resume_annotation,  optional_annotation,
      wrapper_annotation,     zero_copy_only_annotation, secret_annotation,  expose_annotation,
      interleave_annotation,  cost_annotation,           version_annotation, retention_annotation,
      min_version_annotation, http_annotation,           header_annotation};
  for (const auto& annotation : others) CHECK(declared[std::string(annotation.name)] == annotation.id);
  for (const auto& trait : rpc::declared_traits())
    CHECK(declared[std::string(trait.name)] == trait.annotation);
  CHECK(declared.size() == others.size() + rpc::declared_traits().size());
  CHECK(capnp::typeId<annotations::Stream<>>() == stream_id);
  CHECK(capnp::typeId<annotations::StateMap<>>() == state_map_id);
  CHECK(capnp::typeId<annotations::StateLog<>>() == state_log_id);
  CHECK(capnp::typeId<annotations::Error<>>() == error_id);
  CHECK(static_cast<int>(annotations::Idempotency::READ_ONLY) ==
        static_cast<int>(rpc::idempotency::read_only));
  CHECK(static_cast<int>(annotations::Criticality::CRITICAL) == static_cast<int>(rpc::criticality::critical));
}

TEST_CASE("a method annotation overrides an interface annotation which overrides the default") {
  annotation_builder interface(3);
  interface.set_trait(0, "timeout").setText("2m");
  interface.set_trait(1, "idempotency").setEnum(1);
  interface.set_trait(2, "criticality").setEnum(0);
  annotation_builder method(2);
  method.set_trait(0, "timeout").setText("250us");
  method.set_trait(1, "hedge").setBool(true);

  const auto inherited = read_traits(interface.list(), annotation_builder().list());
  CHECK(inherited.traits == rpc::method_traits{.idempotency = rpc::idempotency::idempotent,
                                               .criticality = rpc::criticality::sheddable,
                                               .timeout = 2min});
  const auto overridden = read_traits(interface.list(), method.list());
  CHECK(overridden.traits == rpc::method_traits{.idempotency = rpc::idempotency::idempotent,
                                                .hedge = rpc::hedging::on,
                                                .criticality = rpc::criticality::sheddable,
                                                .timeout = 250us});
  CHECK(read_traits(annotation_builder().list(), annotation_builder().list()).traits == rpc::method_traits());
  CHECK(read_traits({}, {}, true).traits.timeout == 15s);  // of a virtual actor
  CHECK(read_traits(interface.list(), {}, true).traits.timeout == 2min);
  for (const auto& parsed : {inherited, overridden}) {
    CHECK(parsed.interface_errors.empty());
    CHECK(parsed.method_errors.empty());
  }
}

TEST_CASE("an invalid annotation is reported for its declaration and leaves the trait unchanged") {
  annotation_builder interface(1);
  interface.set_trait(0, "timeout").setText("fast");
  annotation_builder method(3);
  method.set_trait(0, "idempotency").setEnum(9);
  method.set_trait(1, "criticality").setEnum(2);
  method.set_trait(2, "criticality").setEnum(0);
  const auto parsed = read_traits(interface.list(), method.list());
  REQUIRE(parsed.interface_errors.size() == 1);
  CHECK(parsed.interface_errors[0].find("$Troupe.timeout: 'fast' is not a valid duration") == 0);
  REQUIRE(parsed.method_errors.size() == 2);
  CHECK(parsed.method_errors[0] ==
        "$Troupe.idempotency: the schema may be newer than this program: unknown enumerant number 9");
  CHECK(parsed.method_errors[1] == "$Troupe.criticality is specified more than once; remove the duplicate");
  CHECK(parsed.traits == rpc::method_traits{.criticality = rpc::criticality::critical});
}

TEST_CASE("contradictory traits are reported as an error of the method") {
  annotation_builder method(1);
  method.set_trait(0, "hedge").setBool(true);
  const auto parsed = read_traits(annotation_builder().list(), method.list());
  REQUIRE(parsed.method_errors.size() == 1);
  CHECK(parsed.method_errors[0].find("$Troupe.hedge would execute a non-idempotent method twice") == 0);
}

TEST_CASE("an annotation value of an unsupported type is an error and not an exception") {
  annotation_builder method(1);
  method.set_trait(0, "timeout").setFloat64(2.5);
  const auto parsed = read_traits(annotation_builder().list(), method.list());
  CHECK(parsed.method_errors.size() == 1);
  CHECK(parsed.traits == rpc::method_traits());
}

TEST_CASE("a string annotation of an interface is found by its id") {
  annotation_builder interface(2);
  interface.set_policy(0, "round_robin");
  interface.set_trait(1, "hedge").setBool(false);
  CHECK(text_annotation(interface.list(), policy_annotation.id) == "round_robin");
  CHECK_FALSE(text_annotation(interface.list(), service_annotation.id));
  CHECK_FALSE(is_repeated(interface.list(), policy_annotation.id));
}
