#include "sql/functions.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <memory>
#include <new>
#include <sqlite3.h>
#include <string>
#include <vector>

#include "base/limits.hpp"
#include "base/text.hpp"
#include "sql/exact_sum.hpp"
#include "sql/sketch_functions.hpp"
#include "sql/values.hpp"

namespace grapevine::sql {
namespace {

/// top() shortens longer texts.
constexpr std::size_t kTopTextBytesMax = 128;

Evaluation& evaluation_of(sqlite3_context* context) {
    return *static_cast<Evaluation*>(sqlite3_user_data(context));
}

// -- Of a member --

void on_label(sqlite3_context* context, int, sqlite3_value** values) {
    const Snapshot& snapshot = evaluation_of(context).snapshot();
    const LabelRow* const row = snapshot.find_label(text_of(values[0]), text_of(values[1]));
    if (row == nullptr) return;
    sqlite3_result_text64(context, row->value.data(), row->value.size(), SQLITE_STATIC,
                          SQLITE_UTF8);
}

void on_record(sqlite3_context* context, int, sqlite3_value** values) {
    Evaluation& evaluation = evaluation_of(context);
    const std::string_view member = text_of(values[0]);
    const RecordRow* const row = evaluation.snapshot().find_record(member, text_of(values[1]));
    evaluation.ask(member, row != nullptr ? Evaluation::Found::yes : Evaluation::Found::no);
    if (row == nullptr) return;
    evaluation.use(*row);
    sqlite3_result_text64(context, row->value.data(), row->value.size(), SQLITE_STATIC,
                          SQLITE_UTF8);
}

void on_record_number(sqlite3_context* context, int, sqlite3_value** values) {
    Evaluation& evaluation = evaluation_of(context);
    const std::string_view member = text_of(values[0]);
    const RecordRow* const row = evaluation.snapshot().find_record(member, text_of(values[1]));
    const auto number = row != nullptr ? number_of(row->value) : std::nullopt;
    evaluation.ask(member, number ? Evaluation::Found::yes : Evaluation::Found::no);
    if (!number) return;
    evaluation.use(*row);
    if (const auto whole = parse_number<std::int64_t>(row->value))
        return sqlite3_result_int64(context, *whole);
    sqlite3_result_double(context, *number);
}

// -- Sums --

/// All bytes zero is an empty one.
struct Sum {
    ExactSum sum;
    std::int64_t count = 0;
    std::int64_t floats = 0;
};

template <bool is_added>
void on_sum_step(sqlite3_context* context, int, sqlite3_value** values) {
    if (sqlite3_value_type(values[0]) == SQLITE_NULL) return;
    auto* const state = state_of<Sum>(context);
    if (state == nullptr) return;
    constexpr std::int64_t kChange = is_added ? 1 : -1;
    state->count += kChange;
    // A text that is not a number counts as 0, as everywhere in SQLite.
    if (sqlite3_value_numeric_type(values[0]) == SQLITE_INTEGER) {
        const std::int64_t number = sqlite3_value_int64(values[0]);
        is_added ? state->sum.add(number) : state->sum.remove(number);
        return;
    }
    state->floats += kChange;
    const double number = sqlite3_value_double(values[0]);
    is_added ? state->sum.add(number) : state->sum.remove(number);
}

const Sum* sum_of(sqlite3_context* context) {
    const auto* const state = final_state_of<Sum>(context);
    return state != nullptr && state->count > 0 ? state : nullptr;
}

void on_sum(sqlite3_context* context) {
    const Sum* const state = sum_of(context);
    if (state == nullptr) return;
    const auto whole = state->floats == 0 ? state->sum.whole() : std::nullopt;
    if (whole) return sqlite3_result_int64(context, *whole);
    sqlite3_result_double(context, state->sum.value());
}

void on_total(sqlite3_context* context) {
    const Sum* const state = sum_of(context);
    sqlite3_result_double(context, state != nullptr ? state->sum.value() : 0.0);
}

void on_average(sqlite3_context* context) {
    const Sum* const state = sum_of(context);
    if (state == nullptr) return;
    sqlite3_result_double(context, state->sum.value() / static_cast<double>(state->count));
}

// -- Quantiles --

struct Quantile {
    CountedArray<double> numbers;
    double quantile;
};

void on_quantile_step(sqlite3_context* context, int, sqlite3_value** values) {
    const double quantile = sqlite3_value_double(values[1]);
    if (!is_number(values[1]) || !(quantile >= 0 && quantile <= 1)) {
        return sqlite3_result_error(context, "quantile(x, q) needs a q from 0 to 1", -1);
    }
    if (!is_number(values[0])) return;
    auto* const state = state_of<Quantile>(context);
    if (state == nullptr) return;
    state->quantile = quantile;
    state->numbers.add(context, sqlite3_value_double(values[0]));
}

void on_quantile(sqlite3_context* context) {
    auto* const state = final_state_of<Quantile>(context);
    if (state == nullptr || state->numbers.count == 0) return;
    sqlite3_result_double(context, quantile_of(state->numbers.all(), state->quantile));
    state->numbers.free();
}

// -- The largest --

struct Entry {
    double number = 0;
    std::string text;

    [[nodiscard]] bool is_before(const Entry& other) const {
        return number != other.number ? number > other.number : text < other.text;
    }
};

struct Top {
    std::vector<Entry>* entries;  ///< In order; at most kSqlTopMax.
};

std::string in_quotes(std::string_view text) {
    std::string result = "\"";
    for (const char c : text) {
        if (c == '"' || c == '\\') {
            result += '\\';
            result += c;
        } else if (static_cast<unsigned char>(c) < 0x20) {
            result += fmt::format("\\u{:04x}", static_cast<unsigned>(c));
        } else {
            result += c;
        }
    }
    return result + "\"";
}

void on_top_step(sqlite3_context* context, int, sqlite3_value** values) {
    const std::int64_t count = sqlite3_value_int64(values[0]);
    if (!is_number(values[0]) || count < 1 || count > static_cast<std::int64_t>(kSqlTopMax)) {
        return sqlite3_result_error(
            context, fmt::format("top(n, x, text) needs an n from 1 to {}", kSqlTopMax).c_str(),
            -1);
    }
    if (!is_number(values[1])) return;
    auto* const state = state_of<Top>(context);
    if (state == nullptr) return;
    if (state->entries == nullptr) state->entries = new std::vector<Entry>();
    Entry entry{sqlite3_value_double(values[1]),
                std::string(text_of(values[2]).substr(0, kTopTextBytesMax))};
    auto& entries = *state->entries;
    const auto place = std::ranges::upper_bound(
        entries, entry, [](const Entry& a, const Entry& b) { return a.is_before(b); });
    entries.insert(place, std::move(entry));
    if (entries.size() > static_cast<std::size_t>(count)) entries.pop_back();
}

void on_top(sqlite3_context* context) {
    auto* const state = final_state_of<Top>(context);
    // SQLite asks for the result of every aggregate that it started, so this is always freed.
    const std::unique_ptr<std::vector<Entry>> entries(state != nullptr ? state->entries : nullptr);
    if (state != nullptr) state->entries = nullptr;
    std::string text;
    if (entries != nullptr) {
        for (const Entry& entry : *entries) {
            text += fmt::format("{}[{},{}]", text.empty() ? "" : ",", in_quotes(entry.text),
                                entry.number);
        }
    }
    text = "[" + text + "]";
    sqlite3_result_text64(context, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
}

constexpr std::array kOwnFunctions = {
    Function{"label", 2, on_label},
    Function{"record", 2, on_record},
    Function{"record_number", 2, on_record_number},
    Function{"sum", 1, nullptr, on_sum_step<true>, on_sum, on_sum_step<false>},
    Function{"total", 1, nullptr, on_sum_step<true>, on_total, on_sum_step<false>},
    Function{"avg", 1, nullptr, on_sum_step<true>, on_average, on_sum_step<false>},
    Function{"quantile", 2, nullptr, on_quantile_step, on_quantile},
    Function{"top", 3, nullptr, on_top_step, on_top},
};

}  // namespace

int register_functions(sqlite3* database, Evaluation& evaluation) {
    const int status = add_functions(database, kOwnFunctions, &evaluation);
    return status == SQLITE_OK ? register_sketches(database) : status;
}

}  // namespace grapevine::sql
