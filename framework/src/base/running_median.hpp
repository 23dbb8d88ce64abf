// A median of a stream of positive numbers that costs two of them: it steps up by a share for a sample above
// it, and down for one below. So an outlier moves it no more than any other sample, and where most are short
// and some are long it is a short one.
//
// The first samples count for more, and so do those that follow others on the same side: what has changed is
// followed within two dozen.
//
// Source: Ma, Muthukrishnan and Sandler, "Frugal Streaming for Estimating Quantiles" (2013).
#pragma once

#include <algorithm>
#include <cstdint>

namespace troupe {

class running_median {
 public:
  /// 0 before the first sample.
  double value() const { return value_; }
  std::uint32_t samples() const { return samples_; }  // up to `many`

  /// `sample` is taken for `least` where it is below that.
  void add(double sample) {
    constexpr double least = 1e-9;
    sample = std::max(sample, least);
    if (value_ <= 0) value_ = sample;
    const side now = sample > value_ ? side::above : side::below;
    run_ = now == side_ ? std::min<std::uint16_t>(run_ + 1, run_max) : 0;
    side_ = now;
    if (samples_ < many) ++samples_;
    // Runs of a few are chance.
    const double hurry = run_ > run_usual ? 2. * (run_ - run_usual) : 1;
    const double factor = 1 + std::max(samples_ < many ? first_step / samples_ : 0, step * hurry);
    value_ = now == side::above ? std::min(value_ * factor, sample) : std::max(value_ / factor, sample);
  }

 private:
  enum class side : std::uint8_t { below, above };
  static constexpr double step = .05, first_step = 4;
  static constexpr std::uint16_t many = 20;
  static constexpr std::uint16_t run_usual = 7, run_max = 17;

  double value_ = 0;
  std::uint16_t samples_ = 0;
  std::uint16_t run_ = 0;  // samples on the same side before the last
  side side_ = side::below;
};

}  // namespace troupe
