#include "server_status.hpp"

#include <utility>

#include "gateway/protobuf/wire_fields.hpp"

namespace troupe::attach {

namespace {

// Values of `grpc.health.v1.HealthCheckResponse.status`.
constexpr std::uint64_t health_serving = 1, health_service_unknown = 3;

}  // namespace

bool is_unknown_service(const call_result& check, std::string_view response) {
  return check.status.code == code::not_found ||
         protobuf::wire_fields(response).integer(1) == health_service_unknown;
}

void server_status::on_gone(std::string reason) {
  phase_ = phase::gone;
  outage_ = std::move(reason);
  problems_.clear();
}

void server_status::on_attached() {
  if (phase_ == phase::gone) phase_ = phase::running;
}

void server_status::on_responsiveness(bool is_responsive) {
  if (phase_ != phase::gone) phase_ = is_responsive ? phase::running : phase::unresponsive;
}

void server_status::on_health(const std::string& service, const call_result& check,
                              std::string_view response) {
  const auto status = check.status.code;
  // A full server rejects health checks too, and an aging connection can take one with it.
  const bool is_inconclusive =
      status == code::resource_exhausted || check.outcome != rpc::attempt_outcome::responded;
  if (phase_ == phase::gone || (is_inconclusive && problems_.contains(service))) return;
  auto& problem = problems_[service];
  problem.clear();
  // Such a server handles calls, and does not report its health.
  if (status == code::unimplemented || is_unknown_service(check, response)) return;
  if (status != code::ok)
    problem = "the gRPC server's health check failed with " + check.status.describe();
  else if (protobuf::wire_fields(response).integer(1) != health_serving)
    problem = "the gRPC server's health service reports NOT_SERVING";
  if (status == code::unauthenticated || status == code::permission_denied)
    problem += "; allow health checks without credentials, or pass --ignore-health";
}

std::string server_status::problem_of(const std::string& service) const {
  if (phase_ == phase::gone) return outage_;
  if (phase_ == phase::unresponsive) return "the gRPC server does not respond";
  const auto found = problems_.find(service);
  return found != problems_.end() ? found->second : "the gRPC server has not passed a health check yet";
}

}  // namespace troupe::attach
