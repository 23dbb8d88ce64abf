// The sanitizers' defaults in a program that is built with TROUPE_SANITIZERS. The environment variables
// ASAN_OPTIONS and UBSAN_OPTIONS override them.
//
// An abort lets Troupe name the call that has crashed, and quarantine the work of a virtual actor. Leak
// detection fails under a debugger, and the libraries are not instrumented for the checks of containers.

// NOLINTBEGIN(bugprone-reserved-identifier): the sanitizers define these names
extern "C" const char* __asan_default_options() {
  return "abort_on_error=1:detect_stack_use_after_return=1:allow_addr2line=1:detect_leaks=0:"
         "detect_container_overflow=0";
}

extern "C" const char* __ubsan_default_options() { return "abort_on_error=1:print_stacktrace=1"; }
// NOLINTEND(bugprone-reserved-identifier)
