// Who somebody at the door is, and what he may call: those who show a token or a certificate, by the rules
// that hold on links for whoever shows a certificate with that name.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/gateway/changing_file.hpp>
#include <troupe/gateway/own_node.hpp>
#include <troupe/gateway/tokens.hpp>

namespace troupe::gateway {

class guests {
 public:
  /// Who comes without a token: where only this machine can reach the gateway he may call as its node does.
  enum class strangers : bool { refused, welcome };

  /// `node` and `timer` outlive it. `file`: of the tokens; empty: nobody has one. Throws std::runtime_error
  /// where it cannot be used.
  guests(const own_node& node, kj::Timer& timer, const std::string& file, strangers others);

  /// By the header Authorization, else by the name in a certificate: "client:web"; empty: a stranger who is
  /// welcome. Errors: unauthenticated.
  result<std::string> identify(std::string_view shown, std::string_view certified);
  /// Nothing, or why he may not. Asked once for each of them in ten seconds.
  kj::Promise<std::optional<error>> refusal_of(const std::string& who, const std::string& service,
                                               const std::string& method);

 private:
  struct verdict {
    kj::TimePoint until;
    std::optional<error> refusal;
  };

  void read_again();

  const own_node& node_;
  kj::Timer& timer_;
  changing_file file_;
  tokens known_;
  strangers others_;
  std::map<std::pair<std::string, std::string>, verdict> verdicts_;  // of who, for SERVICE.METHOD
};

}  // namespace troupe::gateway
