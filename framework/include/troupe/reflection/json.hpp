// Schema-driven conversion between JSON and the parameters, results and stream items of a method. The mapping
// is specified in framework/docs/reference/json-mapping.md.
//
// All functions may be called from several threads at once with the same `interface_view`.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <capnp/dynamic.h>

#include <troupe/error_details.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

namespace troupe::reflection {

/// Returns the contents of a file that JSON input refers to as "@PATH". Provide one only for trusted input,
/// such as the user's own command line.
using file_reader = std::function<result<std::string>(const std::string& path)>;

/// Parses the JSON in `text` into `params`. If `files` is set, a Data value may also be "@PATH".
///
/// On failure, returns `invalid_argument` with the offending field and the method's parameter list, and
/// leaves `params` partly filled. `text` may be untrusted: it is rejected if its structs and lists are nested
/// deeper than 64 levels, or if its structs would take more than 8 MiB plus 16 times its size. It is also
/// rejected if it omits a virtual actor's key that is a number, a Bool or an enum without a declared default.
result<void> fill_params(const method_view& method, std::string_view text,
                         capnp::DynamicStruct::Builder params, const file_reader& files = {});

/// Like `fill_params`, but parses one item of a parameter stream. `type` is `method_view::param_item_type`.
result<void> fill_item(std::string_view text, capnp::Type type, capnp::AnyPointer::Builder item,
                       const file_reader& files = {});

/// Converts `results` to JSON that `fill_params` accepts. AnyPointers and capabilities are omitted. Returns
/// `data_loss` if the message is malformed, or if the output would exceed 32 MiB plus 32 times its size.
///
/// If `max_bytes` is set, also returns `data_loss` if the conversion needs more memory than that. The memory
/// counted is the output, plus 8 bytes per element of each list that may span several lines. A limit below
/// 1.5 times the size of the message is raised to that value, so that plain Text and Data always fit.
result<std::string> to_json_text(capnp::DynamicStruct::Reader results,
                                 std::optional<std::size_t> max_bytes = std::nullopt);
/// Like `to_json_text`, but converts a stream item, or any other value of `type`, to a single line.
result<std::string> to_json_line(capnp::AnyPointer::Reader item, capnp::Type type,
                                 std::optional<std::size_t> max_bytes = std::nullopt);

/// A typed error in JSON form.
struct json_details {
  std::string type;    // the struct's name within its file, such as "BookingError"
  std::string fields;  // a JSON object on a single line
};
/// Converts the typed error of a failed call to JSON. `results` is `method_view::results`. Returns nullopt if
/// `details` is empty, does not have the type that the method declares, or cannot be encoded in 1 MiB.
std::optional<json_details> details_to_json(const error_details& details, capnp::StructSchema results);

}  // namespace troupe::reflection
