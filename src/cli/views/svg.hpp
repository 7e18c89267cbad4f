#pragma once

#include <string>
#include <string_view>

namespace grapevine::cli {

/// A picture of lines, circles and text, which every browser and picture editor can show.
class Svg {
public:
    /// In pixels, as all lengths here.
    Svg(double width, double height);

    /// `text` is escaped. `attributes`: more of SVG, such as `font-size="14"`.
    void add_text(double x, double y, std::string_view text, std::string_view attributes = {});
    /// Grey text beside an axis. `anchor`: which part of it is at x: start, middle or end.
    void add_label(double x, double y, std::string_view text, std::string_view anchor);
    /// A thin grey line.
    void add_grid_line(double x1, double y1, double x2, double y2);
    void add_circle(double x, double y, std::string_view colour);
    /// `path`: as in SVG, "M 0 0 L 10 10".
    void add_path(std::string_view path, std::string_view colour, std::string_view attributes);

    [[nodiscard]] std::string document() const { return text_ + "</svg>\n"; }

private:
    std::string text_;
};

}  // namespace grapevine::cli
