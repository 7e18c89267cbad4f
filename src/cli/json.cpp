#include "cli/json.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>
#include <utility>

#include "base/text/controls.hpp"

namespace grapevine::cli {

namespace {

/// As people write numbers: 40, where the library writes 4E1.
std::string leaf(const json::value& value) {
    return value.is_double() ? fmt::format("{}", value.get_double()) : json::serialize(value);
}

/// `line`: a line feed and the indentation of `value`.
void write_pretty(const json::value& value, const std::string& line, std::string& into) {
    const std::string inner = line + "  ";
    std::string_view separator = "";
    if (const json::object* object = value.if_object(); object != nullptr && !object->empty()) {
        into += "{";
        for (const auto& [key, member] : *object) {
            into += fmt::format("{}{}{}: ", separator, inner, json::serialize(json::value(key)));
            write_pretty(member, inner, into);
            separator = ",";
        }
        into += line + "}";
    } else if (const json::array* array = value.if_array(); array != nullptr && !array->empty()) {
        into += "[";
        for (const json::value& item : *array) {
            into += fmt::format("{}{}", separator, inner);
            write_pretty(item, inner, into);
            separator = ",";
        }
        into += line + "]";
    } else {
        into += leaf(value);
    }
}

}  // namespace

std::string text_of(const json::value& value) {
    if (const json::string* text = value.if_string()) return {text->data(), text->size()};
    std::string list;
    if (const json::array* items = value.if_array()) {
        for (const json::value& item : *items) list += (list.empty() ? "" : ", ") + text_of(item);
    } else if (const json::object* pairs = value.if_object()) {
        for (const auto& [name, item] : *pairs) {
            list += fmt::format("{}{}={}", list.empty() ? "" : " ",
                                std::string_view(name.data(), name.size()), text_of(item));
        }
    } else if (!value.is_null()) {
        return leaf(value);
    }
    return list;
}

std::string text_at(const json::value& object, std::string_view key) {
    return text_of(value_at(object, key));
}

std::string name_of(const json::value& member) {
    const std::string name = text_at(member, "name");
    return safe_text(name.empty() ? text_at(member, "id") : name);
}

std::string names_of(const json::array& members) {
    std::string names;
    for (const json::value& member : members)
        names += (names.empty() ? "" : ", ") + name_of(member);
    return names;
}

std::string pretty(const json::value& value) {
    std::string text;
    write_pretty(value, "\n", text);
    return json_line(text);
}

std::string json_line(std::string_view serialized) {
    return with_visible_controls(serialized) + "\n";
}

std::string show_text(const json::value& cell, const Paint& /*paint*/) {
    return safe_text(text_of(cell));
}

std::string show_name(const json::value& member, const Paint& /*paint*/) {
    return name_of(member);
}

std::string show_age(const json::value& cell, const Paint& /*paint*/) {
    return cell.is_null() ? std::string() : format_age(integer_of(cell));
}

std::string show_status(const json::value& cell, const Paint& paint) {
    const std::string status = text_of(cell);
    return paint(style_of_status(status), safe_text(status));
}

Show in_colours(std::map<std::string, Style> styles, Style otherwise) {
    return [styles = std::move(styles), otherwise](const json::value& cell, const Paint& paint) {
        const auto style = styles.find(text_of(cell));
        return paint(style == styles.end() ? otherwise : style->second, safe_text(text_of(cell)));
    };
}

Show count_in(Style style) {
    return [style](const json::value& cell, const Paint& paint) {
        const std::string text = text_of(cell);
        return text == "0" ? text : paint(style, text);
    };
}

Show marked(std::string mark) {
    return [mark = std::move(mark)](const json::value& cell, const Paint&) {
        return cell == json::value(true) ? mark : std::string();
    };
}

std::string table_of(const json::array& rows, const std::vector<JsonColumn>& columns,
                     const Paint& paint) {
    std::vector<Table::Column> titles;
    for (const JsonColumn& column : columns) {
        titles.push_back({column.title, column.align, column.fit});
    }
    Table table(std::move(titles));
    for (const json::value& row : rows) {
        std::vector<std::string> cells;
        for (const JsonColumn& column : columns) {
            boost::system::error_code missing;
            const json::value* cell = row.find_pointer(column.pointer, missing);
            cells.push_back(column.show(cell == nullptr ? json::value() : *cell, paint));
        }
        table.add(std::move(cells));
    }
    return table.render(paint);
}

}  // namespace grapevine::cli
