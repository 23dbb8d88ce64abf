// certs: makes a cluster's certificate authority and what its nodes show, and looks at it.
#include <ctime>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "../command.hpp"
#include "../output.hpp"
#include "base/name_validation.hpp"
#include "security/certificate_authority.hpp"
#include "security/credentials.hpp"
#include "security/private_file.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
constexpr double hours_of_day = 24;
constexpr double days_max = 36500;
constexpr const char* authority_file = "authority.pem";

struct certs_options {
  std::string action;
  std::vector<std::string> words;
  std::string authority = authority_file, file, kind{principal_kind::node};
  std::vector<std::string> believed;
  double days = 0;  // 0: usual for what is made
};

duration lasting(const certs_options& wanted, double usual_days) {
  const auto days = wanted.days > 0 ? wanted.days : usual_days;
  return std::chrono::duration_cast<duration>(std::chrono::duration<double>(days * hours_of_day * 3600));
}

const std::string& only_word(const certs_options& wanted, const char* what) {
  if (wanted.words.size() != 1)
    throw stopped(usage_error, "troupe certs " + wanted.action + " takes " + what);
  return wanted.words.front();
}

void init(const common_options& common, const certs_options& wanted) {
  const auto& cluster = only_word(wanted, "the cluster's name");
  if (!is_name(cluster, cluster_name_bytes_max))
    throw stopped(usage_error,
                  "'" + cluster + "' is no name of a cluster: 1 to 64 of " + std::string(name_characters));
  const auto file = wanted.file.empty() ? authority_file : wanted.file;
  if (std::filesystem::exists(file))
    throw stopped(failed,
                  file + " is there already: it is not written over, as what it has signed would be lost");
  constexpr double usual_days = 3650;
  auto made = security::make_authority(cluster, lasting(wanted, usual_days), std::time(nullptr));
  (void)take(security::write_private_file("the authority", file, made));
  security::wipe(made);
  print_outcome(common,
                "the authority of cluster " + cluster + " is in " + file + ": keep it away from the nodes",
                json::object({{"cluster", cluster}, {"file", file}}));
}

/// The cluster that an authority is for stands in its name.
std::string cluster_of(const std::string& authority, const std::string& file) {
  for (const auto& one : security::certificates_in(authority))
    if (auto cluster = security::authority_of(*one); !cluster.empty()) return cluster;
  throw stopped(failed, file + " is no authority of a cluster: troupe certs init makes one");
}

/// A certificate is renewed in its place, and nothing else is written over.
void keep_others(const std::string& file, const principal& who) {
  const auto there = security::read_credentials_file(file);
  if (there ? there->who == who : there.error().code == code::not_found) return;
  throw stopped(failed, file + " is not written over: " +
                            (there ? "it is that of " + to_string(there->who) : there.error().message) +
                            ". Say another name with --out");
}

void issue(const common_options& common, const certs_options& wanted) {
  const auto& name = only_word(wanted, "a name");
  if (!is_name(name, node_name_bytes_max))
    throw stopped(usage_error, "'" + name + "' is no name: of " + std::string(name_characters));
  auto authority = take(security::read_private_file("the authority", wanted.authority));
  const principal who{cluster_of(authority, wanted.authority), wanted.kind, name};
  constexpr double usual_days = 90;
  auto made = take(security::issue(authority, who, lasting(wanted, usual_days), std::time(nullptr)));
  security::wipe(authority);
  for (const auto& file : wanted.believed) {
    auto other = take(security::read_private_file("the authority", file));
    const auto roots = security::roots_in(other);
    security::wipe(other);
    if (roots.empty()) throw stopped(failed, file + " has no root to believe, in PEM");
    made += roots;
  }
  const auto file = wanted.file.empty() ? name + ".pem" : wanted.file;
  keep_others(file, who);
  (void)take(security::write_private_file("the certificate", file, made));
  security::wipe(made);
  print_outcome(common, to_string(who) + " is in " + file,
                json::object({{"id", to_string(who)}, {"file", file}}));
}

/// `check`: the same, and the exit code tells whether all of them count.
void show_certificate(const common_options& common, const certs_options& wanted) {
  if (wanted.words.empty()) throw stopped(usage_error, "troupe certs " + wanted.action + " takes files");
  table shown({{"FILE"}, {"WHO"}, {"ENDS IN", align::right}, {"BELIEVES", align::right}, {"COUNTS"}});
  json all = json::array();
  bool sound = true;
  for (const auto& file : wanted.words) {
    const auto found =
        file == common.certificate
            ? security::read_credentials({file, common.certificate_key, common.certificate_authority})
            : security::read_credentials_file(file);
    if (!found && found.error().code == code::failed_precondition) {
      shown.add({file, {"an authority: it signs others", colour::faint}, "", "", ""});
      continue;
    }
    if (!found && found.error().code != code::not_found) {
      sound = false;
      shown.add({file, {found.error().message, colour::red}, "", "", ""});
      all.push_back(json::object({{"file", file}, {"error", found.error().message}}));
      continue;
    }
    const auto read = take(found);
    const auto counts = security::check(read, std::time(nullptr));
    sound = sound && counts;
    const auto problem = counts ? std::string() : counts.error().message;
    const auto days = (read.ends - std::int64_t{std::time(nullptr)}) / (24 * 3600);
    shown.add({file, to_string(read.who), std::to_string(days) + " days",
               std::to_string(read.roots.size()) + (read.roots.size() == 1 ? " root" : " roots"),
               counts ? cell("yes", colour::green) : cell(problem, colour::red)});
    all.push_back(json::object({{"file", file},
                                {"id", to_string(read.who)},
                                {"expiresAt", read.ends},
                                {"roots", read.roots.size()},
                                {"error", problem}}));
  }
  if (common.format == format::json)
    print_json(json::object({{"certificates", std::move(all)}}));
  else
    shown.print();
  if (!sound && wanted.action == "check") throw stopped(failed, "one of them is taken by nobody");
}

void certs(const common_options& common, const certs_options& wanted) {
  if (wanted.action == "init") return init(common, wanted);
  if (wanted.action == "issue") return issue(common, wanted);
  show_certificate(common, wanted);
}

}  // namespace

void add_certs_command(command_line& to) {
  const auto wanted = std::make_shared<certs_options>();
  auto* command = to.add_command(
      "certs", "Makes certificates, which say on every link who a node is, and looks at them.",
      "  troupe certs init shop               an authority for cluster shop: authority.pem\n"
      "  troupe certs issue cart-1            what node cart-1 shows: cart-1.pem\n"
      "  shop_cart --certificate cart-1.pem --keyring cluster.key\n"
      "  troupe certs issue ann --kind operator\n"
      "  troupe certs show *.pem              who, until when, and whether they count\n"
      "  troupe certs check *.pem             the same; exit code 1 where one does not\n"
      "\nA node reads its file again when it changes: issue a new one into the same file, and no "
      "link is lost.\nfuller: framework/docs/security.md\n",
      [&common = to.common, wanted] { certs(common, *wanted); });
  command->add_option("ACTION", wanted->action, "init, issue, show or check")
      ->required()
      ->check(CLI::IsMember({"init", "issue", "show", "check"}));
  command->add_option("ARG", wanted->words, "init: the cluster's name; issue: a NAME; show, check: FILES");
  command->add_option("--kind", wanted->kind, "issue: whom it is for (node)")
      ->check(CLI::IsMember({"node", "client", "operator"}));
  command->add_option("--days", wanted->days, "how long it counts: 3650 for an authority, else 90")
      ->check(CLI::Range(1e-6, days_max));
  command->add_option("--ca", wanted->authority, "issue: who signs it (authority.pem)")->type_name("FILE");
  command->add_option("--trust", wanted->believed, "issue: authorities that are believed as well")
      ->type_name("FILE");
  command->add_option("--out", wanted->file, "where it is written (authority.pem, NAME.pem)")
      ->type_name("FILE");
}

}  // namespace troupe::command
