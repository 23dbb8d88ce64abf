// A streaming estimate of the median of positive numbers, in constant space.
//
// The estimate moves up by a fixed fraction for each sample above it, and down for each sample below it. An
// outlier therefore has no more influence than any other sample. The steps are larger for the first samples
// and during a long run of samples on the same side, so the estimate follows a shift within about two dozen
// samples.
//
// Source: Ma, Muthukrishnan and Sandler, "Frugal Streaming for Estimating Quantiles" (2013).
#pragma once

#include <algorithm>
#include <cstdint>

namespace troupe {

class running_median {
 public:
  /// Returns 0 before the first sample.
  double value() const { return value_; }
  std::uint32_t samples() const { return samples_; }  // saturates at `warmup_samples`

  /// Samples below `min_sample` are treated as `min_sample`.
  void add(double sample) {
    constexpr double min_sample = 1e-9;
    sample = std::max(sample, min_sample);
    if (value_ <= 0) value_ = sample;
    const side sample_side = sample > value_ ? side::above : side::below;
    run_length_ = sample_side == last_side_ ? std::min<std::uint16_t>(run_length_ + 1, max_run) : 0;
    last_side_ = sample_side;
    if (samples_ < warmup_samples) ++samples_;
    // A few consecutive samples on one side of the estimate occur by chance. A longer run indicates that the
    // median has shifted, so take larger steps.
    const double acceleration = run_length_ > max_random_run ? 2. * (run_length_ - max_random_run) : 1;
    const double factor =
        1 + std::max(samples_ < warmup_samples ? warmup_step / samples_ : 0, step * acceleration);
    value_ =
        sample_side == side::above ? std::min(value_ * factor, sample) : std::max(value_ / factor, sample);
  }

 private:
  enum class side : std::uint8_t { below, above };
  static constexpr double step = .05, warmup_step = 4;
  static constexpr std::uint16_t warmup_samples = 20;
  static constexpr std::uint16_t max_random_run = 7, max_run = 17;

  double value_ = 0;
  std::uint16_t samples_ = 0;
  std::uint16_t run_length_ = 0;  // consecutive samples above (or below) the estimate, minus one
  side last_side_ = side::below;
};

}  // namespace troupe
