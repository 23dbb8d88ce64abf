// Reads and writes the traffic recordings of `troupe record`. A recording is a sequence of Cap'n Proto
// messages, specified in idl/troupe/recording.capnp.
#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include <capnp/message.h>

#include <troupe/recording.capnp.h>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/time.hpp>

namespace troupe::traffic {

class recording_writer {
 public:
  /// Creates a file that only its owner can access, and writes the header. Fails with `already_exists` if the
  /// file exists, and `unavailable` on an I/O error.
  static result<recording_writer> create(const std::string& path, const reflection::interface_view& service,
                                         std::uint32_t sample_one_in,
                                         const std::vector<std::string>& replicas);

  /// Appends a call to the file. The replica that recorded the call has already removed secret fields, but
  /// its schema may be older, so they are removed again using this program's schema.
  void add(admin::RecordedCall::Reader call, std::uint16_t replica);
  /// Writes buffered calls to the file. Fails with `unavailable` if this or any earlier write failed.
  result<void> flush();

 private:
  void write(capnp::MessageBuilder& message);

  reflection::interface_view interface_;
  std::string path_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{nullptr, std::fclose};
};

struct recorded_call {
  const reflection::method_view* method = nullptr;
  duration arrived{0};  // Relative to the first call in the recording.
  kj::Array<capnp::word> words;

  // These accessors do not throw, because the call was validated when it was loaded.
  admin::RecordedCall::Reader metadata() const;
  capnp::DynamicStruct::Reader params() const;
  capnp::DynamicStruct::Reader results() const;
};

struct recording {
  reflection::interface_view interface;
  std::uint32_t sample_one_in = 1;
  std::vector<std::string> replicas;
  /// The recorded calls, sorted by arrival time and without duplicates. Never empty.
  std::vector<recorded_call> calls;
  /// Warnings about data that was skipped: a damaged end of the file, or calls to unknown methods.
  std::vector<std::string> warnings;
};

/// Loads a whole recording into memory. Fails with `not_found` if the file cannot be opened, and
/// `invalid_argument` if it is not a recording or contains no calls.
result<recording> read_recording(const std::string& path);

}  // namespace troupe::traffic
