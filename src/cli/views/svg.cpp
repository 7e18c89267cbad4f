#include "cli/views/svg.hpp"

#include <fmt/core.h>

namespace grapevine::cli {

namespace {

std::string escaped_xml(std::string_view text) {
    std::string safe;
    for (const char letter : text) {
        if (letter == '&' || letter == '<') {
            safe += letter == '&' ? "&amp;" : "&lt;";
        } else {
            safe += letter;
        }
    }
    return safe;
}

}  // namespace

Svg::Svg(double width, double height)
    : text_(
          fmt::format(R"(<svg xmlns="http://www.w3.org/2000/svg" width="{0:.0f}" height="{1:.0f}" )"
                      R"(viewBox="0 0 {0:.0f} {1:.0f}" font-family="sans-serif" font-size="12">)"
                      "\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n",
                      width, height)) {}

void Svg::add_text(double x, double y, std::string_view text, std::string_view attributes) {
    text_ += fmt::format("<text x=\"{:.1f}\" y=\"{:.1f}\" {}>{}</text>\n", x, y, attributes,
                         escaped_xml(text));
}

void Svg::add_label(double x, double y, std::string_view text, std::string_view anchor) {
    add_text(x, y, text, fmt::format(R"(fill="#666666" text-anchor="{}")", anchor));
}

void Svg::add_grid_line(double x1, double y1, double x2, double y2) {
    add_path(fmt::format("M {:.1f} {:.1f} L {:.1f} {:.1f}", x1, y1, x2, y2), "#dddddd", "");
}

void Svg::add_circle(double x, double y, std::string_view colour) {
    text_ +=
        fmt::format("<circle cx=\"{:.1f}\" cy=\"{:.1f}\" r=\"4\" fill=\"{}\"/>\n", x, y, colour);
}

void Svg::add_path(std::string_view path, std::string_view colour, std::string_view attributes) {
    text_ +=
        fmt::format("<path d=\"{}\" fill=\"none\" stroke=\"{}\" {}/>\n", path, colour, attributes);
}

}  // namespace grapevine::cli
