#pragma once

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/json.hpp"
#include "cli/views/text.hpp"

// Shows the daemon's answers to people. They are read by base/json.hpp, so that an unexpected
// answer cannot crash the tool.
namespace grapevine::cli {

namespace json = boost::json;

/// A text as it is; everything else as people write it: "3", "true", "a, b", "rack=r1 dc=fra".
std::string text_of(const json::value& value);

/// The same for a field.
std::string text_at(const json::value& object, std::string_view key);

/// The name of a member, or its id if it has no name. Safe to print.
std::string name_of(const json::value& member);
/// "web-1, web-2"
std::string names_of(const json::array& members);

/// For people: indented by two blanks, with a line feed at the end.
std::string pretty(const json::value& value);

/// JSON with a line feed behind it, safe to print.
std::string json_line(std::string_view serialized);

/// Makes the text of a cell. Those below are safe to print.
using Show = std::function<std::string(const json::value& cell, const Paint& paint)>;
std::string show_text(const json::value& cell, const Paint& paint);
/// The name of a member, or its id if it has no name.
std::string show_name(const json::value& member, const Paint& paint);
/// Of milliseconds.
std::string show_age(const json::value& cell, const Paint& paint);
/// Of a member, in its colour.
std::string show_status(const json::value& cell, const Paint& paint);

/// A word in its colour.
Show in_colours(std::map<std::string, Style> styles, Style otherwise);
/// A number, in colour unless it is 0.
Show count_in(Style style);
/// This mark for true, nothing for false.
Show marked(std::string mark);

/// A column of a table whose rows are JSON.
struct JsonColumn {
    std::string title;
    std::string pointer;  ///< From the row to the cell (RFC 6901); empty: the row itself.
    Table::Align align = Table::Align::left;
    Show show = show_text;
    Table::Fit fit = Table::Fit::in_row;
};
std::string table_of(const json::array& rows, const std::vector<JsonColumn>& columns,
                     const Paint& paint);

}  // namespace grapevine::cli
