#include "sql/tables.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <fmt/core.h>
#include <memory>
#include <span>
#include <sqlite3.h>
#include <type_traits>

#include "sql/rewrite.hpp"

namespace grapevine::sql {
namespace {

/// A column, and how to get its value from a row of a snapshot.
struct Column {
    enum class Kind : std::uint8_t {
        plain,
        known,    ///< A text; NULL if it is empty.
        indexed,  ///< A text with an index.
        unique,   ///< Indexed, and different in each row.
        used,     ///< The value of a record: the evaluation notes that the answer uses it.
        hidden,
    };
    std::string_view name;
    Kind kind = Kind::plain;
    void (*give)(Evaluation& evaluation, const void* row, sqlite3_context* to);
    std::string_view (*text)(const void* row);  ///< For the index of texts.
};

struct Shape {
    Table table;
    std::string_view name;
    std::span<const Column> columns;
    std::size_t (*count)(const Snapshot& snapshot);
    const void* (*row)(const Snapshot& snapshot, std::size_t index);
};

// -- Values --

void give(sqlite3_context* to, std::string_view text) {
    // The snapshot outlives the statement, so SQLite need not copy.
    sqlite3_result_text64(to, text.data(), text.size(), SQLITE_STATIC, SQLITE_UTF8);
}
void give(sqlite3_context* to, control::MemberStatus status) {
    give(to, to_string(status));
}
void give(sqlite3_context* to, std::int64_t number) {
    sqlite3_result_int64(to, number);
}
void give(sqlite3_context* to, bool flag) {
    sqlite3_result_int64(to, flag ? 1 : 0);
}
void give(sqlite3_context* to, const std::optional<std::int64_t>& number) {
    if (number) sqlite3_result_int64(to, *number);
}

template <typename Row, typename Value>
Row row_of(Value Row::*);

template <auto Field, Column::Kind kind = Column::Kind::plain>
constexpr Column column(std::string_view name) {
    using Row = decltype(row_of(Field));
    Column made{name, kind, nullptr, nullptr};
    made.give = [](Evaluation& evaluation, const void* row, sqlite3_context* to) {
        const Row& from = *static_cast<const Row*>(row);
        if constexpr (kind == Column::Kind::used) evaluation.use(from);
        if constexpr (kind == Column::Kind::known) {
            if ((from.*Field).empty()) return;
        }
        give(to, from.*Field);
    };
    if constexpr (std::is_convertible_v<decltype(std::declval<Row>().*Field), std::string_view>) {
        made.text = [](const void* row) -> std::string_view {
            return static_cast<const Row*>(row)->*Field;
        };
    } else if constexpr (std::is_enum_v<
                             std::remove_cvref_t<decltype(std::declval<Row>().*Field)>>) {
        made.text = [](const void* row) { return to_string(static_cast<const Row*>(row)->*Field); };
    }
    return made;
}

// -- The tables --

using enum Column::Kind;

constexpr std::array kMemberColumns = {
    column<&MemberRow::id, unique>("id"),
    column<&MemberRow::name, indexed>("name"),
    column<&MemberRow::status>("status"),
    column<&MemberRow::incarnation>("incarnation"),
    column<&MemberRow::address, known>("address"),
    column<&MemberRow::zone, known>("zone"),
    column<&MemberRow::status_age_ms>("status_age_ms"),
    column<&MemberRow::is_self>("is_self"),
    column<&MemberRow::rtt_us>("rtt_us"),
    column<&MemberRow::path, known>("path"),
    // Not "role": a column would outrank that alias in the statements of users.
    column<&MemberRow::role, known>("admitted_as"),
    column<&MemberRow::id, hidden>(kMemberColumn),
};
constexpr std::array kLabelColumns = {
    column<&LabelRow::member, indexed>("member"),
    column<&LabelRow::key, indexed>("key"),
    column<&LabelRow::value>("value"),
};
constexpr std::array kRecordColumns = {
    column<&RecordRow::member, indexed>("member"), column<&RecordRow::key, indexed>("key"),
    column<&RecordRow::value, used>("value"),      column<&RecordRow::version>("version"),
    column<&RecordRow::age_ms>("age_ms"),
};
constexpr std::array kEventColumns = {
    column<&EventRow::publisher, indexed>("publisher"),
    column<&EventRow::epoch>("epoch"),
    column<&EventRow::sequence>("sequence"),
    column<&EventRow::topic, indexed>("topic"),
    column<&EventRow::bytes>("bytes"),
    column<&EventRow::published_at>("published_at"),
};
constexpr std::array kMetricColumns = {
    column<&MetricRow::name, unique>("name"),
    column<&MetricRow::value>("value"),
};
constexpr std::array kStateColumns = {
    column<&StateRow::key, unique>("key"), column<&StateRow::type>("type"),
    column<&StateRow::value>("value"),     column<&StateRow::expires_at>("expires_at"),
    column<&StateRow::stamp>("stamp"),     column<&StateRow::writer, indexed>("writer"),
};
constexpr std::array kZoneColumns = {
    column<&ZoneRow::level>("level"),           column<&ZoneRow::zone, indexed>("zone"),
    column<&ZoneRow::name, indexed>("name"),    column<&ZoneRow::members>("members"),
    column<&ZoneRow::age_ms>("age_ms"),         column<&ZoneRow::is_own>("is_own"),
    column<&ZoneRow::attributes>("attributes"),
};

constexpr std::array kServiceColumns = {
    column<&ServiceRow::name, indexed>("name"),
    column<&ServiceRow::id, indexed>("id"),
    column<&ServiceRow::member, indexed>("member"),
    column<&ServiceRow::address>("address"),
    column<&ServiceRow::port>("port"),
    column<&ServiceRow::status>("status"),
    column<&ServiceRow::is_available>("is_available"),
    column<&ServiceRow::status_age_ms>("status_age_ms"),
    column<&ServiceRow::weight>("weight"),
    column<&ServiceRow::tags>("tags"),
};
constexpr std::array kCheckColumns = {
    column<&CheckRow::service, indexed>("service"),
    column<&CheckRow::name>("name"),
    column<&CheckRow::type>("type"),
    column<&CheckRow::status>("status"),
    column<&CheckRow::output>("output"),
    column<&CheckRow::age_ms>("age_ms"),
};

constexpr std::array kHistoryColumns = {
    column<&HistoryRow::at>("at"),
    column<&HistoryRow::kind>("kind"),
    column<&HistoryRow::event>("event"),
    column<&HistoryRow::severity>("severity"),
    column<&HistoryRow::host, indexed>("host"),
    column<&HistoryRow::zone, known>("zone"),
    column<&HistoryRow::service, known>("service"),
    column<&HistoryRow::name, known>("name"),
    column<&HistoryRow::text>("text"),
    column<&HistoryRow::reason, known>("reason"),
    column<&HistoryRow::count>("count"),
    column<&HistoryRow::last_at>("last_at"),
};

template <auto Rows>
constexpr Shape shape(Table table, std::string_view name, std::span<const Column> columns) {
    return {
        table, name, columns, [](const Snapshot& all) { return (all.*Rows).size(); },
        [](const Snapshot& all, std::size_t index) -> const void* { return &(all.*Rows)[index]; }};
}

constexpr std::array<Shape, kTableCount> kShapes = {
    shape<&Snapshot::members>(Table::members, "members", kMemberColumns),
    shape<&Snapshot::labels>(Table::labels, "labels", kLabelColumns),
    shape<&Snapshot::records>(Table::records, "records", kRecordColumns),
    shape<&Snapshot::events>(Table::events, "events", kEventColumns),
    shape<&Snapshot::metrics>(Table::metrics, "metrics", kMetricColumns),
    shape<&Snapshot::state>(Table::state, "state", kStateColumns),
    shape<&Snapshot::zones>(Table::zones, "zones", kZoneColumns),
    shape<&Snapshot::services>(Table::services, "services", kServiceColumns),
    shape<&Snapshot::checks>(Table::checks, "checks", kCheckColumns),
    shape<&Snapshot::history>(Table::history, "history", kHistoryColumns),
};

/// The data of a module of SQLite.
struct Module {
    const Shape* shape;
    Evaluation* evaluation;
    Typing typing;
};

struct VirtualTable : sqlite3_vtab {
    Module module{};
};

struct Cursor : sqlite3_vtab_cursor {
    Module module{};
    /// The rows found by an index, or else all.
    std::span<const Evaluation::Index::value_type> found{};
    bool is_found = false;
    std::size_t position = 0;
    std::size_t end = 0;

    [[nodiscard]] std::size_t row() const { return is_found ? found[position].second : position; }
};

// -- The callbacks of SQLite --

int on_connect(sqlite3* database, void* module, int, const char* const*, sqlite3_vtab** table,
               char**) {
    const Shape& shape = *static_cast<Module*>(module)->shape;
    const bool is_typed = static_cast<Module*>(module)->typing == Typing::typed;
    std::string columns;
    for (const Column& column : shape.columns) {
        const char* const type = column.text != nullptr ? " text" : " integer";
        columns +=
            fmt::format("{}{}{}{}", columns.empty() ? "" : ",", column.name, is_typed ? type : "",
                        column.kind == Column::Kind::hidden ? " hidden" : "");
    }
    const int status =
        sqlite3_declare_vtab(database, fmt::format("create table x({})", columns).c_str());
    if (status != SQLITE_OK) return status;
    auto made = std::make_unique<VirtualTable>();
    made->module = *static_cast<Module*>(module);
    *table = made.release();
    return SQLITE_OK;
}

int on_disconnect(sqlite3_vtab* table) {
    delete static_cast<VirtualTable*>(table);
    return SQLITE_OK;
}

bool is_usable(sqlite3_index_info& info, int index) {
    const auto& constraint = info.aConstraint[index];
    return constraint.usable != 0 && constraint.op == SQLITE_INDEX_CONSTRAINT_EQ &&
           constraint.iColumn >= 0 &&
           sqlite3_stricmp(sqlite3_vtab_collation(&info, index), "BINARY") == 0;
}

/// Chooses an index: of a unique column if possible, otherwise of the first indexed column.
/// `idxNum` is the number of the column plus 1, or 0 without an index.
int on_best_index(sqlite3_vtab* table, sqlite3_index_info* info) {
    const Shape& shape = *static_cast<VirtualTable*>(table)->module.shape;
    int best = -1;
    Column::Kind best_kind = Column::Kind::plain;
    for (int index = 0; index < info->nConstraint; ++index) {
        if (!is_usable(*info, index)) continue;
        const int number = info->aConstraint[index].iColumn;
        const Column::Kind kind = shape.columns[static_cast<std::size_t>(number)].kind;
        if (kind != Column::Kind::indexed && kind != Column::Kind::unique) continue;
        const bool is_better = best < 0 || (kind == Column::Kind::unique && best_kind != kind) ||
                               (kind == best_kind && number < info->aConstraint[best].iColumn);
        if (!is_better) continue;
        best = index;
        best_kind = kind;
    }
    if (best < 0) {
        info->estimatedCost = 1000;
        info->estimatedRows = 1000;
        return SQLITE_OK;
    }
    info->idxNum = info->aConstraint[best].iColumn + 1;
    info->aConstraintUsage[best].argvIndex = 1;
    const bool is_unique = best_kind == Column::Kind::unique;
    info->estimatedCost = is_unique ? 5 : 20;
    info->estimatedRows = is_unique ? 1 : 10;
    if (is_unique) info->idxFlags = SQLITE_INDEX_SCAN_UNIQUE;
    return SQLITE_OK;
}

int on_open(sqlite3_vtab* table, sqlite3_vtab_cursor** cursor) {
    auto made = std::make_unique<Cursor>();
    made->module = static_cast<VirtualTable*>(table)->module;
    *cursor = made.release();
    return SQLITE_OK;
}

int on_close(sqlite3_vtab_cursor* cursor) {
    delete static_cast<Cursor*>(cursor);
    return SQLITE_OK;
}

Evaluation::Index make_index(const Module& module, int column) {
    const Snapshot& snapshot = module.evaluation->snapshot();
    Evaluation::Index index;
    const std::size_t count = module.shape->count(snapshot);
    const Column& by = module.shape->columns[static_cast<std::size_t>(column)];
    index.reserve(count);
    for (std::size_t row = 0; row < count; ++row) {
        index.emplace_back(by.text(module.shape->row(snapshot, row)),
                           static_cast<std::uint32_t>(row));
    }
    std::ranges::sort(index);
    return index;
}

int on_filter(sqlite3_vtab_cursor* at, int number, const char*, int count, sqlite3_value** values) {
    Cursor& cursor = *static_cast<Cursor*>(at);
    const Module& module = cursor.module;
    cursor.position = 0;
    cursor.is_found = false;
    cursor.end = module.shape->count(module.evaluation->snapshot());
    const int column = number - 1;
    // SQLite compares values of other types itself: it scans the table.
    std::optional<std::string_view> text;
    if (number != 0 && count != 0 && sqlite3_value_type(values[0]) == SQLITE_TEXT) {
        const auto* const bytes = reinterpret_cast<const char*>(sqlite3_value_text(values[0]));
        if (bytes == nullptr) return SQLITE_NOMEM;
        text.emplace(bytes, static_cast<std::size_t>(sqlite3_value_bytes(values[0])));
    }
    if (module.shape->table == Table::state) {
        const bool is_key =
            text && kStateColumns.at(static_cast<std::size_t>(column)).kind == unique;
        if (!module.evaluation->read_state(is_key ? text : std::nullopt)) return SQLITE_ABORT;
    }
    if (!text) return SQLITE_OK;
    const auto& index = module.evaluation->index(module.shape->table, column,
                                                 [&] { return make_index(module, column); });
    const auto found =
        std::ranges::equal_range(index, *text, {}, [](const auto& entry) { return entry.first; });
    cursor.found = {found.begin(), found.end()};
    cursor.is_found = true;
    cursor.end = cursor.found.size();
    return SQLITE_OK;
}

int on_next(sqlite3_vtab_cursor* at) {
    ++static_cast<Cursor*>(at)->position;
    return SQLITE_OK;
}

int on_eof(sqlite3_vtab_cursor* at) {
    const Cursor& cursor = *static_cast<Cursor*>(at);
    return cursor.position >= cursor.end ? 1 : 0;
}

int on_column(sqlite3_vtab_cursor* at, sqlite3_context* to, int column) {
    const Cursor& cursor = *static_cast<Cursor*>(at);
    const Shape& shape = *cursor.module.shape;
    Evaluation& evaluation = *cursor.module.evaluation;
    shape.columns[static_cast<std::size_t>(column)].give(
        evaluation, shape.row(evaluation.snapshot(), cursor.row()), to);
    return SQLITE_OK;
}

int on_row_id(sqlite3_vtab_cursor* at, sqlite3_int64* id) {
    *id = static_cast<sqlite3_int64>(static_cast<Cursor*>(at)->row());
    return SQLITE_OK;
}

/// Without xCreate no further tables can be created; without xUpdate they are read-only.
constexpr sqlite3_module make_methods() {
    sqlite3_module methods{};
    methods.xConnect = on_connect;
    methods.xDisconnect = on_disconnect;
    methods.xBestIndex = on_best_index;
    methods.xOpen = on_open;
    methods.xClose = on_close;
    methods.xFilter = on_filter;
    methods.xNext = on_next;
    methods.xEof = on_eof;
    methods.xColumn = on_column;
    methods.xRowid = on_row_id;
    return methods;
}
constexpr sqlite3_module kMethods = make_methods();

}  // namespace

std::optional<Table> find_table(std::string_view name) {
    const auto found = std::ranges::find(kShapes, name, &Shape::name);
    if (found == kShapes.end()) return std::nullopt;
    return found->table;
}

std::string table_names() {
    std::string names;
    for (const Shape& shape : kShapes) {
        names += fmt::format("{}{}", names.empty() ? "" : ", ", shape.name);
    }
    return names;
}

std::string column_names() {
    std::string text;
    for (const Shape& shape : kShapes) {
        std::string columns;
        for (const Column& column : shape.columns) {
            if (column.kind == Column::Kind::hidden) continue;
            columns += fmt::format("{}{}", columns.empty() ? "" : ", ", column.name);
        }
        text += fmt::format("{}{}({})", text.empty() ? "" : "; ", shape.name, columns);
    }
    return text;
}

int register_tables(sqlite3* database, Evaluation& evaluation, Typing typing) {
    for (const Shape& shape : kShapes) {
        auto module = std::make_unique<Module>(Module{&shape, &evaluation, typing});
        // SQLite calls the destructor even if it refuses.
        const int status = sqlite3_create_module_v2(
            database, std::string(shape.name).c_str(), &kMethods, module.release(),
            [](void* made) { delete static_cast<Module*>(made); });
        if (status != SQLITE_OK) return status;
    }
    // SQLite declares a table at its first use, with a statement of its own. It runs now, because
    // the authorizer, which is set later, would refuse it.
    std::string names = table_names();
    sqlite3_stmt* statement = nullptr;
    const int status =
        sqlite3_prepare_v2(database, ("select 1 from " + names).c_str(), -1, &statement, nullptr);
    sqlite3_finalize(statement);
    return status;
}

}  // namespace grapevine::sql
