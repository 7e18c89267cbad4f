#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "service/catalogue.hpp"
#include "service/inquiry.hpp"

namespace grapevine::service {

/// Asks the hosts that are up and have readers of a service, until those have our list.
/// It begins again when that list changes, because no reader would get the old one any more.
///
/// A machine (protocol/machine.hpp), without randomness.
class Survey {
public:
    /// After the last confirmation: a request that a reader has just sent must still arrive.
    static constexpr Duration kUnderWay = std::chrono::milliseconds(500);
    /// Before hosts are asked again whose query has ended without their answer.
    static constexpr Duration kRetryPause = std::chrono::milliseconds(200);

    /// Send this query, in the place of the last one.
    struct Ask {
        std::vector<MemberId> hosts;
        Inquiry inquiry;
        Duration patience{};
    };

    /// `catalogue` outlives it. `delay`: the time that the readers of older daemons get.
    Survey(Instant now, const Catalogue& catalogue, MemberId self, control::ReaderQuestion question,
           Duration delay);

    // -- About the last `Ask` --
    void answered(Instant now, MemberId host, std::vector<control::ReaderView> readers);
    /// The host does not know this query.
    void not_served(MemberId host);
    void ended(Instant now);

    /// Call it after the other inputs and changes of the catalogue, and at the deadline.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return deadline_; }
    [[nodiscard]] std::optional<Ask> poll() { return std::exchange(ask_, std::nullopt); }
    /// Nothing while it is not over.
    [[nodiscard]] const std::optional<control::ReadersView>& result() const { return result_; }

private:
    struct Host {
        std::string name;
        bool is_older = false;
        std::optional<std::vector<control::ReaderView>> readers{};
    };

    void begin(Instant now);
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
    std::map<MemberId, Host> hosts_;
    Instant ask_at_ = kNever;
    Instant assumed_at_{};
    Instant arrived_at_{};  ///< When the requests under way have arrived.
    Instant deadline_{};
    std::optional<Ask> ask_;
    std::optional<control::ReadersView> result_;
};

}  // namespace grapevine::service
