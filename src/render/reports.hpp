#pragma once

#include <list>
#include <map>
#include <string>

#include "control/conditions.hpp"
#include "render/pace.hpp"
#include "render/system.hpp"

namespace grapevine::render {

/// What the renderer sends to its daemon: its conditions, announcements, and keys of the shared map
/// for the renderers of other hosts. A request is repeated until it succeeds or a later one for the
/// same key replaces it, so at most one for each key or topic waits.
class Reports {
public:
    /// Without a `reporter`, conditions are only logged. Each of `bad_files` is a condition.
    Reports(System& system, std::string reporter, const std::map<std::string, Refusal>& bad_files);

    /// With a `lifetime`, the key ends by itself if this renderer does.
    void put(const std::string& key, const std::string& value, Duration lifetime = {});
    void erase(const std::string& key);

    /// Answers the event `confirm` that had this data.
    void confirm(const json::value& demand, std::string_view refusal);

    /// Publishes what the member `self` has done. Not repeated, or it might be published twice.
    void announce(const std::string& topic, const json::value& self, std::string_view action,
                  std::string_view cause);

    /// `kind` has the scope `client`. Logs what is new.
    void raise(control::ConditionKind kind, const std::string& subject, const Refusal& why);
    void clear(control::ConditionKind kind, const std::string& subject);
    void watch_for_loop(Moment& moment, const Pace& pace, const std::string& subject);

    void advance(Moment& moment);
    [[nodiscard]] bool is_idle() const { return waiting_.empty() && !job_; }
    [[nodiscard]] bool is_failing() const { return is_failing_; }

private:
    void send(Request request);
    void send_conditions();
    void finish(Moment& moment, const Outcome<std::string>& result);

    System& system_;
    std::string reporter_;
    std::map<std::pair<control::ConditionKind, std::string>, Refusal> conditions_;
    Instant report_at_{};  ///< The first report ends those of an earlier run.
    std::list<Request> waiting_;
    Request sent_;
    std::unique_ptr<Job> job_;
    Instant retry_at_{};
    bool is_failing_ = false;
};

}  // namespace grapevine::render
