// Converts a node's response to `Admin.status` into the form that the dashboard and the `troupe` command use.
#pragma once

#include <troupe/admin.capnp.h>
#include <troupe/result.hpp>

#include "cluster_view/core/node_status.hpp"

namespace troupe {

/// The response comes from another node, so long lists and texts are truncated, and durations are capped.
/// `now` is the time of its arrival. Returns `invalid_argument` if the message is malformed.
result<cluster_view::node_status> read_status(admin::Admin::StatusResults::Reader response, time_point now);

}  // namespace troupe
