#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/choice/choice.hpp"

namespace grapevine::service {

enum class PortAnswer : std::uint8_t { accepts, refuses, silent };

/// When this host connects to which instances of silent daemons, and what they have answered.
///
/// The pause between two probes grows with the length of the silence. A port that has not accepted
/// for kGiveUp is not asked any more, because its address may be given to another machine. At most
/// kPortProbesPerSecondMax begin in any second.
class PortProbes {
public:
    using Key = control::Outlook::Key;
    static constexpr Duration kTimeout = std::chrono::seconds(1);
    static constexpr Duration kPauseMin = std::chrono::milliseconds(500);
    static constexpr Duration kUrgentPauseMax = std::chrono::seconds(1);
    static constexpr Duration kPauseMax = std::chrono::seconds(10);
    static constexpr Duration kGiveUp = std::chrono::minutes(5);

    struct Target {
        std::string address;
        std::uint64_t port = 0;
        bool is_tcp = false;      ///< Its host has said so.
        bool is_urgent = false;   ///< Its next answer can change where requests go.
        bool is_endless = false;  ///< kGiveUp does not apply.
    };
    struct Findings {
        std::optional<PortAnswer> last{};
        bool is_repeated = false;  ///< The answer before it was the same.
        bool is_tcp = false;       ///< It has accepted, or its host has said so.
        bool is_asked = false;
    };
    /// Open a TCP connection within kTimeout, close it, and pass the result to `answered`.
    struct Connect {
        std::string service;
        Key key;
        std::uint64_t number = 0;
        std::string address;
        std::uint64_t port = 0;
    };

    /// Replaces the targets of this service, and keeps what it knows of those that stay.
    void want(Instant now, const std::string& service, const std::map<Key, Target>& targets);
    /// Nothing: this host could not try it.
    void answered(Instant now, const Connect& connect, std::optional<PortAnswer> answer);
    /// Returns the probes that begin now.
    [[nodiscard]] std::vector<Connect> advance(Instant now);
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] bool has_targets(const std::string& service) const {
        return services_.contains(service);
    }
    /// All ports that are asked on this host were silent twice, and one is known to be of TCP.
    [[nodiscard]] bool is_off(const std::string& host_id) const;
    [[nodiscard]] Findings findings(const std::string& service, const Key& key) const;
    [[nodiscard]] std::uint64_t begun() const { return last_number_; }

private:
    struct Probe {
        [[nodiscard]] Instant due() const;

        Target target;
        Instant began{};
        Findings findings{};
        Instant asked_at{};
        Instant failing_since = kNever;
        std::uint64_t running = 0;
    };

    std::map<std::string, std::map<Key, Probe>> services_;
    std::deque<Instant> recent_;  ///< When the last kPortProbesPerSecondMax began.
    Instant due_ = kNever;        ///< Not later than that of any probe.
    std::uint64_t last_number_ = 0;
};

}  // namespace grapevine::service
