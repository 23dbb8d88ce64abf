// The code and the claims of framework/docs/guides/zero-copy.md.
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "zero_copy.troupe.hpp"

namespace guides::images {

using troupe::testing::simulation;

class image_service final : public ImagesService {
 public:
  troupe::task<> invert(troupe::context& ctx, InvertParams::Reader params,
                        InvertResults::Builder results) override {
    const capnp::Data::Reader pixels = params.getPixels();
    if (pixels.size() == 0) co_return ctx.fail(troupe::code::invalid_argument, "the image is empty");
    auto inverted = results.initPixels(static_cast<unsigned>(pixels.size()));
    std::transform(pixels.begin(), pixels.end(), inverted.begin(), [](kj::byte pixel) { return ~pixel; });
    ++inverted_images_;
  }

  troupe::task<std::uint32_t> count(troupe::context&) override { co_return inverted_images_; }

  troupe::task<> label(troupe::context&, LabelParams::Reader params, LabelResults::Builder results) override {
    for (const auto name : params.getNames()) names_.emplace_back(name.begin(), name.size());
    if (!names_.empty()) results.setFirst(names_.front());
    co_return;
  }

  troupe::task<> mirror(troupe::context&, MirrorParams::Reader, MirrorResults::Builder,
                        troupe::source<zero_copy::Row> rows, troupe::sink<zero_copy::Row> mirrored) override {
    std::vector<troupe::stream_item<zero_copy::Row>> received;  // owns the rows, unlike a vector of Readers
    while (auto row = co_await rows.next()) received.push_back(std::move(row));

    for (; !received.empty(); received.pop_back())
      co_await mirrored.send([&](Row::Builder row) { row.setPixels(received.back()->getPixels()); });
  }

 private:
  std::uint32_t inverted_images_ = 0;
  std::vector<std::string> names_;
};

TEST_CASE("zero copy: a stub with values calls handlers with Readers") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto images = sim.host<image_service>();
    CHECK(images.invert(troupe::to_bytes("\x0f")).wait() == troupe::to_bytes("\xf0"));
    CHECK(images.invert({}).result().wait().error().code == troupe::code::invalid_argument);
    CHECK(images.label({"cat", "dog", "owl"}).wait() == "cat");
    CHECK(images.label({"fox"}).wait() == "cat");

    const Row top{.pixels = troupe::to_bytes("top")}, bottom{.pixels = troupe::to_bytes("bottom")};
    auto rows = images.mirror().wait();
    CHECK(rows.send(top).wait());
    CHECK(rows.send(bottom).wait());
    rows.close_send();
    CHECK(rows.next().wait() == bottom);
    CHECK(rows.next().wait() == top);
  }));
}

TEST_CASE("zero copy: a stub with Readers calls both kinds of handlers") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    sim.host<image_service>();
    auto& node = sim[0];
    const auto images = node.client<zero_copy::Images>();
    const auto reply = images.invert([](auto params) { params.initPixels(1024)[0] = 0x0f; }).wait();
    const capnp::Data::Reader pixels = reply->getPixels();  // valid as long as `reply`
    CHECK(pixels[0] == 0xf0);

    const auto counted = images.count().wait();
    CHECK(counted->getImages() == 1);
  }));
}

}  // namespace guides::images
