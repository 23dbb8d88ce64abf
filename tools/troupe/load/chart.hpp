// Renders small line charts as SVG, with axes, a legend, and a linear or logarithmic y axis.
#pragma once

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <troupe/result.hpp>

namespace troupe {

enum class axis_scale : bool { linear, logarithmic };

struct curve {
  std::string name;
  std::vector<std::pair<double, double>> points;  // (x, y) pairs, sorted by x
};

struct chart {
  std::string title, x_label, y_label;
  axis_scale y_scale = axis_scale::linear;
  std::vector<curve> curves;
};

/// Returns the chart as an SVG document. A chart without points shows only the axes.
std::string render_svg(const chart& plot);
/// Writes the chart to `file` as SVG. Returns `unavailable` if the file cannot be written.
result<void> write_chart(const chart& plot, const std::filesystem::path& file);

}  // namespace troupe
