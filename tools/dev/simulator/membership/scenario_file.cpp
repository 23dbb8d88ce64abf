// Reads and writes the TOML scenario files of the membership simulator.
#include <array>
#include <sstream>

#include "../scenario_files.hpp"
#include "load/scenario_reader.hpp"
#include "scenario.hpp"
#include "settings.hpp"

namespace troupe::simulator {

namespace {

constexpr double max_scenario_nodes = 20'000;

constexpr enum_entry<fault_kind> fault_kind_names[] = {
    {"loss", fault_kind::loss},       {"delay", fault_kind::delay}, {"cut", fault_kind::cut},
    {"pause", fault_kind::pause},     {"block", fault_kind::block}, {"crash", fault_kind::crash},
    {"restart", fault_kind::restart}, {"leave", fault_kind::leave}, {"join", fault_kind::join},
    {"publish", fault_kind::publish}, {"drain", fault_kind::drain},
};
constexpr enum_entry<fault_direction> direction_names[] = {
    {"both", fault_direction::both}, {"in", fault_direction::in}, {"out", fault_direction::out}};
constexpr enum_entry<disk> disk_names[] = {{"kept", disk::kept}, {"lost", disk::lost}};
constexpr enum_entry<new_address> address_names[] = {{"same", new_address::same},
                                                     {"another", new_address::another}};
constexpr enum_entry<start_mode> start_mode_names[] = {{"together", start_mode::together},
                                                       {"from_seed", start_mode::from_seed}};

template <class E, std::size_t Count>
const char* enum_name(const enum_entry<E> (&names)[Count], E value) {
  for (const auto& entry : names)
    if (entry.value == value) return entry.name;
  return "";
}

void read_nodes(section& reader, const char* key, std::vector<std::uint32_t>& nodes) {
  std::vector<double> numbers;
  reader.read_numbers(key, numbers, 0, max_scenario_nodes);
  for (const double number : numbers) nodes.push_back(static_cast<std::uint32_t>(number));
}

fault read_fault(section& reader) {
  fault spec;
  reader.read_enum("kind", spec.kind, fault_kind_names);
  if (!reader.has("kind")) reader.report_error("[[fault]] is missing the required key 'kind'");
  reader.read_duration("at", spec.at);
  reader.read_duration("duration", spec.fault_duration);
  reader.read_duration("interval", spec.interval);
  reader.read_duration("until", spec.until);
  reader.read_duration("spread", spec.spread);
  read_nodes(reader, "nodes", spec.nodes);
  read_nodes(reader, "peers", spec.peers);
  std::vector<double> range;
  reader.read_numbers("range", range, 0, max_scenario_nodes);
  if (!range.empty() && (range.size() != 2 || range[0] > range[1]))
    reader.report_error("invalid fault.range: expected the first and the last node, such as [0, 9]");
  else if (!range.empty())
    for (auto node = static_cast<std::uint32_t>(range[0]); node <= static_cast<std::uint32_t>(range[1]);
         ++node)
      spec.nodes.push_back(node);
  reader.read_count("count", spec.count, 0, static_cast<std::uint32_t>(max_scenario_nodes));
  reader.read_number("share", spec.share, 0, 1);
  reader.read_number("rate", spec.rate, 0, 1);
  reader.read_duration("delay", spec.delay);
  reader.read_duration("downtime", spec.downtime);
  reader.read_enum("direction", spec.direction, direction_names);
  reader.read_enum("disk", spec.disk, disk_names);
  reader.read_enum("address", spec.address, address_names);
  return spec;
}

void read_conditions(section reader, network_conditions& conditions) {
  reader.read_number("loss", conditions.loss, 0, 1);
  reader.read_duration("min_delay", conditions.min_delay);
  reader.read_duration("max_delay", conditions.max_delay, conditions.min_delay);
  reader.read_number("reordered", conditions.reordered, 0, 1);
  reader.read_duration("reorder_delay", conditions.reorder_delay);
  reader.read_number("duplicated", conditions.duplicated, 0, 1);
  reader.read_number("replayed", conditions.replayed, 0, 1);
  if (conditions.max_delay < conditions.min_delay)
    reader.report_error("network.max_delay must be at least network.min_delay");
  reader.check_unknown_keys();
}

void read_published(section& reader, std::vector<published_metric>& published) {
  published_metric entry;
  reader.read_string("metric", entry.metric);
  reader.read_number("value", entry.value, 0, 1e12);
  reader.read_string("source", entry.source);
  published.push_back(std::move(entry));
}

cluster_scenario read_cluster_cell(section& reader) {
  cluster_scenario config;
  reader.read_string("title", config.title);
  reader.read_string("covered_by", config.covered_by);
  reader.read_string("remark", config.remark);
  reader.read_strings("metrics", config.metrics);
  reader.read_count("nodes", config.nodes, 1, static_cast<std::uint32_t>(max_scenario_nodes));
  reader.read_enum("start", config.start, start_mode_names);
  reader.read_duration("start_window", config.start_window);
  reader.read_count("services", config.services, 1, 1000);
  reader.read_number("skew", config.skew, 0, .5);
  reader.read_duration("duration", config.run_duration);
  reader.read_duration("settle", config.settle);
  double seed = 0;
  reader.read_number("seed", seed, 0, 9e15);
  config.seed = static_cast<std::uint64_t>(seed);
  read_conditions(reader.subtable("network"), config.network);
  reader.subtable("settings").read_settings(config.settings, read_membership_setting);
  if (const auto validation = with_settings({}, config.settings); !validation)
    reader.report_error(validation.error().message);
  reader.for_each_table("fault", [&](section& table) { config.faults.push_back(read_fault(table)); });
  reader.for_each_table("published", [&](section& table) { read_published(table, config.published); });
  reader.for_each_table(
      "threshold", [&](section& table) { config.thresholds.push_back(read_threshold(table, "troupe")); });
  for (const auto& spec : config.thresholds)
    if (!spec.baseline.empty() && spec.baseline != "troupe" && spec.baseline != "published")
      reader.report_error("unknown baseline '" + spec.baseline + "'; use troupe or published");
  reader.check_unknown_keys();
  return config;
}

// --- Writing ---------------------------------------------------------------------------------------------

class toml_writer {
 public:
  void write_key(const char* name, double value) {
    char buffer[40];
    std::snprintf(buffer, sizeof buffer, "%.10g", value);
    out_ << name << " = " << buffer << "\n";
  }
  void write_key(const char* name, const std::string& value) { out_ << name << " = \"" << value << "\"\n"; }
  void write_key(const char* name, duration value) {
    out_ << name << " = \"" << to_micros(value) << "us\"\n";
  }
  void write_key(const char* name, const std::vector<std::uint32_t>& values) {
    out_ << name << " = [";
    for (std::size_t k = 0; k < values.size(); ++k) out_ << (k > 0 ? ", " : "") << values[k];
    out_ << "]\n";
  }
  void begin_table(const std::string& name) { out_ << "\n" << name << "\n"; }
  std::string text() const { return out_.str(); }

 private:
  std::ostringstream out_;
};

void write_fault(toml_writer& out, const fault& spec) {
  const fault defaults;
  out.begin_table("[[fault]]");
  out.write_key("kind", std::string(enum_name(fault_kind_names, spec.kind)));
  out.write_key("at", spec.at);
  if (spec.fault_duration != defaults.fault_duration) out.write_key("duration", spec.fault_duration);
  if (spec.interval != defaults.interval) out.write_key("interval", spec.interval);
  if (spec.until != defaults.until) out.write_key("until", spec.until);
  if (spec.spread != defaults.spread) out.write_key("spread", spec.spread);
  if (!spec.nodes.empty()) out.write_key("nodes", spec.nodes);
  if (!spec.peers.empty()) out.write_key("peers", spec.peers);
  if (spec.count != defaults.count) out.write_key("count", static_cast<double>(spec.count));
  if (spec.share != defaults.share) out.write_key("share", spec.share);
  if (spec.rate != defaults.rate) out.write_key("rate", spec.rate);
  if (spec.delay != defaults.delay) out.write_key("delay", spec.delay);
  if (spec.downtime != defaults.downtime) out.write_key("downtime", spec.downtime);
  if (spec.direction != defaults.direction)
    out.write_key("direction", std::string(enum_name(direction_names, spec.direction)));
  if (spec.disk != defaults.disk) out.write_key("disk", std::string(enum_name(disk_names, spec.disk)));
  if (spec.address != defaults.address)
    out.write_key("address", std::string(enum_name(address_names, spec.address)));
}

}  // namespace

result<std::vector<cluster_scenario>> parse_cluster_scenario(std::string_view text, const std::string& name) {
  return read_all_cells<cluster_scenario>(text, name, read_cluster_cell);
}

result<std::vector<cluster_scenario>> read_cluster_scenario(const std::filesystem::path& file) {
  const auto text = read_scenario_text(file);
  if (!text) return text.error();
  return parse_cluster_scenario(*text, file.string());
}

std::string to_toml(const cluster_scenario& config) {
  toml_writer out;
  out.write_key("title", config.title);
  out.write_key("seed", static_cast<double>(config.seed));
  out.write_key("nodes", static_cast<double>(config.nodes));
  out.write_key("start", std::string(enum_name(start_mode_names, config.start)));
  out.write_key("start_window", config.start_window);
  out.write_key("services", static_cast<double>(config.services));
  out.write_key("skew", config.skew);
  out.write_key("duration", config.run_duration);
  out.write_key("settle", config.settle);
  out.begin_table("[network]");
  out.write_key("loss", config.network.loss);
  out.write_key("min_delay", config.network.min_delay);
  out.write_key("max_delay", config.network.max_delay);
  out.write_key("reordered", config.network.reordered);
  out.write_key("reorder_delay", config.network.reorder_delay);
  out.write_key("duplicated", config.network.duplicated);
  out.write_key("replayed", config.network.replayed);
  if (!config.settings.empty()) out.begin_table("[settings]");
  for (const auto& [name, value] : config.settings) out.write_key(name.c_str(), value);
  for (const auto& spec : config.faults) write_fault(out, spec);
  return out.text();
}

}  // namespace troupe::simulator
