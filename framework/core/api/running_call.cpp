#include "api/running_call.hpp"

#include <troupe/context.hpp>

#include "api/handler_host.hpp"

namespace troupe {

namespace {

constinit thread_local const call_label* job_label = nullptr;

}  // namespace

constinit thread_local const context* detail::handler_scope::current = nullptr;

call_label running_call() {
  if (job_label != nullptr) return *job_label;
  const auto* const ctx = detail::handler_scope::current;
  if (ctx == nullptr || !detail::context_access::has_request(*ctx)) return {};
  return detail::context_access::host(*ctx).label_of(detail::context_access::request(*ctx));
}

job_scope::job_scope(const call_label& label) { job_label = &label; }
job_scope::~job_scope() { job_label = nullptr; }

}  // namespace troupe
