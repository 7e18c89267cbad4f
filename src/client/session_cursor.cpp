#include "client/session_cursor.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <optional>
#include <utility>
#include <vector>

#include "base/text.hpp"
#include "base/text/buffer.hpp"
#include "client/limits.hpp"

namespace grapevine::client {
namespace {

std::optional<control::EventId> parse_stream_entry(std::string_view entry) {
    const std::size_t colon = entry.find(':');
    const std::size_t dash = entry.rfind('-');
    if (colon == entry.npos || dash > colon) return std::nullopt;
    const std::string_view channel = entry.substr(dash + 1, colon - dash - 1);
    std::string text = fmt::format("{}-{}", entry.substr(0, dash), entry.substr(colon + 1));
    if (channel != "0") text += fmt::format("-{}", channel);
    const auto id = control::parse_event_id(text, "cursor");
    return id ? std::optional(*id) : std::nullopt;
}

/// Finds a stream without a copy of its name.
auto name_of_stream(const control::EventId& id) {
    return std::tie(id.epoch, id.publisher, id.channel);
}

void append_stream(std::string& text, const auto& name, std::uint64_t sequence) {
    const auto& [epoch, publisher, channel] = name;
    text.append(",").append(publisher).append("-").append(fmt::format_int(epoch).c_str());
    text.append("-").append(fmt::format_int(channel).c_str());
    text.append(":").append(fmt::format_int(sequence).c_str());
}

}  // namespace

Outcome<SessionCursor> SessionCursor::parse(std::string_view text) {
    const auto refusal = refuse(Refusal::Code::invalid, "not the cursor of a subscription",
                                "give back a cursor as you got it, or leave it out", "cursor");
    SessionCursor cursor;
    if (!text.contains(':')) {
        cursor.at = GV_TRY(parse_cursor(text, "cursor"));
        return cursor;
    }
    std::optional<Cursor> position;
    while (!text.empty()) {
        const std::size_t size = std::min(text.find(','), text.size());
        const std::string_view entry = trim(text.substr(0, size));
        text.remove_prefix(std::min(text.size(), size + 1));
        if (entry.empty()) continue;
        if (entry.starts_with("at:")) {
            position = GV_TRY(parse_cursor(entry.substr(3), "cursor"));
        } else if (const auto id = parse_stream_entry(entry)) {
            cursor.pass(*id);
        } else {
            return refusal;
        }
    }
    if (!position) return refusal;
    cursor.at = *position;
    return cursor;
}

std::uint64_t SessionCursor::pass(const control::EventId& id) {
    // In a gossiperl overlay sequences count what one daemon has seen, and name no event.
    if (id.epoch == 0) return 0;
    const auto known = streams_.find(name_of_stream(id));
    Passed& entry = known != streams_.end() ? known->second : streams_[name_of_stream(id)];
    const std::uint64_t before = entry.sequence;
    entry = {std::max(before, id.sequence), at.offset};
    if (streams_.size() > kCursorStreamsMax) forget_idle_streams();
    return before;
}

std::uint64_t SessionCursor::passed(const control::EventId& id) const {
    const auto known = streams_.find(name_of_stream(id));
    return known == streams_.end() ? 0 : known->second.sequence;
}

/// A quarter at once, so that the cost of sorting is shared by many new streams.
void SessionCursor::forget_idle_streams() {
    std::vector<std::pair<std::uint64_t, StreamName>> by_age;
    for (const auto& [name, passed] : streams_) by_age.emplace_back(passed.offset, name);
    std::ranges::sort(by_age);
    by_age.resize(kCursorStreamsMax / 4);
    for (const auto& [offset, name] : by_age) {
        streams_.erase(name);
        held_back_.erase(name);
    }
}

void SessionCursor::hold_back(const control::EventId& id) {
    StreamName name{id.epoch, id.publisher, id.channel};
    if (streams_.contains(name)) held_back_.insert(std::move(name));
}

std::string SessionCursor::text() const {
    std::string all = "at:" + to_string(at);
    for (const auto& [name, passed] : streams_) append_stream(all, name, passed.sequence);
    return all;
}

const std::string& SessionCursor::change() {
    release_if_large(change_);
    append_cursor(change_ += "at:", at.life, at.offset);
    for (const StreamName& name : held_back_)
        append_stream(change_, name, streams_.at(name).sequence);
    held_back_.clear();
    return change_;
}

const std::string& SessionCursor::change(const control::EventId& id) {
    if (const auto held = held_back_.find(name_of_stream(id)); held != held_back_.end())
        held_back_.erase(held);
    (void)change();
    append_stream(change_, name_of_stream(id), id.sequence);
    return change_;
}

}  // namespace grapevine::client
