// Many nodes asked side by side: those that do not answer cost their time once, and not one after the other.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/membership/swim/member.hpp>

#include "base/escape.hpp"
#include "command.hpp"

namespace troupe::command {

/// What `ask(member)` gives of each, under way.
template <class Ask>
auto start_fan_out(const std::vector<membership::member>& whom, Ask ask) {
  using answer = decltype(ask(whom.front()).wait());
  std::vector<std::future<answer>> all;
  for (const auto& one : whom) {
    const auto told = std::make_shared<std::promise<answer>>();
    all.push_back(told->get_future());
    ask(one).then([told](answer what) { told->set_value(std::move(what)); });
  }
  return all;
}

/// The answers, in the order of `whom`.
template <class Ask>
auto fan_out(const std::vector<membership::member>& whom, Ask ask) {
  auto under_way = start_fan_out(whom, std::move(ask));
  std::vector<decltype(under_way.front().get())> all;
  for (auto& one : under_way) all.push_back(one.get());
  return all;
}

/// On stderr: what the node would have told is missing from what is shown.
inline void say_missing(const std::string& node, const error& why) {
  if (why.code == code::permission_denied)
    std::fprintf(stderr, "troupe: %s refuses to tell: %s\n", node.c_str(), printable(why.message).c_str());
  else
    std::fprintf(stderr, "troupe: %s does not answer\n", node.c_str());
}

/// Ends the command if every node denied the request: an empty result would look like a success.
template <class Answers>
void stop_if_all_denied(const Answers& answers) {
  const auto is_denial = [](const auto& each) {
    return !each && each.error().code == code::permission_denied;
  };
  if (!answers.empty() && std::all_of(answers.begin(), answers.end(), is_denial))
    throw stopped(failed, printable(answers.front().error().message));
}

/// The first that is no error; else the last error. REQUIRES: somebody to ask.
template <class Ask>
auto first_success(const std::vector<membership::member>& whom, Ask ask) {
  auto under_way = start_fan_out(whom, std::move(ask));
  for (;;)
    for (auto one = under_way.begin(); one != under_way.end();) {
      if (one->wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
        ++one;
        continue;
      }
      auto answer = one->get();
      one = under_way.erase(one);
      if (answer || under_way.empty()) return answer;
    }
}

}  // namespace troupe::command
