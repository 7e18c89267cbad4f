#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "service/catalogue.hpp"
#include "service/inquiry.hpp"

namespace grapevine::service {

/// Asks the hosts that have readers of a service, until those have our list.
/// It begins again when that list changes, because no reader would get the old one any more.
///
/// The readers of a silent daemon keep what they had. So a drain waits for that daemon, unless it
/// has been silent for Catalogue::kReaderLife or since before the instances were registered. A
/// living host that does not answer is also asked through others.
///
/// A daemon that has never joined knows no reader, but it may have lost its state, and other hosts
/// may still list its address. For a drain, they count as one host that is silent since its start.
///
/// A machine (protocol/machine.hpp), without randomness.
class Survey {
public:
    /// After the last confirmation: a request that a reader has just sent must still arrive.
    static constexpr Duration kUnderWay = std::chrono::milliseconds(500);
    /// Before hosts are asked again whose query has ended without their answer.
    static constexpr Duration kRetryPause = std::chrono::milliseconds(200);
    /// A direct answer may take this much longer than the delay of readers.
    static constexpr Duration kRelayAfter = std::chrono::seconds(1);
    static constexpr std::size_t kRelaysPerRound = 4;

    /// Send this query, in the place of the last one.
    struct Ask {
        std::vector<MemberId> hosts;
        Inquiry inquiry;
        Duration patience{};
    };

    /// Whether hosts exist that the catalogue lacks. A drain only warns of `possible` ones, because
    /// this host may be the first.
    enum class UnmetHosts : std::uint8_t { none, possible, certain };

    /// `catalogue` outlives it. `delay`: the time that readers get which cannot confirm.
    Survey(Instant now, const Catalogue& catalogue, MemberId self,
           const control::ReaderQuestion& question, Duration delay);

    /// A drain begins again when this changes.
    void set_unmet_hosts(UnmetHosts unmet);

    // -- About the last `Ask` --
    void answered(Instant now, MemberId host, std::vector<control::ReaderView> readers);
    void ended(Instant now);
    /// The answer of `host` through another one.
    void relayed(Instant now, MemberId host, std::vector<control::ReaderView> readers);

    /// Call it after the other inputs and changes of the catalogue, and at the deadline.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return deadline_; }
    [[nodiscard]] std::optional<Ask> poll() { return std::exchange(ask_, std::nullopt); }
    /// A second query, beside that one. Its answers are RelayedAnswers.
    [[nodiscard]] std::optional<Ask> poll_relay() { return std::exchange(relay_, std::nullopt); }
    /// Nothing while it is not over.
    [[nodiscard]] const std::optional<control::ReadersView>& result() const { return result_; }

private:
    struct Host {
        std::string name;
        std::optional<std::vector<control::ReaderView>> readers{};
        bool is_asked = false;  ///< Since it was last present.
    };

    void begin(Instant now);
    [[nodiscard]] bool may_use_old_list(const HostRecord& silent) const;
    void give_up_on(MemberId id, const std::string& name);
    /// Until when the readers of this host count.
    [[nodiscard]] Instant counts_until(MemberId id) const;
    [[nodiscard]] bool is_present(MemberId id) const;
    /// Until when a drain waits for the unmet hosts.
    [[nodiscard]] Instant unmet_until() const;
    void ask(Instant now, const std::vector<MemberId>& awaited);
    void ask_through_others(Instant now, std::vector<MemberId> awaited);
    void finish(Instant now);
    [[nodiscard]] bool is_listing() const {
        return inquiry_.purpose == control::ReaderQuestion::Purpose::list;
    }

    const Catalogue& catalogue_;
    MemberId self_;
    Inquiry inquiry_;
    Instant until_;
    Duration delay_;
    std::uint64_t index_ = 0;  ///< Of the list that has the fingerprint; 0: it has not begun.
    UnmetHosts unmet_ = UnmetHosts::none;
    std::map<MemberId, Host> hosts_;
    std::set<std::string> unreached_;  ///< The silent hosts for which it waits no longer.
    Instant ask_at_ = kNever;
    Instant arrived_at_{};  ///< When the requests under way have arrived.
    Instant deadline_{};
    std::optional<Ask> ask_;
    std::optional<Ask> relay_;
    Instant relay_at_ = kNever;
    std::size_t relay_rounds_ = 0;
    std::optional<control::ReadersView> result_;
};

}  // namespace grapevine::service
