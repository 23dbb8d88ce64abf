#include "recording.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>
#include <utility>

#include <capnp/serialize.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <kj/io.h>

#include "base/name_validation.hpp"
#include "base/nesting_limit.hpp"
#include "reflection/redaction.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/text.hpp"

namespace troupe::traffic {

namespace {

/// Copies parameters and results without their secret fields. Returns false if they are malformed or too
/// large.
bool copy_redacted(admin::RecordedCall::Reader from, const reflection::method_view& method,
                   admin::RecordedCall::Builder to) {
  constexpr std::size_t max_bytes = 16 << 20;
  return reflection::copy_without_secrets(from.getParams(), method.params, to.getParams(), max_bytes) &&
         reflection::copy_without_secrets(from.getResults(), method.results, to.getResults(), max_bytes);
}

}  // namespace

// --- Writing -------------------------------------------------------------------------------------------

result<recording_writer> recording_writer::create(const std::string& path,
                                                  const reflection::interface_view& service,
                                                  std::uint32_t sample_one_in,
                                                  const std::vector<std::string>& replicas) {
  auto view = reflection::interface_view::load(service.service(), service.schema());
  if (!view) return view.error();
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0 && errno == EEXIST)
    return {code::already_exists, path + " already exists; remove it, or choose another file name"};
  recording_writer writer;
  writer.path_ = path;
  writer.interface_ = std::move(*view);
  if (fd >= 0) writer.file_.reset(::fdopen(fd, "wb"));
  if (!writer.file_) return {code::unavailable, "cannot write " + path + ": " + std::strerror(errno)};

  capnp::MallocMessageBuilder message;
  auto header = message.initRoot<admin::Recording>();
  header.setFormat(capnp::typeId<admin::Recording>());
  header.setService(service.service());
  header.setSampleOneIn(sample_one_in);
  auto names = header.initReplicas(static_cast<capnp::uint>(replicas.size()));
  for (capnp::uint i = 0; i < names.size(); ++i) names.set(i, replicas[i]);
  header.setInterfaceId(service.schema().getProto().getId());
  const auto schemas = reflection::schema_nodes(service.schema());
  auto nodes = header.initNodes(static_cast<capnp::uint>(schemas.size()));
  for (capnp::uint i = 0; i < nodes.size(); ++i) nodes.setWithCaveats(i, schemas[i].getProto());
  writer.write(message);
  return writer;
}

void recording_writer::add(admin::RecordedCall::Reader call, std::uint16_t replica) {
  capnp::MallocMessageBuilder message;
  message.setRoot(call);
  auto redacted = message.getRoot<admin::RecordedCall>();
  redacted.setReplica(replica);
  redacted.getParams().clear();
  redacted.getResults().clear();
  const auto* const method = interface_.find(call.getInterfaceId(), call.getOrdinal());
  if (method != nullptr && !copy_redacted(call, *method, redacted)) return;
  capnp::MallocMessageBuilder compacted;
  compacted.setRoot(redacted.asReader());
  write(compacted);
}

void recording_writer::write(capnp::MessageBuilder& message) {
  const auto flat = capnp::messageToFlatArray(message);
  std::fwrite(flat.begin(), sizeof(capnp::word), flat.size(), file_.get());
}

result<void> recording_writer::flush() {
  if (std::fflush(file_.get()) == 0 && std::ferror(file_.get()) == 0) return {};
  return {code::unavailable, "cannot write all of " + path_ + "; check whether the disk is full"};
}

// --- Reading -------------------------------------------------------------------------------------------

admin::RecordedCall::Reader recorded_call::metadata() const {
  return capnp::readMessageUnchecked<admin::RecordedCall>(words.begin());
}
capnp::DynamicStruct::Reader recorded_call::params() const {
  return metadata().getParams().getAs<capnp::DynamicStruct>(method->params);
}
capnp::DynamicStruct::Reader recorded_call::results() const {
  return metadata().getResults().getAs<capnp::DynamicStruct>(method->results);
}

namespace {

/// Returns the Cap'n Proto reader limits for the file at `path`, with a lower message size limit if the file
/// is small. Cap'n Proto allocates the size that a message claims before reading it, so a corrupt file could
/// otherwise cause a large allocation.
capnp::ReaderOptions limits_for(const std::string& path) {
  std::error_code ignored;  // If the size is unknown (a pipe), `file_size` returns the maximum value.
  const auto words = std::filesystem::file_size(path, ignored) / sizeof(capnp::word);
  capnp::ReaderOptions limits{.nestingLimit = nesting_limit};
  if (words < limits.traversalLimitInWords / 32) limits.traversalLimitInWords /= 4;
  return limits;
}

// `read_header` and `read_call` throw `kj::Exception` on malformed input.

result<void> read_header(kj::InputStream& input, capnp::ReaderOptions limits, recording& output) {
  capnp::InputStreamMessageReader message(input, limits);
  const auto header = message.getRoot<admin::Recording>();
  KJ_REQUIRE(header.getFormat() == capnp::typeId<admin::Recording>());
  KJ_REQUIRE(header.getSampleOneIn() > 0);
  // Validate the names, because they are printed to the terminal later.
  KJ_REQUIRE(is_valid_name(wire::view_of(header.getService()), max_service_name_bytes));
  for (const auto name : header.getReplicas())
    KJ_REQUIRE(is_valid_name(wire::view_of(name), max_node_name_bytes));
  auto view = reflection::interface_view::load(wire::text_of(header.getService()), header.getInterfaceId(),
                                               header.getNodes());
  if (!view) return view.error();
  output.interface = std::move(*view);
  output.sample_one_in = header.getSampleOneIn();
  for (const auto name : header.getReplicas()) output.replicas.push_back(wire::text_of(name));
  return {};
}

/// Reads one recorded call and validates it against the method's schema, so that later accesses cannot fail.
/// The result's `method` is null if the recording's schema does not have the method.
recorded_call read_call(kj::InputStream& input, capnp::ReaderOptions limits, const recording& source) {
  constexpr std::uint64_t max_nanos = duration(365 * 24h).count();
  capnp::InputStreamMessageReader message(input, limits);
  const auto stored = message.getRoot<admin::RecordedCall>();
  const auto* const method = source.interface.find(stored.getInterfaceId(), stored.getOrdinal());
  if (method == nullptr) return {};
  capnp::MallocMessageBuilder copy;
  copy.setRoot(stored);
  auto call = copy.getRoot<admin::RecordedCall>();
  const bool is_valid = stored.getReplica() < source.replicas.size() &&
                        std::max(stored.getArrivedNanos(), stored.getTimeoutNanos()) < max_nanos &&
                        copy_redacted(stored, *method, call);
  KJ_REQUIRE(is_valid);
  return {method, duration(stored.getArrivedNanos()), capnp::canonicalize(call.asReader())};
}

void sort_and_deduplicate(std::vector<recorded_call>& calls) {
  std::stable_sort(calls.begin(), calls.end(),
                   [](const auto& a, const auto& b) { return a.arrived < b.arrived; });
  std::set<std::pair<std::uint64_t, std::uint64_t>> seen_ids;
  std::erase_if(calls, [&](const recorded_call& entry) {
    return !seen_ids.emplace(entry.metadata().getCaller(), entry.metadata().getCall()).second;
  });
  const auto first_arrival = calls.front().arrived;
  for (auto& entry : calls) entry.arrived -= first_arrival;
}

}  // namespace

result<recording> read_recording(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {code::not_found, "cannot read " + path + ": " + std::strerror(errno)};
  kj::FdInputStream file{kj::AutoCloseFd(fd)};
  kj::BufferedInputStreamWrapper input(file);
  const auto limits = limits_for(path);
  recording loaded;
  result<void> header_status;
  if (!wire::catch_kj_errors(path, [&] { header_status = read_header(input, limits, loaded); }))
    return {code::invalid_argument, path + " is not a recording; create one with troupe record"};
  if (!header_status) return {code::invalid_argument, path + " is damaged: " + header_status.error().message};
  const auto complete = wire::catch_kj_errors(path, [&] {
    while (input.tryGetReadBuffer().size() > 0) loaded.calls.push_back(read_call(input, limits, loaded));
  });
  if (!complete)
    loaded.warnings.push_back(path + " is truncated or damaged after " + std::to_string(loaded.calls.size()) +
                              " calls");
  if (const auto unknown_count =
          std::erase_if(loaded.calls, [](const auto& entry) { return entry.method == nullptr; }))
    loaded.warnings.push_back(std::to_string(unknown_count) + " calls were skipped, because the schema in " +
                              path + " does not have their methods");
  if (loaded.calls.empty())
    return {code::invalid_argument,
            loaded.warnings.empty() ? path + " contains no calls" : loaded.warnings.front()};
  sort_and_deduplicate(loaded.calls);
  return loaded;
}

}  // namespace troupe::traffic
