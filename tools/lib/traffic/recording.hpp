// The file of `troupe record`, written and read. idl/troupe/recording.capnp is its specification, and Cap'n
// Proto its parser.
#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include <capnp/message.h>

#include <troupe/base/time.hpp>
#include <troupe/recording.capnp.h>
#include <troupe/reflection/interface_view.hpp>

namespace troupe::traffic {

class recording_writer {
 public:
  /// A new file that only its owner may read. Errors: already_exists, unavailable.
  static result<recording_writer> create(const std::string& path, const reflection::interface_view& of,
                                         std::uint32_t one_in, const std::vector<std::string>& replicas);

  /// Without what is secret by this schema: its replica's may be older.
  void add(admin::RecordedCall::Reader call, std::uint16_t replica);
  /// Errors: unavailable, where anything so far could not be written.
  result<void> flush();

 private:
  void write(capnp::MessageBuilder& message);

  reflection::interface_view of_;
  std::string path_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{nullptr, std::fclose};
};

struct recorded_call {
  const reflection::method_view* method = nullptr;
  duration arrived{0};  // since the first
  kj::Array<capnp::word> words;

  // Reading them does not throw.
  admin::RecordedCall::Reader facts() const;
  capnp::DynamicStruct::Reader params() const;
  capnp::DynamicStruct::Reader results() const;
};

struct recording {
  reflection::interface_view interface;
  std::uint32_t one_in = 1;
  std::vector<std::string> replicas;
  /// At least one; in the order of their arrival, each once.
  std::vector<recorded_call> calls;
  /// What was passed over, a sentence each: a damaged end, methods that the schema does not have.
  std::vector<std::string> flaws;
};

/// All of it, into memory. Errors, naming the file: not_found; invalid_argument for what is no recording, or
/// has no call.
result<recording> read_recording(const std::string& path);

}  // namespace troupe::traffic
