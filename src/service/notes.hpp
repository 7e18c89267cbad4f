#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "control/conditions.hpp"
#include "control/service_readers.hpp"
#include "service/publication.hpp"

// What a host tells the others about its troubles, as signed entries of the shared map:
//
//     .grapevine/s/MEMBER!ID     a note: why this instance is not available, and since when
//     .grapevine/s/MEMBER!       the bulletin: the conditions of the host, its drains, what was
//                                dismissed there, and what its callers lack
//
// A check of the whole host always has a note, which describes it. Apart from these, a host without
// troubles has neither. Times are those of the overlay, in milliseconds since 1970.
namespace grapevine::service {

/// The numbers are published. A note of an unknown kind is ignored.
enum class NoteKind : std::uint8_t {
    failing,
    crashed,
    stopped,
    flapping,
    drained,
    starting,
    warning,
    standby
};

struct InstanceNote {
    /// The note counts only while the statuses of its host give this status to this number.
    std::uint32_t number = 0;
    Status status = Status::critical;
    NoteKind kind = NoteKind::failing;
    std::int64_t since_ms = 0;
    std::string text{};
    /// If the id is that of a check of the host. Its result is `status` and `text`.
    std::optional<control::ListedCheck> check{};
    friend bool operator==(const InstanceNote&, const InstanceNote&) = default;
};

/// An operator has said that a dead host or a crashed instance is no problem any more.
struct Dismissal {
    MemberId host;
    std::string instance{};  ///< Empty: the host.
    /// Of a host: when it was dismissed. Of an instance: `since_ms` of its note.
    std::int64_t at_ms = 0;
    friend auto operator<=>(const Dismissal&, const Dismissal&) = default;
};

/// A host says that its callers get no instance of a service.
struct Testimony {
    /// The numbers are published.
    enum class Cause : std::uint8_t {
        no_instance,
        unreachable,    ///< This host reaches none of those that they get.
        outdated_file,  ///< The file of a renderer names none of the present ones.
    };

    std::string service;
    Cause cause = Cause::no_instance;
    control::CallerWish wish{};
    std::string renderer{};  ///< The names of its templates.
    std::int64_t since_ms = 0;
    bool is_insistent = false;  ///< They keep asking, so it pages.
    friend bool operator==(const Testimony&, const Testimony&) = default;
};

/// A drain with an announced end.
struct MaintenanceWindow {
    /// The number for a drained host without instances. No instance has it.
    static constexpr std::uint32_t kWholeHost = UINT32_MAX;

    std::uint32_t number = 0;  ///< Of the instance; 0: its program has ended meanwhile.
    std::int64_t until_ms = 0;
    std::string service{};  ///< This and the next only without a number.
    std::string reason{};
    friend bool operator==(const MaintenanceWindow&, const MaintenanceWindow&) = default;
};

struct Bulletin {
    struct HostDrain {
        std::string reason;
        std::int64_t since_ms = 0;
        friend bool operator==(const HostDrain&, const HostDrain&) = default;
    };
    std::vector<control::Condition> conditions{};  ///< Their subjects do not name the overlay.
    std::optional<HostDrain> drain{};
    std::vector<Dismissal> dismissals{};
    std::vector<MaintenanceWindow> windows{};
    std::vector<Testimony> testimonies{};  ///< One for each service.
    friend bool operator==(const Bulletin&, const Bulletin&) = default;
};

/// The year 10000: readers can add and subtract such times without an overflow.
inline constexpr std::uint64_t kNoteTimeMax = 253'402'300'800'000;

void time_field(auto& coder, auto& time_ms) {
    std::int64_t value = std::clamp<std::int64_t>(time_ms, 0, kNoteTimeMax);
    coder.varint("note.time", value, kNoteTimeMax);
    coder.store(time_ms, value);
}

/// `text` in one line of at most `bytes_max` bytes. What is cut ends with "...".
[[nodiscard]] std::string one_line(std::string_view text, std::size_t bytes_max);

[[nodiscard]] Result<Bytes> encode(const InstanceNote& note);
[[nodiscard]] Result<Bytes> encode(const Bulletin& bulletin);
/// Fields that later releases add at the end are ignored.
Result<InstanceNote> decode_note(ByteView bytes);
Result<Bulletin> decode_bulletin(ByteView bytes);

}  // namespace grapevine::service
