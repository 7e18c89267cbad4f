#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "sim/year/callers.hpp"

namespace grapevine::sim::year {

/// Whether a fault ends by itself, or is no fault at all.
enum class Need : std::uint8_t { nobody, person };

/// Reads the status of all daemons, and pages by the rules that we ship for Prometheus. It keeps
/// the scores `missed` and `needless`.
class Pager {
public:
    /// An outage may last this long without a page.
    static constexpr Duration kQuietAllowance = std::chrono::minutes(3);
    static constexpr Duration kScrapePause = std::chrono::seconds(5);

    Pager(Fleet& fleet, const Callers& callers, Scorecard& card)
        : fleet_(fleet), callers_(callers), card_(card) {}

    /// The next fault begins. One that needs a person may page once.
    void begin(Need need) {
        need_ = need;
        has_paged_ = false;
    }
    void step();
    /// No alert fires or waits.
    [[nodiscard]] bool is_calm() const { return alerts_.empty() && !has_problems_; }
    /// A person dismisses the problems that are left after a repair.
    void clean_up();

private:
    struct Alert {
        Moment due{};
        bool is_firing = false;
    };

    /// The alerts that apply now, each with the time for which it must apply before it pages.
    [[nodiscard]] std::map<std::string, Duration> scrape();

    Fleet& fleet_;
    const Callers& callers_;
    Scorecard& card_;
    std::map<std::string, Alert> alerts_;
    Moment scrape_at_{};
    Need need_ = Need::nobody;
    bool has_problems_ = false;
    bool has_paged_ = false;
};

}  // namespace grapevine::sim::year
