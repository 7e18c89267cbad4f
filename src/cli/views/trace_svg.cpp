#include <algorithm>
#include <cmath>
#include <fmt/core.h>

#include "cli/json.hpp"
#include "cli/views/svg.hpp"
#include "cli/views/trace_tree.hpp"

namespace grapevine::cli {

namespace {

constexpr double kRow = 22;        ///< Height of one member.
constexpr double kTraceTop = 64;   ///< Headline and axis.
constexpr double kTraceLeft = 24;  ///< Where time is 0.
constexpr double kPlot = 640;      ///< Width of the time axis.
constexpr double kNames = 260;     ///< Space for names to the right of it.
constexpr double kPixelsPerLetter = 7;

/// Distinguishable without red and green.
std::string_view colour_of(std::string_view repair) {
    if (repair == "asked") return "#e69f00";
    return repair == "frontier" ? "#d55e00" : "#0072b2";
}

/// 1, 2 or 5 times a power of ten, so that about five steps make the whole.
double step_of(double whole_us) {
    const double rough = std::max(whole_us / 5, 1.0);
    const double power = std::pow(10, std::floor(std::log10(rough)));
    for (const double factor : {1.0, 2.0, 5.0}) {
        if (factor * power >= rough) return factor * power;
    }
    return 10 * power;
}

/// Where the members of a trace are in the picture.
struct TraceScale {
    double first_us = 0;
    double last_us = 0;

    explicit TraceScale(const std::vector<TraceLine>& lines) {
        for (const TraceLine& line : lines) {
            first_us = std::min(first_us, real_at(*line.node, "after_us"));
            last_us = std::max(last_us, real_at(*line.node, "after_us"));
        }
    }
    [[nodiscard]] double x_of(double after_us) const {
        return kTraceLeft + (after_us - first_us) / std::max(last_us - first_us, 1.0) * kPlot;
    }
    [[nodiscard]] double x_of(const TraceLine& line) const {
        return x_of(real_at(*line.node, "after_us"));
    }
    static double y_of(std::size_t row) {
        return kTraceTop + kRow * (static_cast<double>(row) + 0.5);
    }
};

void draw_axis(Svg& svg, const TraceScale& scale, double bottom) {
    const double step = step_of(scale.last_us - scale.first_us);
    for (double tick = std::ceil(scale.first_us / step) * step; tick <= scale.last_us;
         tick += step) {
        const double x = scale.x_of(tick);
        svg.add_grid_line(x, kTraceTop - 8, x, bottom);
        svg.add_label(x, kTraceTop - 14, format_delay(static_cast<std::int64_t>(tick)), "middle");
    }
}

void draw_member(Svg& svg, const TraceScale& scale, const TraceLine& line, std::size_t row) {
    const json::value& node = *line.node;
    const double x = scale.x_of(line);
    const double y = TraceScale::y_of(row);
    svg.add_circle(x, y, colour_of(text_at(node, "repair")));
    std::string text = name_of(node);
    if (!value_at(node, "after_us").is_null()) {
        text += "  " + format_delay(number_at(node, "after_us"));
    }
    const std::int64_t duplicates = number_at(node, "duplicates");
    if (duplicates > 0) text += fmt::format("  (+{} again)", duplicates);
    const double width = kPixelsPerLetter * static_cast<double>(width_of(text));
    svg.add_text(std::min(x + 9, kTraceLeft + kPlot + kNames - width), y + 4, text);
}

void draw_legend(Svg& svg, const json::value& answer, double y) {
    double x = kTraceLeft;
    for (const auto& [repair, text] :
         {std::pair<std::string_view, std::string_view>("none", "arrived without a request"),
          {"asked", "requested: missed"},
          {"frontier", "requested: announced"}}) {
        svg.add_circle(x, y - 4, colour_of(repair));
        svg.add_text(x + 9, y, text);
        x += 40 + kPixelsPerLetter * static_cast<double>(text.size());
    }
    svg.add_label(x, y,
                  fmt::format("{} duplicates, {} silent", number_at(answer, "duplicates"),
                              items_at(answer, "silent").size()),
                  "start");
}

}  // namespace

std::string trace_svg(const json::value& answer) {
    const std::vector<TraceLine> lines = trace_lines(answer);
    const TraceScale scale(lines);
    const double height = kTraceTop + kRow * static_cast<double>(lines.size()) + 40;
    Svg svg(kTraceLeft + kPlot + kNames, height);
    svg.add_text(kTraceLeft, 20, text_at(answer, "id"), R"(font-size="14")");
    draw_axis(svg, scale, height - 36);
    for (std::size_t row = 0; row < lines.size(); ++row) {
        const TraceLine& line = lines[row];
        if (!line.parent) continue;
        // Down at the parent's time, then across to the member's: the way of the event.
        svg.add_path(
            fmt::format("M {:.1f} {:.1f} V {:.1f} H {:.1f}", scale.x_of(lines[*line.parent]),
                        TraceScale::y_of(*line.parent), TraceScale::y_of(row), scale.x_of(line)),
            colour_of(text_at(*line.node, "repair")),
            truth_at(*line.node, "is_skewed") ? R"(stroke-dasharray="4 3")" : "");
    }
    for (std::size_t row = 0; row < lines.size(); ++row) draw_member(svg, scale, lines[row], row);
    draw_legend(svg, answer, height - 14);
    return svg.document();
}

}  // namespace grapevine::cli
