#include "proto_layout/protobuf_record.hpp"

#include <kj/exception.h>
#include <kj/string.h>

namespace troupe::proto_layout {

void throw_malformed(const char* reason) {
  kj::throwFatalException({kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(reason)});
}

void skip_group(std::string_view& input, int level, std::uint32_t number) {
  while (take_record(input, level, number).type != wire_type::end_group) continue;
}

}  // namespace troupe::proto_layout
