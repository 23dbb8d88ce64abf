#include "chart.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <fstream>
#include <limits>
#include <sstream>

namespace troupe {

namespace {

constexpr double chart_width = 860, chart_height = 480;
constexpr double margin_left = 70, margin_right = 200, margin_top = 40, margin_bottom = 50;
constexpr std::array curve_colors{"#1f77b4", "#d62728", "#2ca02c", "#9467bd", "#ff7f0e",
                                  "#17becf", "#8c564b", "#e377c2", "#7f7f7f", "#bcbd22"};

std::string escape_xml(const std::string& text) {
  std::string escaped;
  for (const char character : text) {
    if (character == '<')
      escaped += "&lt;";
    else if (character == '&')
      escaped += "&amp;";
    else
      escaped += character;
  }
  return escaped;
}

/// Maps the data values of one axis to pixel positions.
struct axis {
  double low = std::numeric_limits<double>::infinity();
  double high = -std::numeric_limits<double>::infinity();
  double start_px = 0, end_px = 1;
  axis_scale scale_type = axis_scale::linear;

  double scaled(double value) const {
    return scale_type == axis_scale::logarithmic ? std::log10(std::max(value, 1e-6)) : value;
  }
  void include(double value) {
    low = std::min(low, scaled(value));
    high = std::max(high, scaled(value));
  }
  void finalize_range() {
    if (low > high) low = 0, high = 1;
    if (scale_type == axis_scale::linear && low > 0 && low < high / 2) low = 0;
    // If the range spans less than a factor of ten, round its ends outward to one significant digit.
    if (scale_type == axis_scale::logarithmic && high - low < 1) {
      const double decade = std::floor(low);
      low = decade + std::log10(std::floor(std::pow(10, low - decade) + 1e-9));
      const double top_decade = std::floor(high);
      high = top_decade + std::log10(std::ceil(std::pow(10, high - top_decade) - 1e-9));
    }
    if (high - low < 1e-9) high = low + 1;
  }
  double to_pixels(double value) const {
    return start_px + (scaled(value) - low) / (high - low) * (end_px - start_px);
  }

  std::vector<double> ticks() const {
    std::vector<double> values;
    if (scale_type == axis_scale::logarithmic) {
      // A range that spans less than a factor of ten gets ticks at 1, 2, ..., 9 times a power of ten. A wider
      // range gets them at 1, 2 and 5 times each power of ten.
      const bool is_narrow = high - low < 1;
      for (double decade = std::floor(low); decade <= high; ++decade)
        for (int step = 1; step < 10; ++step) {
          const double value = step * std::pow(10, decade);
          const bool has_tick = is_narrow || step == 1 || step == 2 || step == 5;
          if (has_tick && scaled(value) >= low - 1e-9 && scaled(value) <= high + 1e-9)
            values.push_back(value);
        }
      return values;
    }
    const double rough_step = (high - low) / 6;
    const double unit = std::pow(10, std::floor(std::log10(rough_step)));
    const double step = rough_step / unit < 1.5   ? unit
                        : rough_step / unit < 3.5 ? 2 * unit
                        : rough_step / unit < 7.5 ? 5 * unit
                                                  : 10 * unit;
    for (double value = std::ceil(low / step) * step; value <= high + step * 1e-6; value += step)
      values.push_back(std::abs(value) < step * 1e-6 ? 0 : value);
    return values;
  }
};

void draw_text(std::ostream& out, double x, double y, const std::string& label, const char* anchor) {
  out << "<text x='" << x << "' y='" << y << "' text-anchor='" << anchor << "'>" << escape_xml(label)
      << "</text>\n";
}

void draw_line(std::ostream& out, double x1, double y1, double x2, double y2, const char* color) {
  out << "<line x1='" << x1 << "' y1='" << y1 << "' x2='" << x2 << "' y2='" << y2 << "' stroke='" << color
      << "'/>\n";
}

std::string tick_label(double value) {
  std::ostringstream out;
  out << value;
  return out.str();
}

void draw_axes(std::ostream& out, const chart& plot, const axis& x, const axis& y) {
  for (const double value : y.ticks()) {
    draw_line(out, margin_left, y.to_pixels(value), chart_width - margin_right, y.to_pixels(value),
              "#e5e5e5");
    draw_text(out, margin_left - 6, y.to_pixels(value) + 4, tick_label(value), "end");
  }
  for (const double value : x.ticks()) {
    draw_line(out, x.to_pixels(value), chart_height - margin_bottom, x.to_pixels(value),
              chart_height - margin_bottom + 5, "#333");
    draw_text(out, x.to_pixels(value), chart_height - margin_bottom + 18, tick_label(value), "middle");
  }
  draw_line(out, margin_left, chart_height - margin_bottom, chart_width - margin_right,
            chart_height - margin_bottom, "#333");
  draw_line(out, margin_left, margin_top, margin_left, chart_height - margin_bottom, "#333");
  draw_text(out, (margin_left + chart_width - margin_right) / 2, chart_height - 10, plot.x_label, "middle");
  draw_text(out, 8, margin_top - 10, plot.y_label, "start");
  draw_text(out, (margin_left + chart_width - margin_right) / 2, 18, plot.title, "middle");
}

}  // namespace

std::string render_svg(const chart& plot) {
  axis x{.start_px = margin_left, .end_px = chart_width - margin_right};
  axis y{.start_px = chart_height - margin_bottom, .end_px = margin_top, .scale_type = plot.y_scale};
  for (const auto& series : plot.curves)
    for (const auto& [x_value, y_value] : series.points) x.include(x_value), y.include(y_value);
  x.finalize_range();
  y.finalize_range();
  std::ostringstream out;
  out << "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 " << chart_width << ' ' << chart_height
      << "' font-family='sans-serif' font-size='12'>\n<rect width='100%' height='100%' fill='white'/>\n";
  draw_axes(out, plot, x, y);
  for (std::size_t k = 0; k < plot.curves.size(); ++k) {
    const auto& series = plot.curves[k];
    const char* color = curve_colors[k % curve_colors.size()];
    const char* dashes = k < curve_colors.size() ? "none" : "6 3";
    out << "<polyline fill='none' stroke-width='1.6' stroke='" << color << "' stroke-dasharray='" << dashes
        << "' points='";
    for (const auto& [x_value, y_value] : series.points)
      out << x.to_pixels(x_value) << ',' << y.to_pixels(y_value) << ' ';
    out << "'/>\n";
    const double legend_y = margin_top + 8 + static_cast<double>(k) * 17;
    draw_line(out, chart_width - margin_right + 12, legend_y, chart_width - margin_right + 36, legend_y,
              color);
    draw_text(out, chart_width - margin_right + 42, legend_y + 4, series.name, "start");
  }
  out << "</svg>\n";
  return out.str();
}

result<void> write_chart(const chart& plot, const std::filesystem::path& file) {
  std::ofstream out(file);
  out << render_svg(plot);
  out.flush();
  if (!out)
    return error{code::unavailable,
                 "cannot write " + file.string() + "; check that the directory exists and is writable"};
  return {};
}

}  // namespace troupe
