#include "gateway/protobuf/unset_check.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>

#include "reflection/json_mapping.hpp"

namespace troupe::protobuf {

unset_check::unset_check(capnp::StructSchema::Field field) {
  // The widths of the types from Void to Float64.
  constexpr std::array<std::uint8_t, 12> widths = {0, 1, 8, 16, 32, 64, 8, 16, 32, 64, 32, 64};
  const auto proto = field.getProto();
  if (reflection::is_union_member(proto)) {
    kind_ = evidence::other_member;
    width_ = 16;
    discriminant_ = proto.getDiscriminantValue();
    offset_ = field.getContainingStruct().getProto().getStruct().getDiscriminantOffset();
  } else if (proto.isSlot() && !field.getType().isVoid()) {
    const auto type = static_cast<std::size_t>(field.getType().which());
    width_ = field.getType().isEnum() ? 16 : type < widths.size() ? widths[type] : 0;
    kind_ = width_ > 0 ? evidence::zero_bits : evidence::null_pointer;
    offset_ = proto.getSlot().getOffset();
  }
}

bool unset_check::is_unset_in(capnp::AnyStruct::Reader owner) const {
  if (kind_ == evidence::none) return false;
  if (kind_ == evidence::null_pointer) {
    const auto pointers = owner.getPointerSection();
    return offset_ >= pointers.size() || pointers[offset_].isNull();
  }
  // A struct from an older schema may be shorter, and then reads as zero.
  const auto data = owner.getDataSection();
  const auto bit = std::size_t{offset_} * width_;
  std::uint64_t bits = 0;
  if (bit / 8 < data.size()) std::memcpy(&bits, &data[bit / 8], std::min(sizeof bits, data.size() - bit / 8));
  bits = bits >> bit % 8 & ~std::uint64_t{0} >> (64 - width_);
  return kind_ == evidence::zero_bits ? bits == 0 : bits != discriminant_;
}

}  // namespace troupe::protobuf
