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

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/name_validation.hpp"
#include "reflection/redaction.hpp"
#include "reflection/schema_nodes.hpp"
#include "wire/text.hpp"

namespace troupe::traffic {

namespace {

/// False where it is nonsense, or too long.
bool copy_what_is_open(admin::RecordedCall::Reader from, const reflection::method_view& method,
                       admin::RecordedCall::Builder to) {
  constexpr std::size_t bytes_max = 16 << 20;
  return reflection::copy_without_secrets(from.getParams(), method.params, to.getParams(), bytes_max) &&
         reflection::copy_without_secrets(from.getResults(), method.results, to.getResults(), bytes_max);
}

}  // namespace

// --- Writing -------------------------------------------------------------------------------------------

result<recording_writer> recording_writer::create(const std::string& path,
                                                  const reflection::interface_view& of, std::uint32_t one_in,
                                                  const std::vector<std::string>& replicas) {
  auto own = reflection::interface_view::load(of.service(), of.schema());
  if (!own) return own.error();
  const int opened = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (opened < 0 && errno == EEXIST)
    return {code::already_exists, path + " is there already: remove it, or name another file"};
  recording_writer made;
  made.path_ = path;
  made.of_ = std::move(*own);
  if (opened >= 0) made.file_.reset(::fdopen(opened, "wb"));
  if (!made.file_) return {code::unavailable, "cannot write " + path + ": " + std::strerror(errno)};

  capnp::MallocMessageBuilder message;
  auto head = message.initRoot<admin::Recording>();
  head.setFormat(capnp::typeId<admin::Recording>());
  head.setService(of.service());
  head.setSampleOneIn(one_in);
  auto names = head.initReplicas(static_cast<capnp::uint>(replicas.size()));
  for (capnp::uint i = 0; i < names.size(); ++i) names.set(i, replicas[i]);
  head.setInterfaceId(of.schema().getProto().getId());
  const auto found = reflection::schema_nodes(of.schema());
  auto nodes = head.initNodes(static_cast<capnp::uint>(found.size()));
  for (capnp::uint i = 0; i < nodes.size(); ++i) nodes.setWithCaveats(i, found[i].getProto());
  made.write(message);
  return made;
}

void recording_writer::add(admin::RecordedCall::Reader call, std::uint16_t replica) {
  capnp::MallocMessageBuilder message;
  message.setRoot(call);
  auto open = message.getRoot<admin::RecordedCall>();
  open.setReplica(replica);
  open.getParams().clear();
  open.getResults().clear();
  const auto* const method = of_.find(call.getInterfaceId(), call.getOrdinal());
  if (method != nullptr && !copy_what_is_open(call, *method, open)) return;
  capnp::MallocMessageBuilder without_holes;
  without_holes.setRoot(open.asReader());
  write(without_holes);
}

void recording_writer::write(capnp::MessageBuilder& message) {
  const auto flat = capnp::messageToFlatArray(message);
  std::fwrite(flat.begin(), sizeof(capnp::word), flat.size(), file_.get());
}

result<void> recording_writer::flush() {
  if (std::fflush(file_.get()) == 0 && std::ferror(file_.get()) == 0) return {};
  return {code::unavailable, "not all of " + path_ + " could be written: is its disk full?"};
}

// --- Reading -------------------------------------------------------------------------------------------

admin::RecordedCall::Reader recorded_call::facts() const {
  return capnp::readMessageUnchecked<admin::RecordedCall>(words.begin());
}
capnp::DynamicStruct::Reader recorded_call::params() const {
  return facts().getParams().getAs<capnp::DynamicStruct>(method->params);
}
capnp::DynamicStruct::Reader recorded_call::results() const {
  return facts().getResults().getAs<capnp::DynamicStruct>(method->results);
}

namespace {

/// A message gets the memory that it claims, before it is read: in a short file it may not claim much.
capnp::ReaderOptions limits_for(const std::string& path) {
  std::error_code no_size;  // as of a pipe: then it is the highest number
  const auto words = std::filesystem::file_size(path, no_size) / sizeof(capnp::word);
  capnp::ReaderOptions limits;
  if (words < limits.traversalLimitInWords / 32) limits.traversalLimitInWords /= 4;
  return limits;
}

// These throw kj::Exception.

result<void> read_head(kj::InputStream& from, capnp::ReaderOptions limits, recording& into) {
  capnp::InputStreamMessageReader message(from, limits);
  const auto head = message.getRoot<admin::Recording>();
  KJ_REQUIRE(head.getFormat() == capnp::typeId<admin::Recording>());
  KJ_REQUIRE(head.getSampleOneIn() > 0);
  // These names are printed later.
  KJ_REQUIRE(is_name(wire::view_of(head.getService()), service_name_bytes_max));
  for (const auto name : head.getReplicas()) KJ_REQUIRE(is_name(wire::view_of(name), node_name_bytes_max));
  auto view = reflection::interface_view::load(wire::text_of(head.getService()), head.getInterfaceId(),
                                               head.getNodes());
  if (!view) return view.error();
  into.interface = std::move(*view);
  into.one_in = head.getSampleOneIn();
  for (const auto name : head.getReplicas()) into.replicas.push_back(wire::text_of(name));
  return {};
}

/// Made anew by its schema, so that whoever reads it later need not doubt it. Without a method: the schema
/// has none such.
recorded_call read_call(kj::InputStream& from, capnp::ReaderOptions limits, const recording& of) {
  constexpr std::uint64_t nanos_max = duration(365 * 24h).count();
  capnp::InputStreamMessageReader message(from, limits);
  const auto said = message.getRoot<admin::RecordedCall>();
  const auto* const method = of.interface.find(said.getInterfaceId(), said.getOrdinal());
  if (method == nullptr) return {};
  capnp::MallocMessageBuilder copy;
  copy.setRoot(said);
  auto call = copy.getRoot<admin::RecordedCall>();
  const bool is_sound = said.getReplica() < of.replicas.size() &&
                        std::max({said.getArrivedNanos(), said.getTimeoutNanos(), said.getExecutionNanos(),
                                  said.getSuspendedNanos()}) < nanos_max &&
                        copy_what_is_open(said, *method, call);
  KJ_REQUIRE(is_sound);
  return {method, duration(said.getArrivedNanos()), capnp::canonicalize(call.asReader())};
}

void put_in_order(std::vector<recorded_call>& calls) {
  std::stable_sort(calls.begin(), calls.end(),
                   [](const auto& a, const auto& b) { return a.arrived < b.arrived; });
  std::set<std::pair<std::uint64_t, std::uint64_t>> names;
  std::erase_if(calls, [&](const recorded_call& each) {
    return !names.emplace(each.facts().getCaller(), each.facts().getCall()).second;
  });
  const auto first = calls.front().arrived;
  for (auto& each : calls) each.arrived -= first;
}

}  // namespace

result<recording> read_recording(const std::string& path) {
  const int opened = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (opened < 0) return {code::not_found, "cannot read " + path + ": " + std::strerror(errno)};
  kj::FdInputStream file{kj::AutoCloseFd(opened)};
  kj::BufferedInputStreamWrapper from(file);
  const auto limits = limits_for(path);
  recording read;
  result<void> schema;
  if (!wire::catching_kj(path, [&] { schema = read_head(from, limits, read); }))
    return {code::invalid_argument, path + " is no recording: troupe record makes one"};
  if (!schema) return {code::invalid_argument, path + " is damaged: " + schema.error().message};
  const auto whole = wire::catching_kj(path, [&] {
    while (from.tryGetReadBuffer().size() > 0) read.calls.push_back(read_call(from, limits, read));
  });
  if (!whole)
    read.flaws.push_back(path + " is cut off or damaged after " + std::to_string(read.calls.size()) +
                         " calls");
  if (const auto unknown = std::erase_if(read.calls, [](const auto& each) { return each.method == nullptr; }))
    read.flaws.push_back(std::to_string(unknown) + " calls are left out: the schema in " + path +
                         " does not have their methods");
  if (read.calls.empty())
    return {code::invalid_argument, read.flaws.empty() ? path + " has no call" : read.flaws.front()};
  put_in_order(read.calls);
  return read;
}

}  // namespace troupe::traffic
