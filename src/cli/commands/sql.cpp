#include <algorithm>
#include <cmath>

#include "base/text.hpp"
#include "cli/commands/pages.hpp"
#include "cli/daemon_command.hpp"

namespace grapevine::cli {

namespace {

bool is_numeric(const json::array& rows, std::size_t column) {
    bool has_number = false;
    for (const json::value& row : rows) {
        if (!row.is_array() || row.get_array().size() <= column) return false;
        const json::value& cell = row.get_array()[column];
        if (!cell.is_number() && !cell.is_null()) return false;
        has_number = has_number || cell.is_number();
    }
    return has_number;
}

/// A number if it is written like one. 01234, "nan" and digits beyond 64 bits are texts.
json::value parameter_of(const std::string& text) {
    const std::string_view digits = std::string_view(text).substr(text.starts_with('-') ? 1 : 0);
    const std::size_t digit_count = std::min(digits.find_first_not_of("0123456789"), digits.size());
    if (digits.starts_with('0') && digit_count > 1) return json::value(text);
    if (const auto whole = parse_number<std::int64_t>(text)) return *whole;
    const auto number = parse_number<double>(text);
    if (digit_count < digits.size() && number && std::isfinite(*number)) return *number;
    return json::value(text);
}

std::string quoted_csv(const std::string& text) {
    if (text.find_first_of(",\"\r\n") == std::string::npos) return text;
    std::string quoted = "\"";
    for (const char c : text) {
        if (c == '"') quoted += '"';
        quoted += c;
    }
    return quoted + "\"";
}

struct Sql : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    TextOption statement{this, "select SELECT", "One SELECT.", kRequired};
    ListOption parameters{this, "-p,--parameter VALUE",
                          "The value of the next ?: a number or a text. May be repeated."};
    Flag is_csv{this, "--csv", "Print CSV (RFC 4180).", Excludes{"--json"}};

    [[nodiscard]] bool writes() const override { return false; }
    Attempt<void> run() override {
        json::object body{{"sql", *statement}};
        json::array values;
        for (const std::string& text : *parameters) values.push_back(parameter_of(text));
        if (!values.empty()) body["parameters"] = std::move(values);
        const json::value answer = GV_TRY(remote.send("POST", "/sql", body));
        if (*is_json) {
            console.out << pretty(answer);
            return {};
        }
        if (*is_csv) {
            console.out << rows_csv(answer);
        } else {
            console.out << rows_table(answer, console.out_paint());
            console.err << console.err_paint()(Style::dim, rows_remark(answer)) << "\n";
        }
        console.err << console.err_paint()(Style::warning, rows_cut(answer));
        return {};
    }
};

}  // namespace

std::string rows_table(const json::value& answer, const Paint& paint) {
    const json::array& names = items_at(answer, "columns");
    const json::array& rows = items_at(answer, "rows");
    std::vector<Table::Column> columns;
    for (std::size_t index = 0; index < names.size(); ++index) {
        columns.push_back({safe_text(text_of(names[index])),
                           is_numeric(rows, index) ? kRight : Table::Align::left});
    }
    Table table(std::move(columns));
    for (const json::value& row : rows) {
        if (!row.is_array()) continue;
        std::vector<std::string> cells;
        for (const json::value& cell : row.get_array()) {
            cells.push_back(cell.is_null() ? paint(Style::dim, "NULL") : safe_text(text_of(cell)));
        }
        cells.resize(names.size());
        table.add(std::move(cells));
    }
    return table.render(paint);
}

std::string rows_csv(const json::value& answer) {
    const auto line = [](const json::array& cells) {
        std::string text;
        for (std::size_t index = 0; index < cells.size(); ++index) {
            text += (index == 0 ? "" : ",") + quoted_csv(text_of(cells[index]));
        }
        return text + "\r\n";
    };
    std::string csv = line(items_at(answer, "columns"));
    for (const json::value& row : items_at(answer, "rows")) {
        if (row.is_array()) csv += line(row.get_array());
    }
    return csv;
}

std::string rows_remark(const json::value& answer) {
    const std::size_t count = items_at(answer, "rows").size();
    std::string remark = fmt::format("{} row{}, of {} ago", count, count == 1 ? "" : "s",
                                     format_age(number_at(answer, "age_ms")));
    if (!value_at(answer, "oldest_ms").is_null()) {
        remark += fmt::format("; its oldest value was {} old",
                              format_age(number_at(answer, "oldest_ms")));
    }
    return remark;
}

std::string rows_cut(const json::value& answer) {
    if (!truth_at(answer, "is_truncated")) return {};
    return fmt::format("this is not all: {}\n", safe_text(text_at(answer, "cut")));
}

void add_sql(Commands& commands) {
    commands.add<Sql>("sql", "Query the daemon's data about the overlay in SQL.",
                      R"#(Examples:
  grapevine sql "select status, count(*) n from members group by status"
  grapevine sql "select label('dc') dc, count(*), avg(record_number('load'))
                 from members where status='alive' group by dc"
  grapevine sql "select value from records where key = ?" --parameter load --csv
  grapevine sql "select top(3, record_number('load'), name) from members" --json

Tables: members, labels, records, events, metrics, state, zones, services, checks, history.
See docs/reference/sql.md.)#");
}

}  // namespace grapevine::cli
