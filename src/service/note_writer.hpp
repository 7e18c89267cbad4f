#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "service/local_services.hpp"
#include "service/notes.hpp"
#include "service/overlay_time.hpp"

namespace grapevine::service {

/// Decides what this host publishes about its troubles, and when. Every entry goes to every member,
/// and one cause can give all hosts a condition at once. So:
///
/// - A note is published together with the status that it explains.
/// - A condition that begins or ends waits for a random time of up to kSpreadPerHost for each
///   member. After kBurst such changes, there is one in each *pause*: kPausePerHost for each
///   member, and at least kPauseMin.
/// - One that few hosts have waits for kRareWait at most. Some hosts wait less, the fewer the
///   shorter (Nonnenmacher and Biersack 1999, Scalable feedback for large groups). So if all hosts
///   get it together, most of them see that it is common before they would publish it.
/// - Testimony waits likewise, for at most kTestimonySpreadMax. Meanwhile most hosts see that of
///   another one, and withdraw theirs.
/// - A text that changes is published again when the trouble has become twice as old, but after a
///   pause at the earliest and after kRefreshMax at the latest.
///
/// What was published before a restart of the daemon keeps its time if it still holds. A machine
/// (protocol/machine.hpp).
class NoteWriter {
public:
    static constexpr Duration kSpreadPerHost = std::chrono::milliseconds(20);
    static constexpr Duration kPausePerHost = std::chrono::milliseconds(100);
    static constexpr Duration kPauseMin = std::chrono::seconds(10);
    /// Less than the calm that ends an alert, so that a witness can take the place of another.
    static constexpr Duration kTestimonySpreadMax = std::chrono::seconds(6);
    static constexpr int kBurst = 10;
    static constexpr std::chrono::seconds kRareWait{5};
    static constexpr std::size_t kCommonHosts = 10;
    static constexpr Duration kRefreshMax = std::chrono::hours(1);
    /// After a start, the daemon and its renderers find their conditions again within this time.
    static constexpr Duration kRediscovery = std::chrono::seconds(15);

    /// `local` and `time` outlive it.
    NoteWriter(const LocalServices& local, const OverlayTime& time, std::uint64_t seed)
        : local_(local), time_(time), random_(seed) {}

    /// What the map had of this host when the overlay was first read. Later calls do nothing.
    void adopt(Instant now, const Entries& published);
    /// All that hold now, the most important first. `hosts`: the size of the overlay. `common`:
    /// the names of the conditions that kCommonHosts hosts have published.
    void set_conditions(Instant now, const std::vector<control::Condition>& present,
                        std::size_t hosts, const std::set<std::string>& common = {});
    /// At most kDismissalsMax are kept: the first ones make room.
    void set_dismissals(std::vector<Dismissal> dismissals);
    /// The first kTestimoniesMax are published.
    void set_testimonies(Instant now, std::vector<Testimony> testimonies);

    void advance(Instant now);
    [[nodiscard]] Instant deadline() const {
        return std::min({look_at_, conditions_due_, testimonies_due_});
    }

    /// Rises whenever `add_entries` may add something else.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    void add_entries(MemberId self, EncodedEntries& entries) const;
    /// As they are now, also if they are not published yet.
    [[nodiscard]] std::vector<control::Condition> conditions() const;
    [[nodiscard]] const std::vector<Dismissal>& dismissals() const { return bulletin_.dismissals; }
    /// As they are published.
    [[nodiscard]] const std::vector<Testimony>& testimonies() const {
        return bulletin_.testimonies;
    }

private:
    /// When a trouble began, and when its text may be published again.
    struct Age {
        Instant began{};
        std::optional<std::int64_t> adopted_ms{};  ///< It began before this daemon did.
        Instant refresh_at{};
    };
    struct Note {
        InstanceNote note;
        Age age;
    };
    using ConditionKey = std::pair<std::string, std::string>;  ///< Name and subject.

    [[nodiscard]] std::int64_t since_ms(const Age& age) const {
        return age.adopted_ms.value_or(time_.ms_of(age.began));
    }
    void postpone_refresh(Instant now, Age& age) const;
    [[nodiscard]] Duration random_wait(Duration max);
    [[nodiscard]] Duration rare_wait();
    void look_at_instances(Instant now);
    [[nodiscard]] std::vector<control::Condition> publishable() const;
    void publish_conditions(Instant now);

    const LocalServices& local_;
    const OverlayTime& time_;
    Random random_;
    std::optional<Instant> adopted_at_;
    std::uint64_t version_ = 0;
    Duration pause_ = kPauseMin;
    Duration spread_ = kSpreadPerHost;

    std::uint64_t local_version_ = 0;
    Instant look_at_ = kNever;
    std::map<std::string, Note> notes_;  ///< By the id of the instance.

    std::vector<control::Condition> present_;
    std::map<ConditionKey, Age> ages_;
    Instant conditions_due_ = kNever;
    Instant rare_due_ = kNever;  ///< In its place, if a condition changes that is not common.
    /// Each publication of conditions moves it by a pause, and none may come before it.
    Instant paid_until_ = Instant::min();
    std::vector<Testimony> testimonies_;
    Instant testimonies_due_ = kNever;
    std::int64_t correction_ms_ = 0;  ///< Of the clock, when the windows were made.
    Bulletin bulletin_;
};

}  // namespace grapevine::service
