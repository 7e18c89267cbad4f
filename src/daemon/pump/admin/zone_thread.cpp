#include "daemon/pump/admin/zone_thread.hpp"

#include <algorithm>
#include <utility>

#include "control/long_tasks.hpp"

namespace grapevine::daemon {

ZoneThread::ZoneThread(runtime::Loop& loop, Done done)
    : loop_(loop), done_(std::move(done)), evaluator_([&loop] { return loop.now(); }) {}

ZoneThread::~ZoneThread() {
    lifetime_.end();
    for (const Checked& checked : checks_) checked(std::unexpected(control::overlay_ended()));
}

bool ZoneThread::run(const std::vector<protocol::SummaryStatement>& statements, const Task& task) {
    if (!thread_ && statements.empty()) return false;
    statements_ = statements;
    const auto older = std::ranges::find(waiting_, task.level, &Task::level);
    if (older == waiting_.end()) {
        waiting_.push_back(task);
    } else {
        const bool had_lost_rows = older->has_lost_rows;
        *older = task;
        older->has_lost_rows |= had_lost_rows;
    }
    begin_next();
    return true;
}

void ZoneThread::begin_next() {
    if (waiting_.empty() || std::exchange(is_busy_, true)) return;
    auto work = [this, statements = statements_, task = std::move(waiting_.front())] {
        auto attributes = evaluator_.run(task.level, statements, task.rows);
        Errors errors;
        for (const auto& each : statements) errors[each.name] = evaluator_.error(each.name);
        loop_.post(lifetime_.guard([this, task, errors, attributes] {
            is_busy_ = false;
            errors_ = errors;
            if (attributes) done_(task, *attributes);
            begin_next();
        }));
    };
    waiting_.pop_front();
    post(std::move(work));
}

void ZoneThread::check(std::string sql, Checked checked) {
    checks_.push_back(std::move(checked));
    post([this, sql = std::move(sql)] {
        loop_.post(lifetime_.guard([this, outcome = evaluator_.check(sql)] {
            const Checked first = std::move(checks_.front());
            checks_.pop_front();
            first(outcome);
        }));
    });
}

void ZoneThread::post(runtime::Loop::Task work) {
    if (!thread_) thread_ = std::make_unique<SlowThread>(loop_.clock());
    // If this host has no room for a thread, a long turn is better than a zone that disappears.
    if (!thread_->start()) return work();
    thread_->post(std::move(work));
}

std::string ZoneThread::error(const std::string& statement) const {
    const auto found = errors_.find(statement);
    return found == errors_.end() ? std::string() : found->second;
}

}  // namespace grapevine::daemon
