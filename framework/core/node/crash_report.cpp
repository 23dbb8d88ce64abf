#include "node/crash_report.hpp"

#include <cinttypes>
#include <cstdint>
#include <cstring>
#include <future>
#include <memory>

#include <backtrace.h>
#include <cxxabi.h>
#include <dlfcn.h>

#include "api/running_call.hpp"
#include "base/os/fatal.hpp"

namespace troupe {

namespace {

constexpr int max_stack_frames = 64;

struct stack_printer {
  backtrace_state* state;
  int printed_frames = 0;
};

void ignore_trace_error(void*, const char*, int) {}

/// Returns the name from the symbol table, which a binary without debug information still has, or null.
const char* symbol_at(backtrace_state* state, std::uintptr_t address) {
  const char* name = nullptr;
  const auto store = [](void* target, std::uintptr_t, const char* symbol, std::uintptr_t, std::uintptr_t) {
    *static_cast<const char**>(target) = symbol;
  };
  ::backtrace_syminfo(state, address, store, ignore_trace_error, static_cast<void*>(&name));
  return name;
}

/// Returns nonzero to end the trace.
int print_frame(void* argument, std::uintptr_t address, const char* file, int line, const char* function) {
  auto& printer = *static_cast<stack_printer*>(argument);
  Dl_info binary{};
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the stack trace has only integers
  if (::dladdr(reinterpret_cast<void*>(address), &binary) == 0) return 0;
  if (function == nullptr) function = symbol_at(printer.state, address);
  if (function == nullptr) function = "??";
  // The name is never freed, because the process is about to end.
  if (const char* const demangled = abi::__cxa_demangle(function, nullptr, nullptr, nullptr))
    function = demangled;
  if (file != nullptr)
    os::write_fatal_line("  #%d %.1000s at %s:%d\n", printer.printed_frames, function, file, line);
  else
    os::write_fatal_line("  #%d %.1000s in %s+0x%" PRIxPTR "\n", printer.printed_frames, function,
                         binary.dli_fname, address - reinterpret_cast<std::uintptr_t>(binary.dli_fbase));
  return ++printer.printed_frames == max_stack_frames ? 1 : 0;
}

/// Lets the next owner of the running virtual actor know what has crashed. The store's threads still run.
void record_crash() {
  const auto record = running_crash_recorder();
  if (!record) return;
  const auto recorded = std::make_shared<std::promise<void>>();
  const auto completion = recorded->get_future();
  record([recorded] { recorded->set_value(); });
  if (completion.wait_for(std::chrono::seconds(2)) == std::future_status::timeout)
    os::write_fatal_line("  cannot record this crash in the actor store, so the work may crash more nodes\n");
}

}  // namespace

void write_crash_report(int signal_number) {
  os::write_fatal_line("troupe: crashed with SIG%s (%s)\n", ::sigabbrev_np(signal_number),
                       ::sigdescr_np(signal_number));
  if (const auto label = running_call(); !label.method.empty())
    os::write_fatal_line("  while handling %.*s.%.*s, call %016" PRIx64 "-%" PRIx64 "\n",
                         static_cast<int>(label.service.size()), label.service.data(),
                         static_cast<int>(label.method.size()), label.method.data(), caller_tag(label.caller),
                         label.call.value);
  stack_printer printer{::backtrace_create_state(nullptr, 0, ignore_trace_error, nullptr)};
  constexpr int own_frames = 2;  // this function and the signal handler
  if (printer.state != nullptr)
    ::backtrace_full(printer.state, own_frames, print_frame, ignore_trace_error, &printer);
  record_crash();
}

}  // namespace troupe
