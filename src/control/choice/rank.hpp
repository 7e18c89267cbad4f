#pragma once

#include <cstdint>
#include <string_view>

#include "control/choice/wishes.hpp"
#include "control/service_list.hpp"

// What this host knows about one instance, and how good a destination that makes it. The table is
// in docs/reference/ranks.md. service::EvidenceCollector gathers the facts, and control::Choice
// uses the best instances.
//
// Two mistakes are to be avoided. Silence of a daemon does not mean that its programs have ended.
// And an open port does not mean that the same program still listens there.
namespace grapevine::control {

struct Evidence {
    /// What its own daemon has said last.
    enum class Report : std::uint8_t {
        passing,
        /// It may work: its checks only time out, or its process has ended while its daemon was
        /// away and the port is open.
        unconfirmed,
        failing,    ///< It runs, and only its checks exclude it.
        withdrawn,  ///< It is drained or starting, or has ended.
    };
    enum class Daemon : std::uint8_t {
        answers,
        in_grace,  ///< It restarts or is overloaded, or only other members suspect it.
        in_doubt,  ///< It is a member, and does not answer this host.
        silent,    ///< It is dead, past its grace, or not known here.
    };
    /// The last probe from this host.
    enum class Port : std::uint8_t {
        unasked,  ///< It cannot be asked, or its refusal says nothing because it may use UDP.
        queued,
        pending,
        accepts,
        refuses,
        silent,
        silent_twice,
    };
    /// Its published health check, run from this host.
    enum class Check : std::uint8_t {
        none,
        pending,
        passes,      ///< But most other programs would pass it too, as they do a request for "/".
        identifies,  ///< It passes, and that shows which program has the port.
        fails,
        not_found,  ///< The program that has the port does not know the path.
    };

    Report report = Report::passing;
    Daemon daemon = Daemon::answers;
    Port port = Port::unasked;
    Check check = Check::none;
    /// A *break*: its port has refused, or was silent twice. Another program may have it now.
    bool has_break = false;
    /// Its machine was off or has gone for good, or its reserve time is over.
    bool is_gone = false;
    bool is_cut_off = false;  ///< This host is.
    Wishes wishes{};
    friend bool operator==(const Evidence&, const Evidence&) = default;
};

/// Best first. From `reopened` to `unreachable` they are last resorts: the first of these that
/// exists is used, if there is nothing better.
enum class Rank : std::uint8_t {
    available,
    reserve,  ///< Used if these outnumber the available ones.
    reopened,
    unverified,
    failing_from_here,
    unconfirmed,
    failing_open,
    unreachable,
    out,
};

[[nodiscard]] Rank rank_of(const Evidence& evidence);

/// Whether a request would arrive at the instance: its host answers this one, or its port does.
[[nodiscard]] bool is_reached(const Evidence& evidence);

/// Whether an instance whose daemon is silent is known to work, so that nobody is paged for it. An
/// open port alone shows that only if the daemon has ended, because a frozen machine has one too.
[[nodiscard]] bool is_proven(const Evidence& evidence, bool has_daemon_ended);

/// What the agreed list alone says. An instance of a silent daemon is gone without more evidence.
[[nodiscard]] Evidence evidence_in(const ServiceRow& row);

/// What speaks against the instance, for people. Empty if its status says it all.
[[nodiscard]] std::string_view objection_to(const Evidence& evidence);

}  // namespace grapevine::control
