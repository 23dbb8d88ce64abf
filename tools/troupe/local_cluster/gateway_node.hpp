// The node that runs the HTTP gateway of a local cluster.
#pragma once

#include <filesystem>
#include <optional>

#include <troupe/endpoint.hpp>

#include "cluster_file.hpp"

namespace troupe::local {

/// The address on which the HTTP gateway listens by default.
inline constexpr const char* default_gateway_address = "127.0.0.1:8080";
inline constexpr const char* gateway_option = "--gateway.listen";
inline constexpr const char* expose_all_argument = "--gateway.expose=*";

/// Removes the file's `gateway.listen` from the options of all nodes, because only one process can use the
/// port. Returns that address, if the file sets one.
std::optional<endpoint> take_gateway_address(cluster_file& file);

/// Adds a node that runs `program`, which is troupe-gateway, with settings for development. Returns its HTTP
/// address. Unless the file chooses a port, that is 8080 if it is free, and another free port otherwise.
endpoint add_gateway(cluster_file& file, const std::filesystem::path& program);

}  // namespace troupe::local
