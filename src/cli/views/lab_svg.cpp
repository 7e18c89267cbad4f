#include <algorithm>
#include <cmath>
#include <fmt/core.h>
#include <utility>

#include "cli/lab_run.hpp"
#include "cli/views/svg.hpp"

namespace grapevine::cli {

namespace lab = sim::lab;

namespace {

constexpr double kWidth = 720;
constexpr double kHeight = 420;
constexpr double kChartLeft = 72;
constexpr double kChartTop = 48;
constexpr double kChartRight = 24;
constexpr double kChartBottom = 56;
constexpr int kTicks = 5;
/// Below this a variance consists of rounding errors.
constexpr double kSmallest = 1e-30;

using Curve = std::vector<std::pair<double, double>>;

/// The value that an experiment is about.
std::string_view measure_of(lab::Kind kind) {
    constexpr std::string_view kMeasures[] = {"infected",          "joined", "different",
                                              "relative_variance", "joined", "joined",
                                              "failed_requests"};
    return kMeasures[static_cast<std::size_t>(kind)];
}

/// Where the points of the curves are in the picture.
struct ChartScale {
    double x_end = 1;
    double y_begin = 0;
    double y_end = 1;

    [[nodiscard]] double x_of(double x) const {
        return kChartLeft + x / x_end * (kWidth - kChartLeft - kChartRight);
    }
    [[nodiscard]] double y_of(double y) const {
        return kChartTop + (y_end - y) / (y_end - y_begin) * (kHeight - kChartTop - kChartBottom);
    }
    [[nodiscard]] std::string path_of(const Curve& curve) const {
        std::string path;
        for (const auto& [x, y] : curve) {
            if (x > x_end) continue;
            path += fmt::format("{}{:.1f} {:.1f}", path.empty() ? "M " : " L ", x_of(x),
                                y_of(std::clamp(y, y_begin, y_end)));
        }
        return path;
    }
};

void draw_axes(Svg& svg, const ChartScale& scale) {
    for (int tick = 0; tick <= kTicks; ++tick) {
        const double x = scale.x_end * tick / kTicks;
        const double y = scale.y_begin + (scale.y_end - scale.y_begin) * tick / kTicks;
        svg.add_grid_line(scale.x_of(0), scale.y_of(y), scale.x_of(scale.x_end), scale.y_of(y));
        svg.add_label(kChartLeft - 8, scale.y_of(y) + 4, fmt::format("{:.3g}", y), "end");
        svg.add_label(scale.x_of(x), kHeight - kChartBottom + 18, fmt::format("{:.3g}", x),
                      "middle");
    }
    svg.add_label(kWidth - kChartRight, kHeight - 12, "rounds", "end");
}

}  // namespace

std::string lab_svg(const lab::Run& run, const LabSeries& series) {
    const lab::Kind kind = run.settings().kind();
    const bool is_logarithmic = kind == lab::Kind::average;
    const std::string_view measure = measure_of(kind);
    Curve measured;
    for (const LabSeries::Row& row : series.rows) {
        for (const lab::Point& point : row.points) {
            if (point.name == measure) measured.emplace_back(row.round, point.value);
        }
    }
    Curve expected = lab::theory_of(run.settings()).curve;
    if (is_logarithmic) {
        for (auto* curve : {&measured, &expected}) {
            for (auto& [x, y] : *curve) y = std::log10(std::max(y, kSmallest));
        }
    }
    ChartScale scale{.x_end = std::max(1.0, measured.back().first),
                     .y_end = is_logarithmic ? 0.0 : 1.0};
    for (const auto& [x, y] : measured) {
        scale.y_begin = std::min(scale.y_begin, y);
        scale.y_end = std::max(scale.y_end, y);
    }

    Svg svg(kWidth, kHeight);
    svg.add_text(kChartLeft, 24,
                 fmt::format("{}: {}{}", run.settings().experiment().title, measure,
                             is_logarithmic ? " (log10)" : ""),
                 R"(font-size="14")");
    draw_axes(svg, scale);
    constexpr std::string_view kMeasured = "#0072b2";
    constexpr std::string_view kExpected = "#e69f00";
    if (const std::string path = scale.path_of(expected); !path.empty()) {
        svg.add_path(path, kExpected, R"(stroke-width="2" stroke-dasharray="6 4")");
        svg.add_text(kChartLeft + 90, kHeight - 12, "theory", R"(fill="#b07000")");
    }
    svg.add_path(scale.path_of(measured), kMeasured, R"(stroke-width="2")");
    svg.add_text(kChartLeft, kHeight - 12, "measured", R"(fill="#0072b2")");
    return svg.document();
}

}  // namespace grapevine::cli
