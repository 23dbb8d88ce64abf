// Scatter-gather helpers that query many nodes in parallel, so that a command waits for at most one timeout,
// however many nodes are unresponsive.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/result.hpp>

#include "base/escape.hpp"
#include "command.hpp"
#include "membership/swim/member.hpp"

namespace troupe::command {

/// Starts `make_call(member)` for each member and returns the futures of the responses, in the same order.
template <class MakeCall>
auto start_fan_out(const std::vector<membership::member>& members, MakeCall make_call) {
  using reply_type = decltype(make_call(members.front()).result().wait());
  std::vector<std::future<reply_type>> futures;
  for (const auto& member : members) {
    const auto promise = std::make_shared<std::promise<reply_type>>();
    futures.push_back(promise->get_future());
    make_call(member).then([promise](reply_type reply) { promise->set_value(std::move(reply)); });
  }
  return futures;
}

/// Runs `make_call(member)` for all members in parallel and returns the responses, in the same order.
template <class MakeCall>
auto fan_out(const std::vector<membership::member>& members, MakeCall make_call) {
  auto futures = start_fan_out(members, std::move(make_call));
  std::vector<decltype(futures.front().get())> replies;
  for (auto& future : futures) replies.push_back(future.get());
  return replies;
}

/// Warns on stderr that `node` denied a query or did not respond, so its data is missing from the output.
inline void warn_node_missing(const std::string& node, const error& failure) {
  if (failure.code == code::permission_denied)
    std::fprintf(stderr, "troupe: %s denied the request: %s\n", node.c_str(),
                 escape_control_characters(failure.message).c_str());
  else
    std::fprintf(stderr, "troupe: %s did not respond\n", node.c_str());
}

/// Throws `command_error` if every reply is a PERMISSION_DENIED error. The command would otherwise print an
/// empty result and appear to have succeeded.
template <class Replies>
void throw_if_all_denied(const Replies& replies) {
  const auto is_denial = [](const auto& reply) {
    return !reply && reply.error().code == code::permission_denied;
  };
  if (!replies.empty() && std::all_of(replies.begin(), replies.end(), is_denial))
    throw command_error(exit_failed, escape_control_characters(replies.front().error().message));
}

/// Runs `make_call(member)` for all members in parallel. Returns the first successful response, or the last
/// error if all calls fail. REQUIRES: `members` is not empty.
template <class MakeCall>
auto first_success(const std::vector<membership::member>& members, MakeCall make_call) {
  auto futures = start_fan_out(members, std::move(make_call));
  for (;;)
    for (auto future = futures.begin(); future != futures.end();) {
      if (future->wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
        ++future;
        continue;
      }
      auto reply = future->get();
      future = futures.erase(future);
      if (reply || futures.empty()) return reply;
    }
}

}  // namespace troupe::command
