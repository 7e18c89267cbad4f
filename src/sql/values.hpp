#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <sqlite3.h>
#include <string_view>

#include "base/size.hpp"

// What our functions of SQL share.
namespace grapevine::sql {

/// What SQLite calls. A scalar function has only `call`, an aggregate `step` and `result`; with
/// `inverse`, which takes a row back, it also works on windows.
struct Function {
    using Call = void (*)(sqlite3_context* context, int count, sqlite3_value** values);
    const char* name;
    int arguments;
    Call call = nullptr;
    Call step = nullptr;
    void (*result)(sqlite3_context* context) = nullptr;
    Call inverse = nullptr;
};

/// Returns the status of SQLite. `user_data` is for scalar functions.
inline int add_functions(sqlite3* database, std::span<const Function> functions, void* user_data) {
    // Equal rows give equal answers; functions of a member do so for the same member and key.
    constexpr int kPure = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
    for (const auto& [name, arguments, call, step, result, inverse] : functions) {
        const int status =
            inverse == nullptr
                ? sqlite3_create_function_v2(database, name, arguments, kPure, user_data, call,
                                             step, result, nullptr)
                : sqlite3_create_window_function(database, name, arguments, kPure, user_data, step,
                                                 result, result, inverse, nullptr);
        if (status != SQLITE_OK) return status;
    }
    return SQLITE_OK;
}

/// The state of an aggregate, all zero at its first row. Null if there is no memory; the error has
/// been reported to SQLite.
template <typename State>
State* state_of(sqlite3_context* context) {
    auto* const state = static_cast<State*>(sqlite3_aggregate_context(context, sizeof(State)));
    if (state == nullptr) sqlite3_result_error_nomem(context);
    return state;
}
/// The same for the result: null if there was no row.
template <typename State>
State* final_state_of(sqlite3_context* context) {
    return static_cast<State*>(sqlite3_aggregate_context(context, 0));
}

/// An array in SQLite's memory, which is limited. All bytes zero is an empty array.
template <typename Item>
struct CountedArray {
    Item* items;
    std::uint64_t count;
    std::uint64_t room;

    /// Reports to SQLite if there is no memory.
    void add(sqlite3_context* context, const Item& item) {
        if (count == room) {
            const std::uint64_t more = std::max<std::uint64_t>(64, room * 2);
            void* const moved = sqlite3_realloc64(items, more * sizeof(Item));
            if (moved == nullptr) return sqlite3_result_error_nomem(context);
            items = static_cast<Item*>(moved);
            room = more;
        }
        items[count++] = item;
    }
    [[nodiscard]] std::span<Item> all() const { return {items, to_size(count)}; }
    void free() {
        sqlite3_free(items);
        *this = {};
    }
};

/// Valid until SQLite changes the value; empty for NULL.
inline std::string_view text_of(sqlite3_value* value) {
    const auto* const bytes = reinterpret_cast<const char*>(sqlite3_value_text(value));
    if (bytes == nullptr) return {};
    return {bytes, static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

/// A number, or a text that contains one.
inline bool is_number(sqlite3_value* value) {
    const int type = sqlite3_value_numeric_type(value);
    return type == SQLITE_INTEGER || type == SQLITE_FLOAT;
}

}  // namespace grapevine::sql
