#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/limits.hpp"
#include "sim/moment.hpp"

namespace grapevine::sim::lab {

/// The state of a member. Pages get the numbers.
enum class State : std::uint8_t {
    unaware = 0,
    spreading = 1,  ///< Knows the rumor and spreads it.
    removed = 2,    ///< Knows the rumor and has lost interest. Without rumors: runs normally.
    down = 3,
    suspected = 4,      ///< By some member.
    believed_dead = 5,  ///< By all running members that know it.
    joining = 6,        ///< Does not know all others yet, or is not known to all.
    dead_to_some = 7,   ///< No member suspects it. Some believe it dead, others alive.
};

/// The purpose of a datagram. Pages get the numbers.
enum class Errand : std::uint8_t {
    push = 0,
    question = 1,
    answer = 2,
    probe = 3,
    repair = 4,
    lost = 5,
};

/// An event that pages show as text.
struct Note {
    std::int64_t at_ms = 0;
    /// Static: learned, suspected, dead, back, ...
    std::string_view kind;
    HostIndex member = kNoHost;
    HostIndex other = kNoHost;   ///< The member that sent it or noticed it.
    std::int64_t hops = -1;      ///< -1: does not apply.
    std::int64_t after_ms = -1;  ///< Since the death; -1: does not apply.
    friend bool operator==(const Note&, const Note&) = default;
};

/// One statement in a datagram, or a request to a service, at the moment when it is sent.
struct Message {
    std::int64_t at_ms = 0;
    std::string_view kind;  ///< Static: hello, ping, alive, dead, request, ...
    HostIndex from = 0;
    HostIndex to = 0;
    HostIndex about = kNoHost;
};

/// A change in the list that `owner` keeps: of members, or of the instances of a service.
struct Listed {
    std::int64_t at_ms = 0;
    HostIndex owner = 0;
    HostIndex member = 0;
    std::string_view status;  ///< Static. "unknown": it is no longer in the list.
};

/// A measured value with its name, static.
struct Point {
    std::string_view name;
    double value = 0;
    friend bool operator==(const Point&, const Point&) = default;
};

/// What happened since the last frame, and the present state.
struct Frame {
    struct Changed {
        HostIndex member = 0;
        State state = State::unaware;
    };
    struct Value {
        HostIndex member = 0;
        double value = 0;
    };
    struct Sent {
        HostIndex from = 0;
        HostIndex to = 0;
        Errand errand = Errand::push;
    };
    std::uint64_t number = 0;  ///< From 1.
    std::int64_t at_ms = 0;
    std::int64_t round = 0;
    std::vector<Changed> changed;  ///< By member.
    std::vector<Value> values;     ///< By member.
    std::vector<Sent> sent;        ///< The first kLabSentShownMax of `sent_total`.
    std::uint64_t sent_total = 0;
    std::vector<Point> points;
    std::vector<Note> notes;  ///< The first kLabNotesMax.
    std::uint64_t notes_left_out = 0;
    // Only in the experiments story and service: the first kLabToldMax of each.
    std::vector<Message> messages;
    std::vector<Listed> listed;
    std::uint64_t told_left_out = 0;
};

/// Collects the content of the next frame while the run goes on. Of states and values only the last
/// is kept, of the rest as much as a frame may contain.
class Film {
public:
    explicit Film(std::size_t members) { add_members(members); }

    /// New members, in `state`.
    void add_members(std::size_t count, State state = State::unaware) {
        members_.resize(members_.size() + count, {state});
    }
    [[nodiscard]] std::size_t members() const { return members_.size(); }
    void set_state(HostIndex member, State state) {
        Member& one = members_[member];
        one.has_new_state = one.has_new_state || one.state != state;
        one.state = state;
    }
    void set_value(HostIndex member, double value) {
        Member& one = members_[member];
        one.has_new_value = one.has_new_value || one.value != value;
        one.value = value;
    }
    void sent(HostIndex from, HostIndex to, Errand errand) {
        ++next_.sent_total;
        if (next_.sent.size() < kLabSentShownMax) next_.sent.push_back({from, to, errand});
    }
    void note(const Note& note) {
        if (next_.notes.size() < kLabNotesMax) {
            next_.notes.push_back(note);
        } else {
            ++next_.notes_left_out;
        }
    }
    void tell(const Message& message) { keep(next_.messages, message); }
    void tell(const Listed& listed) { keep(next_.listed, listed); }

    /// Everything since the last call. The caller adds the moment and the points.
    [[nodiscard]] Frame take() {
        for (HostIndex index = 0; index < members_.size(); ++index) {
            Member& member = members_[index];
            if (member.has_new_state) next_.changed.push_back({index, member.state});
            if (member.has_new_value) next_.values.push_back({index, member.value});
            member.has_new_state = member.has_new_value = false;
        }
        next_.number = ++frames_;
        return std::exchange(next_, {});
    }

private:
    struct Member {
        State state = State::unaware;
        double value = 0;
        bool has_new_state = true;
        bool has_new_value = false;
    };

    template <typename Told>
    void keep(std::vector<Told>& all, const Told& told) {
        if (all.size() < kLabToldMax) {
            all.push_back(told);
        } else {
            ++next_.told_left_out;
        }
    }

    std::vector<Member> members_;
    Frame next_;
    std::uint64_t frames_ = 0;
};

}  // namespace grapevine::sim::lab
