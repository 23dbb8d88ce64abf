// The types of `node::host_singleton_job`, which runs a periodic job on one node of the cluster. See
// framework/docs/guides/singleton-job.md.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include <troupe/base/time.hpp>
#include <troupe/task.hpp>

namespace troupe {

/// One run of a singleton job. No two runs get the same `fencing_token`, and a later run gets a higher one.
using job_function = std::function<task<>(context&, std::uint64_t fencing_token)>;

struct job_options {
  /// The time from the job's first start in the cluster until its first run. The default is one period.
  std::optional<duration> first_delay;
  /// The time limit of one run, from 1 ms to 24 h, which is also the deadline of its context. The default is
  /// the period, but at least 10 s and at most 24 h.
  std::optional<duration> timeout;
};

}  // namespace troupe
