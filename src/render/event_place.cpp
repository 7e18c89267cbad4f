#include "render/event_place.hpp"

namespace grapevine::render {

EventPlace::EventPlace(const json::value& saved)
    : first_start_ms_(number_at(saved, "first_start_ms")),
      names_all_streams_(truth_at(saved, "names_all_streams")) {
    // The oldest files have only `cursor`.
    const std::string whole = string_at(saved, "session_cursor");
    cursor_.replace(whole.empty() ? string_at(saved, "cursor") : whole);
    if (const bool* const had_all = value_at(saved, "resumed_with_all_streams").if_bool())
        resumed_ = *had_all ? Resumed::with_all_streams : Resumed::with_some_streams;
}

json::object EventPlace::save() const {
    json::object saved{{"session_cursor", cursor_.text()},
                       {"first_start_ms", first_start_ms_},
                       {"names_all_streams", names_all_streams_}};
    if (resumed_ != Resumed::never)
        saved["resumed_with_all_streams"] = resumed_ == Resumed::with_all_streams;
    return saved;
}

Loss EventPlace::pass(const Item& item, WallTime wall) {
    if (cursor_.is_empty()) {
        first_start_ms_ = wall.unix_ms;
        names_all_streams_ = truth_at(item.data, "names_all_streams");
    }
    if (item.kind.empty() || item.kind == "position" || item.kind == "paused") {
        cursor_.replace(item.cursor);
        const bool is_lost =
            truth_at(item.data, "is_doubtful") && resumed_ == Resumed::with_all_streams;
        return is_lost ? Loss::likely : Loss::none;
    }
    cursor_.merge(item.cursor);
    if (item.kind == "gap")
        return truth_at(item.data, "is_by_restart") ? Loss::doubt : Loss::likely;
    if (item.kind != "missed") return Loss::none;
    const json::value& cause = value_at(item.data, "cause");
    if (cause == "daemon_restart") {
        resumed_ = names_all_streams_ ? Resumed::with_all_streams : Resumed::with_some_streams;
        names_all_streams_ = true;
    }
    return cause == "publisher_restart" || truth_at(item.data, "is_covered") ? Loss::doubt
                                                                             : Loss::likely;
}

bool EventPlace::is_before_start(const Item& event) const {
    return resumed_ == Resumed::with_some_streams &&
           number_at(event.data, "published_at_ms") < first_start_ms_;
}

}  // namespace grapevine::render
