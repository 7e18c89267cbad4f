#include "render/stopped_members.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace grapevine::render {

void StoppedMembers::want(Duration grace) {
    if (grace > Duration::zero()) graces_.insert(grace);
}

void StoppedMembers::note_reading(const View& view, Instant now) {
    if (graces_.empty()) return;
    for (const json::value* row : view.rows(Kind::members)) {
        const std::string id = id_of(Kind::members, *row);
        if (view.is_alive(id)) stopped_.try_emplace(id, *row, now);
    }
}

void StoppedMembers::advance(const View& view, Moment& moment, std::vector<Change>& changes) {
    if (graces_.empty()) return;
    std::vector<Change> ended;
    const auto report_end = [&](const std::string& id, const Stopped& stopped) {
        const json::value& present = view.find(Kind::members, id);
        if (present != stopped.row) ended.push_back({Kind::members, stopped.row, present, {}});
    };
    for (const Change& change : changes) {
        if (change.kind != Kind::members || !change.record_key.empty()) continue;
        const std::string id =
            id_of(Kind::members, change.after.is_null() ? change.before : change.after);
        if (!view.may_be_restarting(id)) {
            if (const auto known = stopped_.extract(id)) report_end(id, known.mapped());
        } else if (value_at(change.before, "is_alive") == true) {
            stopped_.insert_or_assign(id, Stopped{change.before, moment.now});
        }
    }
    for (const auto& [id, stopped] : stopped_) {
        for (const Duration grace : graces_) {
            const Instant end = stopped.since + grace;
            if (end > advanced_at_ && moment.has_come(end)) report_end(id, stopped);
        }
    }
    advanced_at_ = moment.now;
    std::erase_if(stopped_, [&](const auto& each) {
        return moment.now >= each.second.since + *graces_.rbegin();
    });
    std::ranges::move(ended, std::back_inserter(changes));
}

View::Rows StoppedMembers::rows(const View& view, Duration grace, Instant now) const {
    View::Rows all = view.rows(Kind::members);
    for (const auto& [id, stopped] : stopped_) {
        if (now >= stopped.since + grace) continue;
        std::erase(all, &view.find(Kind::members, id));
        all.push_back(&stopped.row);
    }
    return all;
}

}  // namespace grapevine::render
