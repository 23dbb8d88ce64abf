// Text templates for generated code, and the variables with which services and stubs fill them in.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model.hpp"

namespace troupe::capnpc {

using substitution = std::pair<std::string_view, std::string>;

/// Replaces each `$name$` in `text` with its value. An unknown name expands to nothing.
std::string expand(std::string_view text, const std::vector<substitution>& variables);

std::vector<substitution> variables_for(const service_interface& service);
/// Returns the service's variables, and those of its method `index` for Readers and Builders.
std::vector<substitution> variables_for(const service_interface& service, std::size_t index);
/// Like `variables_for`, and adds the method's signatures with value types.
std::vector<substitution> value_variables(const service_interface& service, std::size_t index);

bool has_single_result(const method& spec);
/// Returns the type that a caller gets: `void`, the only result, or a struct.
std::string result_type(const method& spec);
/// Like `result_type`, but `void` for a handler that returns a stream. It passes its results to `sink::open`.
std::string handler_result_type(const method& spec);
std::string sink_type(const method& spec);
/// Returns the C++ name of a parameter, which must differ from that of the context.
std::string parameter_name(const std::string& name);
/// Returns the parameters of the handler with values. A virtual actor's handler does not get the key.
value_list params_without_key(const method& spec);
/// Returns a stub's parameters after the context. Each starts with a comma.
std::string stub_parameters(const value_list& params, bool has_defaults);

}  // namespace troupe::capnpc
