#include "server/request_features.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include <capnp/any.h>

#include <troupe/ids.hpp>

#include "server/incoming_request.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::server {

namespace {

class feature_collector {
 public:
  /// A text counts the same in any field, because a hot account may be the source or the target of a
  /// transfer.
  void add_text(const void* bytes, std::size_t size) {
    constexpr std::size_t max_bytes = 256;
    features.push_back(hash_of(bytes, std::min(size, max_bytes), size));
  }
  void add_pointer(capnp::AnyPointer::Reader pointer, std::uint64_t path) {
    if (!take_step()) return;
    if (pointer.isStruct()) return add_struct(pointer.getAs<capnp::AnyStruct>(), path);
    if (!pointer.isList()) return;
    const auto list = pointer.getAs<capnp::AnyList>();
    if (list.getElementSize() < capnp::ElementSize::POINTER)
      return add_text(list.getRawBytes().begin(), list.getRawBytes().size());
    constexpr unsigned max_elements = 2;
    const auto elements = list.as<capnp::List<capnp::AnyStruct>>();
    for (unsigned i = 0; i < std::min(elements.size(), max_elements); ++i) add_struct(elements[i], path);
  }

  std::vector<std::uint64_t> features;

 private:
  bool take_step() { return steps_left_ > 0 && steps_left_-- > 0; }
  void add_struct(capnp::AnyStruct::Reader fields, std::uint64_t path) {
    // Without the schema, each four bytes count as one number.
    const auto data = fields.getDataSection();
    for (std::size_t offset = 0; offset + 4 <= data.size() && take_step(); offset += 4)
      features.push_back(hash_of(data.begin() + offset, 4, path + offset));
    const auto pointers = fields.getPointerSection();
    for (unsigned i = 0; i < pointers.size() && steps_left_ > 0; ++i)
      add_pointer(pointers[i], mix(path + i + 1));
  }

  int steps_left_ = 48;
};

}  // namespace

admission::request_features features_of(incoming_request& request) {
  if (!request.execution.features.empty()) return request.execution.features;
  constexpr std::size_t max_features = 64;
  feature_collector collector;
  auto& features = collector.features;
  if (const auto& user = request.head.caller->user)
    collector.add_text(user->subject().data(), user->subject().size());
  // The handler reports parameters that are malformed.
  (void)wire::catch_kj_errors("invalid parameters", [&] {
    collector.add_pointer(request.head.params, 0);
    for (const auto& [key, value] : wire::read_all_metadata(request.message))
      if (features.size() < max_features) collector.add_text(value.data(), value.size());
  });
  std::ranges::sort(features);
  features.erase(std::unique(features.begin(), features.end()), features.end());
  return request.execution.features = std::move(features);
}

}  // namespace troupe::server
