#include "render/turn.hpp"

#include <fmt/core.h>

#include "render/mutant.hpp"

namespace grapevine::render {
namespace {

constexpr Duration kTurnNotice = std::chrono::seconds(1);
/// A renderer that was killed blocks the others for so long.
constexpr Duration kTurnLifetime = std::chrono::seconds(30);
constexpr Duration kTurnPatience = std::chrono::minutes(1);

}  // namespace

std::string Turn::prefix() const {
    return fmt::format("render/turns/{}/", spec_.name);
}

bool Turn::is_healthy() const {
    const View& view = context_.view;
    const auto own = view.rows(Kind::service, fmt::format("{}/{}/", spec_.turns, view.self_id()));
    for (const json::value* instance : own) {
        if (value_at(*instance, "is_available") != true) return false;
    }
    return !own.empty();
}

bool Turn::is_first() const {
    const View& view = context_.view;
    const auto place = [&](const std::string& id) {
        return std::pair(string_at(view.find(Kind::members, id), "name"), id);
    };
    for (const json::value* row : view.rows(Kind::keys, prefix())) {
        const std::string id = string_at(*row, "key").substr(prefix().size());
        if (id == view.self_id() || !view.is_alive(id)) continue;
        if (value_at(*row, "value") == "acting" || place(id) < place(view.self_id())) return false;
    }
    return true;
}

void Turn::enter(Stage stage) {
    stage_ = stage;
    since_ = renew_at_ = context_.moment.now;
    seen_at_ = kNever;
    context_.moment.wake_at(renew_at_);
    if (stage != Stage::none) return;
    context_.reports.erase(key_);
    context_.reports.clear(control::ConditionKind::turn_blocked, spec_.name);
}

void Turn::resume() {
    key_ = prefix() + context_.view.self_id();
    const json::value& row = context_.view.find(Kind::keys, key_);
    if (stage_ != Stage::none || row.is_null()) return;
    enter(value_at(row, "value") == "acting" ? Stage::recovering : Stage::none);
}

bool Turn::take() {
    if (stage_ <= Stage::waiting && is_healthy() && !GV_NAIVE(skip_turns)) {
        if (stage_ == Stage::none) {
            context_.system.inform(
                fmt::format("{}: waiting for the turn of this host", spec_.name));
            enter(Stage::waiting);
        }
        if (value_at(context_.view.find(Kind::keys, key_), "value") != "waiting") {
            seen_at_ = kNever;
            return false;
        }
        seen_at_ = std::min(seen_at_, context_.moment.now);
        if (!context_.moment.has_come(seen_at_ + kTurnNotice) || !is_first()) return false;
    }
    enter(Stage::acting);
    return true;
}

void Turn::give_back() {
    if (stage_ == Stage::waiting) enter(Stage::none);
    if (stage_ == Stage::acting) enter(Stage::recovering);
}

void Turn::advance() {
    if (stage_ == Stage::none) return;
    Moment& moment = context_.moment;
    const Instant paused = since_ + spec_.turn_pause;
    if (stage_ == Stage::recovering && context_.may_begin && moment.has_come(paused)) {
        if (is_healthy() || GV_NAIVE(skip_health)) return enter(Stage::none);
        if (moment.has_come(paused + kTurnPatience)) {
            context_.reports.raise(
                control::ConditionKind::turn_blocked, spec_.name,
                {.message = fmt::format("'{}' is not available here, so other hosts keep their "
                                        "old files",
                                        spec_.turns),
                 .cure = "repair the service, or stop the renderer of this host"});
        }
    }
    if (!moment.has_come(renew_at_)) return;
    context_.reports.put(key_, is_waiting() ? "waiting" : "acting", kTurnLifetime);
    renew_at_ = moment.now + kTurnLifetime / 3;
    moment.wake_at(renew_at_);
}

}  // namespace grapevine::render
