// The few operations on the interpreter that the other files share. Unless a comment says otherwise, every
// function and destructor in this component requires the GIL.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include <pybind11/pybind11.h>
#include <pybind11/stl.h>

#include <troupe/call_error.hpp>
#include <troupe/metadata.hpp>

#include "base/os/fork_detector.hpp"

namespace troupe::python {

namespace py = pybind11;

/// Takes ownership of the result of a function of Python's C API. Throws the pending exception if it is null.
inline py::object checked(PyObject* result) {
  if (result == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::object>(result);
}

/// Returns a `str`. Invalid UTF-8 becomes lone surrogates (PEP 383), so that it can be sent back unchanged.
py::object to_str(std::string_view text);
/// Returns a list of pairs. A value is `bytes` if its key ends in "-bin".
py::list to_pairs(const metadata_list& metadata);

/// Returns the exception of troupe/errors.py for `failure`.
py::object make_exception(const call_error& failure);
[[noreturn]] void raise(const py::object& exception);
[[noreturn]] inline void raise(const error& failure) { raise(make_exception(call_error{failure})); }

/// Runs `work`, which must not use Python, without the GIL.
void run_without_gil(const std::function<void()>& work);

/// Like `std::make_shared`, but a forked child never destroys the object. The destructor could wait for a
/// thread that the child does not have, or cancel the parent's call.
template <class T, class... Arguments>
std::shared_ptr<T> make_process_local(Arguments&&... arguments) {
  return {new T(std::forward<Arguments>(arguments)...), [creator = os::process_mark()](T* object) {
            if (creator.is_same_process()) delete object;
          }};
}

}  // namespace troupe::python
