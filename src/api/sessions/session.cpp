#include "api/sessions/session.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/text.hpp"

namespace grapevine::api {

std::string session_item(std::string_view json) {
    return fmt::format("data: {}\n\n", json);
}

Session::Session(control::Control& control, std::shared_ptr<control::Log> log, std::string overlay,
                 std::string token_id, std::shared_ptr<StreamSink> sink)
    : HttpStream(std::move(overlay), std::move(token_id), std::move(sink)),
      control_(control),
      log_(std::move(log)) {}

std::function<void()> Session::log_waker() {
    return [weak = weak_from_this(), this] {
        const auto self = weak.lock();
        if (!self) return;
        const bool before = std::exchange(is_woken_by_log_, true);
        pump();
        is_woken_by_log_ = before;
    };
}

void Session::start() {
    // Parts that wait for a complete view wait for changes of members and services. The log wakes
    // all sessions in one turn, so the other lookups leave such a change to the lists, which wake
    // their readers a few at a time.
    follower_ = log_->follow(
        {.filter = {.topics = {}, .with_members = true, .services = {"*"}}, .wake = log_waker()});
    connect();
    sink().excuse_reader_while([weak = weak_from_this(), this] {
        return !weak.expired() && std::ranges::any_of(parts_, [](const auto& each) {
            return each.second->excuses_reader();
        });
    });
    // Not in `on_closed`: a failed write calls that too, and the part that writes must outlive it.
    sink().on_closed([weak = weak_from_this(), this] {
        const auto self = weak.lock();
        if (!self) return;
        is_closed_ = true;
        if (sink().has_timed_out()) give_up_client();
        const auto ended = std::exchange(parts_, {});
        for (const auto& [name, part] : ended) part->on_disconnected();
    });
}

std::vector<std::shared_ptr<const control::Backlog>> Session::backlogs() const {
    std::vector<std::shared_ptr<const control::Backlog>> all;
    for (const auto& [name, part] : parts_) {
        if (auto backlog = part->backlog()) all.push_back(std::move(backlog));
    }
    return all;
}

void Session::give_up_client() {
    note_not_reading();
    for (const auto& [name, part] : parts_) part->on_not_reading();
}

void Session::read_to(const std::string& name, const client::Cursor& position) {
    if (const auto found = parts_.find(name); found != parts_.end())
        found->second->read_to(position);
}

bool Session::holds(std::string_view instance) const {
    return std::ranges::any_of(
        parts_, [&](const auto& entry) { return entry.second->held_instance() == instance; });
}

const control::Backlog* Session::backlog_of(const std::string& name) const {
    const auto found = parts_.find(name);
    return found == parts_.end() ? nullptr : found->second->backlog().get();
}

std::optional<control::ClientView> Session::client() const {
    control::ClientView view{control::ClientView::Kind::session, program};
    for (const auto& [name, part] : parts_) {
        if (const auto backlog = part->backlog()) view.add(*backlog);
        if (auto prefix = part->followed_prefix()) view.prefixes.push_back(*std::move(prefix));
    }
    return view;
}

Outcome<void> Session::check_room(const std::string& name) const {
    GV_TRY_VOID(check_size("part", name.size(), kSocketIdBytesMax));
    if (parts_.size() < kSessionPartsMax || parts_.contains(name)) return {};
    return refuse(Refusal::Code::over_limit, fmt::format("the session has {} parts", parts_.size()),
                  "close subscriptions and lookups that are no longer needed", "part");
}

void Session::put(const std::string& name, std::shared_ptr<SessionPart> part) {
    parts_[name].swap(part);
    pump();
}

std::shared_ptr<SessionPart> Session::take_out(const std::string& name) {
    const auto entry = parts_.extract(name);
    return entry ? entry.mapped() : nullptr;
}

void Session::send(std::string_view json) {
    if (!is_open()) return;
    if (unsent_bytes() <= kSocketUnsentBytesMax) return write(session_item(json));
    give_up_client();
    end("not_reading");
}

void Session::advance() {
    if (!is_open()) return;
    if (control_.log(overlay()) != log_) return end("overlay_removed");
    if (++heartbeats_ % (kHeartbeatPeriod / kSessionHeartbeatPeriod) == 0) {
        // A copy, because a part may end the session.
        const auto parts = parts_;
        for (const auto& [name, part] : parts) part->advance();
    }
    if (is_open() && !is_backed_up()) write(": heartbeat\n\n");
    pump();
}

void Session::end(std::string_view reason) {
    if (!is_open()) return;
    std::string items;
    for (const auto& [name, part] : parts_) items += part->last_items();
    write(items + session_item(encode_ended(reason)));
    const auto ended = std::exchange(parts_, {});
    close_when_sent();
}

bool Session::read_next_source(std::size_t room_bytes) {
    auto next = parts_.upper_bound(last_read_);
    if (next == parts_.end()) next = parts_.begin();
    last_read_ = next->first;
    if (is_woken_by_log_ && !next->second->awaits_log()) return false;
    next->second->read(items_, room_bytes);
    if (items_.empty()) return false;
    write(items_);
    release_if_large(items_);
    return true;
}

}  // namespace grapevine::api
