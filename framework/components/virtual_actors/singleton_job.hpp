// A singleton job, built from a virtual actor with a fixed key and a reminder. Shard ownership elects the
// node, and the reminder keeps the schedule in the store. See framework/docs/guides/singleton-job.md.
#pragma once

#include <string>

#include <troupe/interface.hpp>
#include <troupe/options/service_config.hpp>
#include <troupe/timer.hpp>
#include <troupe/virtual_actor.hpp>

namespace troupe::virtual_actors {

/// The arguments with which a node hosts a job as a virtual actor service.
struct job_service {
  const interface_descriptor& interface;
  service_config config;
  actor_class actors;
};

/// REQUIRES: `period` is at least 1 ms.
job_service make_job_service(const std::string& name, duration period, job_function work,
                             const job_options& options);

}  // namespace troupe::virtual_actors
