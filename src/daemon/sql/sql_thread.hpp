#pragma once

#include <functional>
#include <utility>

#include "daemon/workers.hpp"
#include "sql/engine.hpp"

namespace grapevine::daemon {

/// Runs statements on a thread of their own, with an engine that belongs to it.
class SqlThread {
public:
    using Job = std::move_only_function<void(sql::Engine&)>;

    explicit SqlThread(const runtime::SteadyClock& clock)
        : engine_([this] { return thread_.now(); }), thread_(clock) {}

    /// As that of SlowThread.
    Outcome<void> start() { return thread_.start(); }
    void post(Job job) {
        thread_.post([this, job = std::move(job)]() mutable { job(engine_); });
    }

private:
    sql::Engine engine_;  ///< Only touched by the thread, which ends first.
    SlowThread thread_;
};

}  // namespace grapevine::daemon
