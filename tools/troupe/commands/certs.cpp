// `troupe certs` creates a certificate authority (CA) for a cluster, issues mTLS certificates, and inspects
// them.
#include <ctime>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command_line.hpp"
#include "../output.hpp"
#include "base/name_validation.hpp"
#include "certificate_authority/certificate_authority.hpp"
#include "net/security/credentials.hpp"
#include "net/security/private_file.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
constexpr double hours_per_day = 24;
constexpr double max_validity_days = 36500;
constexpr const char* default_ca_file = "authority.pem";

struct certs_options {
  std::string action;
  std::vector<std::string> args;
  std::string ca_file = default_ca_file, out_file, kind{principal_kind::node};
  std::vector<std::string> trusted_ca_files;
  double days = 0;  // Zero selects the default validity period.
};

duration validity_period(const certs_options& options, double default_days) {
  const auto days = options.days > 0 ? options.days : default_days;
  return std::chrono::duration_cast<duration>(std::chrono::duration<double>(days * hours_per_day * 3600));
}

const std::string& single_argument(const certs_options& options, const char* description) {
  if (options.args.size() != 1)
    throw command_error(exit_usage,
                        "troupe certs " + options.action + " requires exactly one argument: " + description);
  return options.args.front();
}

void init_ca(const common_options& common, const certs_options& options) {
  const auto& cluster = single_argument(options, "the cluster name");
  if (!is_valid_name(cluster, max_cluster_name_bytes))
    throw command_error(exit_usage, "'" + cluster +
                                        "' is not a valid cluster name; use 1 to 64 characters from " +
                                        std::string(name_characters));
  const auto file = options.out_file.empty() ? default_ca_file : options.out_file;
  if (std::filesystem::exists(file))
    throw command_error(
        exit_failed,
        file + " already exists; overwriting it would lose the CA that signed the existing certificates");
  constexpr double default_days = 3650;
  auto ca_pem = security::create_ca(cluster, validity_period(options, default_days), std::time(nullptr));
  (void)value_or_throw(security::write_private_file("the CA file", file, ca_pem));
  security::wipe(ca_pem);
  print_outcome(common,
                "wrote the CA for cluster " + cluster + " to " + file +
                    "; do not copy this file to the nodes, because it contains the CA's private key",
                json::object({{"cluster", cluster}, {"file", file}}));
}

/// Returns the cluster name that is embedded in the CA certificate. `file` is used only in the error.
std::string cluster_name_from_ca(const std::string& ca_pem, const std::string& file) {
  for (const auto& certificate : security::parse_certificates(ca_pem))
    if (auto cluster = security::cluster_of_ca(*certificate); !cluster.empty()) return cluster;
  throw command_error(exit_failed, file + " is not a cluster CA; create one with troupe certs init");
}

/// Throws `command_error` if `file` exists and is not a certificate for `identity`. This allows renewing a
/// certificate in place, but protects every other file.
void check_safe_to_overwrite(const std::string& file, const principal& identity) {
  const auto existing = security::read_credentials({file});
  if (existing ? existing->subject == identity : existing.error().code == code::not_found) return;
  throw command_error(exit_failed, "will not overwrite " + file + ": " +
                                       (existing ? "it is the certificate of " + to_string(existing->subject)
                                                 : existing.error().message) +
                                       "; choose another file with --out");
}

void issue_certificate(const common_options& common, const certs_options& options) {
  const auto& name = single_argument(options, "the name of the node, client or operator");
  if (!is_valid_name(name, max_node_name_bytes))
    throw command_error(exit_usage, "'" + name + "' is not a valid name; use only characters from " +
                                        std::string(name_characters));
  auto ca_pem = value_or_throw(security::read_private_file("the CA file", options.ca_file));
  const principal identity{cluster_name_from_ca(ca_pem, options.ca_file), options.kind, name};
  constexpr double default_days = 90;
  auto certificate_pem = value_or_throw(security::issue_certificate(
      ca_pem, identity, validity_period(options, default_days), std::time(nullptr)));
  security::wipe(ca_pem);
  for (const auto& file : options.trusted_ca_files) {
    auto trusted_pem = value_or_throw(security::read_private_file("the CA file", file));
    const auto roots = security::extract_roots(trusted_pem);
    security::wipe(trusted_pem);
    if (roots.empty()) throw command_error(exit_failed, file + " contains no root certificate in PEM format");
    certificate_pem += roots;
  }
  const auto file = options.out_file.empty() ? name + ".pem" : options.out_file;
  check_safe_to_overwrite(file, identity);
  (void)value_or_throw(security::write_private_file("the certificate", file, certificate_pem));
  security::wipe(certificate_pem);
  print_outcome(common, "wrote the certificate for " + to_string(identity) + " to " + file,
                json::object({{"id", to_string(identity)}, {"file", file}}));
}

/// Prints the identity, expiry and validity of each certificate file, for `troupe certs show` and `troupe
/// certs check`. Only `check` throws `command_error` if a certificate is invalid.
void show_certificates(const common_options& common, const certs_options& options) {
  if (options.args.empty())
    throw command_error(exit_usage,
                        "troupe certs " + options.action + " requires at least one certificate file");
  table output(
      {{"FILE"}, {"IDENTITY"}, {"EXPIRES IN", align::right}, {"TRUSTED ROOTS", align::right}, {"VALID"}});
  json certificates = json::array();
  bool all_valid = true;
  for (const auto& file : options.args) {
    const auto loaded =
        file == common.certificate
            ? security::read_credentials({file, common.certificate_key, common.certificate_authority})
            : security::read_credentials({file});
    if (!loaded && loaded.error().code == code::failed_precondition) {
      output.add_row({file, {"certificate authority", color::dim}, "", "", ""});
      continue;
    }
    if (!loaded && loaded.error().code != code::not_found) {
      all_valid = false;
      output.add_row({file, {loaded.error().message, color::red}, "", "", ""});
      certificates.push_back(json::object({{"file", file}, {"error", loaded.error().message}}));
      continue;
    }
    const auto certificate = value_or_throw(loaded);
    const auto validity = security::verify_chain(certificate, std::time(nullptr));
    all_valid = all_valid && validity;
    const auto error_message = validity ? std::string() : validity.error().message;
    const auto days = (certificate.not_after - std::int64_t{std::time(nullptr)}) / (24 * 3600);
    output.add_row(
        {file, to_string(certificate.subject), std::to_string(days) + " days",
         std::to_string(certificate.roots.size()) + (certificate.roots.size() == 1 ? " root" : " roots"),
         validity ? cell("yes", color::green) : cell(error_message, color::red)});
    certificates.push_back(json::object({{"file", file},
                                         {"id", to_string(certificate.subject)},
                                         {"expiresAt", certificate.not_after},
                                         {"roots", certificate.roots.size()},
                                         {"error", error_message}}));
  }
  if (common.format == format::json)
    print_json(json::object({{"certificates", std::move(certificates)}}));
  else
    output.print();
  if (!all_valid && options.action == "check")
    throw command_error(exit_failed, "at least one certificate is invalid");
}

void run_certs(const common_options& common, const certs_options& options) {
  if (options.action == "init") return init_ca(common, options);
  if (options.action == "issue") return issue_certificate(common, options);
  show_certificates(common, options);
}

}  // namespace

void add_certs_command(command_line& cli) {
  const auto options = std::make_shared<certs_options>();
  auto* command = cli.add_command(
      "certs", "Create a certificate authority, and issue and inspect mTLS certificates",
      "  # Create a CA for the cluster shop in authority.pem\n"
      "  troupe certs init shop\n\n"
      "  # Issue cart-1.pem and start the node cart-1 with it\n"
      "  troupe certs issue cart-1\n"
      "  shop_cart --certificate cart-1.pem --keyring cluster.key\n\n"
      "  # Issue a certificate for an operator\n"
      "  troupe certs issue ann --kind operator\n\n"
      "  # Show the identity, expiry and validity of certificates\n"
      "  troupe certs show *.pem\n\n"
      "  # Do the same, but exit with 1 if a certificate is invalid\n"
      "  troupe certs check *.pem\n\n"
      "To renew a certificate, issue a new one into the same file. The node reloads it without\n"
      "dropping connections. See framework/docs/guides/certificate-rotation.md.\n",
      [&common = cli.common, options] { run_certs(common, *options); });
  command->add_option("ACTION", options->action, "one of init, issue, show or check")
      ->required()
      ->check(CLI::IsMember({"init", "issue", "show", "check"}));
  command->add_option("ARG", options->args,
                      "cluster name (init), principal name (issue), or certificate files (show, check)");
  command
      ->add_option("--kind", options->kind, "kind of principal to issue the certificate for (default: node)")
      ->check(CLI::IsMember({"node", "client", "operator"}));
  command
      ->add_option("--days", options->days, "validity period in days (default: 3650 for a CA, otherwise 90)")
      ->check(CLI::Range(1e-6, max_validity_days));
  command
      ->add_option("--ca", options->ca_file, "CA that signs the issued certificate (default: authority.pem)")
      ->type_name("FILE");
  command
      ->add_option("--trust", options->trusted_ca_files,
                   "additional CAs that the holder of the issued certificate trusts")
      ->type_name("FILE");
  command
      ->add_option("--out", options->out_file,
                   "output file (default: authority.pem for init, NAME.pem for issue)")
      ->type_name("FILE");
}

}  // namespace troupe::command
