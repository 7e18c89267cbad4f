#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/error.hpp"
#include "base/time.hpp"
#include "service/publication.hpp"

namespace grapevine::service {

/// Makes the entries of this host in the shared map equal to what it should publish.
///
/// It does not follow changes. After each input it compares the two, and writes the difference. So
/// it does not matter why an entry is wrong: a wipe, an old disk, a lost write, or another member.
/// And a restart writes nothing that is there already.
///
/// One write is under way at a time. A machine (protocol/machine.hpp), without randomness.
class Publisher {
public:
    /// Between two repairs, so that a member that keeps changing our entries causes no storm.
    static constexpr Duration kRepairPause = std::chrono::milliseconds(200);
    /// After a write that the overlay refused.
    static constexpr Duration kRetryPause = std::chrono::seconds(1);

    /// Write these entries, and pass the result to `written` after the changes have been `see`n.
    struct Write {
        EntryWrites entries;
    };
    struct Counters {
        std::uint64_t publications = 0;
        std::uint64_t repairs = 0;  ///< Publications without a change on this host.
    };

    /// What should be there. `version` rises from call to call. Instances that are right may be
    /// left out both here and in `see`, so `instances` has the digest of all, if there are any.
    void want(Entries entries, const std::optional<crypto::Digest>& instances,
              std::uint64_t version);
    /// What is there; nothing while that is not known.
    void see(std::optional<Entries> entries);
    /// Writes the statuses once more, although they are there.
    void repeat();
    void written(Instant now, const Outcome<void>& outcome);

    /// Compares. Call it after the other inputs, and at the deadline.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return is_due_ && !writing_ ? not_before_ : kNever; }
    [[nodiscard]] std::optional<Write> poll() { return std::exchange(write_, std::nullopt); }

    /// The highest version of `want` that has reached the map.
    [[nodiscard]] std::uint64_t published_version() const { return published_version_; }
    [[nodiscard]] bool is_writing() const { return writing_.has_value(); }
    /// Why the last write failed, as long as entries are wrong.
    [[nodiscard]] const std::optional<Refusal>& failure() const { return failure_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    [[nodiscard]] EntryWrites difference(const Entries& seen) const;

    Entries wanted_;
    std::optional<crypto::Digest> wanted_instances_;
    std::optional<Entries> seen_;
    std::uint64_t wanted_version_ = 0;
    std::uint64_t published_version_ = 0;
    std::optional<std::uint64_t> writing_;  ///< The version that is being written.
    bool is_due_ = false;                   ///< An input has come since the last comparison.
    bool has_news_ = false;                 ///< The wish has changed since the last write.
    bool must_repeat_ = false;
    Instant not_before_{};
    std::optional<Refusal> failure_;
    std::optional<Write> write_;
    Counters counters_;
};

}  // namespace grapevine::service
