#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "api/json/long_list.hpp"
#include "control/service_list.hpp"

namespace grapevine::api {

/// Whether many rows of the list lack their text of this form. It looks at a sample, because each
/// of thousands of readers asks.
[[nodiscard]] inline bool lacks_many_texts(const control::ServiceList& list,
                                           control::ServiceRow::Form form) {
    const control::ServiceRows& rows = list.rows();
    for (std::size_t at = kStepEntries; at < rows.size(); at += kStepEntries) {
        if (rows[at]->texts.at(static_cast<std::size_t>(form)).empty()) return true;
    }
    return false;
}

/// Gives each of these rows its text of this form, in steps, and then calls `done`. Only the first
/// reader of a large service waits for that. `done` must keep the rows alive.
inline void make_row_texts(control::LongTasks& tasks, std::vector<const control::ServiceRow*> rows,
                           control::ServiceRow::Form form,
                           std::function<std::string(const control::ServiceRow&)> make,
                           control::LongTasks::Done done) {
    using Progress = control::LongTasks::Progress;
    auto step = [rows = std::move(rows), form, make = std::move(make)]() mutable {
        for (std::size_t made = 0; !rows.empty() && made < kStepEntries; rows.pop_back()) {
            const control::ServiceRow& row = *rows.back();
            (void)row.text(form, [&] {
                ++made;
                return make(row);
            });
        }
        return rows.empty() ? Progress::done : Progress::more;
    };
    tasks.queue(std::move(step), std::move(done));
}

}  // namespace grapevine::api
