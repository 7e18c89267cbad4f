#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/service_readers.hpp"
#include "service/notes.hpp"
#include "service/offer/slow_probes.hpp"
#include "service/overlay_time.hpp"
#include "service/selector.hpp"

namespace grapevine::service {

/// Notices when the callers on this host get no instance that this host reaches. Other hosts cannot
/// see such an outage if its cause is a firewall between two hosts, or a tag that has no instance.
///
/// A *question* is the name of a service with the tags that callers ask for. This host *testifies*
/// from the first lookup that gets a bad answer, until it would give a good one or nobody has asked
/// for kQuestionLife. The testimony is *insistent* from the third lookup, a minute or more after
/// the first. Only that pages, so one lookup by hand wakes nobody.
///
/// A question counts only if it has had an instance, which keeps typos out. A subscription to a tag
/// also must not have lost its last instance on purpose, because a proxy may wait for a canary for
/// ever. Optional and retired services do not count.
///
/// An answer is also bad if SlowProbes finds all its ports blocked, and one of them has accepted
/// before. A host that has never reached them may only pass the answers on.
///
/// It holds at most kQuestionsWatchedMax questions. A lookup costs a search among them, and each
/// change of a service one pass over its instances for each question.
class CallerWatch {
public:
    /// Longer than the caches of resolvers, and than the pauses of a job that runs every 5 minutes.
    static constexpr Duration kQuestionLife = std::chrono::minutes(6);
    static constexpr Duration kInsistenceTime = std::chrono::minutes(1);
    static constexpr std::uint32_t kInsistentLookups = 3;
    /// After good answers for a shorter time, a testimony goes on as insistent as it was. The pings
    /// of a daemon that has just started need a part of it to fail again.
    static constexpr Duration kRecoveryTime = std::chrono::seconds(10);

    /// All four outlive it.
    CallerWatch(const Catalogue& catalogue, Selector& selector, SlowProbes& ports,
                const OverlayTime& time)
        : catalogue_(catalogue), selector_(selector), ports_(ports), time_(time) {}

    /// What this host had published when the last daemon ended.
    void resume(Instant now, const Testimony& testimony);
    /// The services that have had an instance and have none that is available now; sorted.
    void set_absent(std::vector<std::string> names);
    /// See control::ServiceReaders::note_caller.
    void note(Instant now, const std::string& name, control::CallerWish wish,
              control::Asking asking, Duration waits);
    /// Once a second. `is_awaited`: a request still waits for a change of this service.
    void tick(Instant now, const std::function<bool(const std::string&)>& is_awaited);
    /// A person says that the instances which its callers lack are gone for good.
    void forget(const std::string& name);

    [[nodiscard]] std::vector<Testimony> testimonies() const;
    void check_invariants() const;

private:
    using Key = std::pair<std::string, control::CallerWish>;
    /// unknown: the probes that will decide it are under way.
    enum class Answer : std::uint8_t { good, unknown, no_instance, unreachable };
    struct Question {
        Instant asked_at{};
        Instant waits_until{};
        std::uint64_t index = 0;  ///< Of the list that `answer` and the next three are about.
        Answer answer = Answer::good;
        bool has_had_instance = false;
        bool has_ended_on_purpose = false;  ///< Its last instances were drained or stopped.
        Probes::Key last_instance{};
        /// The first lookup with a bad answer; kNever: there was none since the last recovery.
        Instant unserved_since = kNever;
        std::uint32_t lookups = 0;  ///< With a bad answer, counted up to kInsistentLookups.
        bool is_insistent = false;
        /// Its ports were blocked since the last recovery. Only a port that accepts is good then,
        /// so a deploy or a restart of this daemon does not end the testimony.
        bool was_blocked = false;
        Instant good_since = kNever;
        std::optional<Testimony::Cause> cause{};  ///< While this host testifies.
    };

    void judge(Instant now, const Key& key, Question& question);
    void find_answer(const control::Outlook& known, const control::Choice& choice,
                     Question& question) const;
    void follow_instances(const control::ServiceList& list,
                          const std::vector<const control::ServiceRow*>& rows,
                          Question& question) const;
    void count_lookup(Instant now, const Key& key, Question& question, control::Asking asking);

    const Catalogue& catalogue_;
    Selector& selector_;
    SlowProbes& ports_;
    const OverlayTime& time_;
    std::map<Key, Question> questions_;
    std::vector<std::string> absent_;
};

}  // namespace grapevine::service
