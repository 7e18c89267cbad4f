#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/lifetime.hpp"
#include "daemon/pump/admin/zone_evaluator.hpp"
#include "daemon/workers.hpp"
#include "protocol/aggregate/astrolabe.hpp"

namespace grapevine::daemon {

/// Runs the statements that summarise the zones of one overlay on a thread of their own, which
/// starts with the first statement. One task per level waits; a newer one replaces it. Is called,
/// and calls back, on the thread of the overlay.
class ZoneThread {
public:
    using Task = protocol::Astrolabe::Evaluation;
    using Done = std::function<void(const Task&, Bytes attributes)>;
    using Checked = std::function<void(Outcome<void>)>;

    ZoneThread(runtime::Loop& loop, Done done);
    /// Refuses the checks that are left.
    ~ZoneThread();

    /// See overlay::Settings::summarise_later. False until there has been a statement.
    bool run(const std::vector<protocol::SummaryStatement>& statements, const Task& task);
    /// Whether `sql` can summarise a zone. Calls `checked` once. Each check belongs to a request,
    /// so the limit of connections bounds how many wait.
    void check(std::string sql, Checked checked);
    /// Why a statement failed last; empty if it did not.
    [[nodiscard]] std::string error(const std::string& statement) const;

private:
    using Errors = std::map<std::string, std::string>;

    void begin_next();
    void post(runtime::Loop::Task work);

    runtime::Loop& loop_;
    Done done_;
    std::vector<protocol::SummaryStatement> statements_;
    std::deque<Task> waiting_;
    std::deque<Checked> checks_;
    Errors errors_;
    bool is_busy_ = false;
    ZoneEvaluator evaluator_;  ///< Only touched by the running task.
    Lifetime lifetime_;        ///< Before the thread, which uses it until it ends.
    std::unique_ptr<SlowThread> thread_;
};

}  // namespace grapevine::daemon
