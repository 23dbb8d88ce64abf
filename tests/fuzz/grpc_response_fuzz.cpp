// Fuzzes what troupe-attach reads from its server: the HTTP/2 client session, the status and the metadata.
#include <array>
#include <cstddef>
#include <cstdint>

#include "attach/core/grpc_protocol.hpp"
#include "attach/core/orca.hpp"
#include "expect.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t piece_bytes = 9;
  http::http2_client_session session([] {});
  http::client_stream unary([] {}), upload([] {});
  unary.write("request", true);
  std::string output;
  for (std::size_t offset = 0; offset < size; offset += piece_bytes) {
    for (auto* const stream : {&unary, &upload})
      if (stream->can_start() && session.has_room())
        (void)session.start(*stream, std::array{http::to_field(":method", "POST")});
    upload.write("item", false);
    upload.allow_input(offset, http::client_stream::initial_window_bytes);
    session.produce(output, output.size() + 1024);
    session.receive(http::to_text(data, size).substr(offset, piece_bytes));
  }
  session.close("the input has ended");
  for (const auto* const stream : {&unary, &upload}) {
    fuzz::expect(attach::result_of(*stream).outcome != rpc::attempt_outcome::rejected || stream->status == 0,
                 "a call with a response is never sent again");
    for (const auto& entry : attach::metadata_of(attach::trailers_of(*stream))) {
      (void)attach::parse_orca_header(entry.second);
      (void)attach::parse_orca_report(entry.second);
    }
  }
  return 0;
}
