#include "python/interpreter.hpp"

#include <chrono>
#include <exception>

#include <unistd.h>

namespace troupe::python {

py::object to_str(std::string_view text) {
  return checked(PyUnicode_DecodeUTF8(text.data(), std::ssize(text), "surrogateescape"));
}

py::list to_pairs(const metadata_list& metadata) {
  py::list pairs;
  for (const auto& [key, value] : metadata)
    pairs.append(py::make_tuple(to_str(key), key.ends_with("-bin") ? py::bytes(value) : to_str(value)));
  return pairs;
}

py::object make_exception(const call_error& failure) {
  const auto seconds = [](duration time) { return std::chrono::duration<double>(time).count(); };
  const auto errors = py::module_::import("troupe.errors");
  const auto text = failure.target.empty() ? failure.message : failure.explain();
  py::object exception = errors.attr("class_of")(static_cast<int>(failure.code))(to_str(text));
  py::list attempts;
  for (const auto& attempt : failure.attempts)
    attempts.append(errors.attr("Attempt")(to_str(attempt.node), attempt.address, attempt.score,
                                           seconds(attempt.elapsed), to_str(attempt.outcome)));
  exception.attr("message") = to_str(failure.message);
  exception.attr("attempts") = py::tuple(attempts);
  exception.attr("call_id") = failure.call_id;
  exception.attr("may_have_executed") = failure.may_have_executed;
  exception.attr("retry_after") = seconds(failure.retry_after);
  return exception;
}

void raise(const py::object& exception) {
  PyErr_SetObject(py::type::handle_of(exception).ptr(), exception.ptr());
  throw py::error_already_set();
}

void run_without_gil(const std::function<void()>& work) {
  auto* const thread = PyEval_SaveThread();
  std::exception_ptr failure;
  try {
    work();
  } catch (...) {
    failure = std::current_exception();
  }
  try {
    PyEval_RestoreThread(thread);
  } catch (...) {
    // The interpreter is exiting, and ends this daemon thread by unwinding it. That would destroy Python
    // objects without the GIL, so the thread stops here instead, as it does since Python 3.14.
    for (;;) ::pause();
  }
  if (failure) std::rethrow_exception(failure);
}

}  // namespace troupe::python
