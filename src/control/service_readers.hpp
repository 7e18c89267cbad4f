#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

// Who uses a service, and whether they have its present list.
namespace grapevine::control {

/// With this header, an event stream is that of a renderer. Its value names the templates.
inline constexpr std::string_view kRendererHeader = "grapevine-renderer";
/// Stays the same when a renderer gets other templates.
inline constexpr std::string_view kRendererIdHeader = "grapevine-renderer-id";

/// The numbers of this and of `ReaderState` are sent to other daemons.
enum class ReaderKind : std::uint8_t {
    renderer,  ///< Confirms when it has reloaded.
    session,   ///< Has a list when it was sent; a client of xDS, when it has acknowledged it.
    query,     ///< A waiting request; likewise.
    stream,    ///< This and the following cannot confirm.
    dns,
    poller,
    daemon,  ///< A silent one: its readers are not known.
};
inline constexpr std::string_view kReaderKinds[] = {"renderer", "session", "query", "stream",
                                                    "dns",      "poller",  "daemon"};

/// From good to bad.
enum class ReaderState : std::uint8_t {
    reading,    ///< Nobody has asked for more.
    confirmed,  ///< It has the list.
    assumed,    ///< It cannot confirm, and has had its time.
    behind,     ///< It does not have the list yet.
    refused,    ///< It will not take the list.
};
inline constexpr std::string_view kReaderStates[] = {"reading", "confirmed", "assumed", "behind",
                                                     "refused"};

/// Readers that are alike.
struct ReaderView {
    ReaderKind kind = ReaderKind::poller;
    std::string who{};
    ReaderState state = ReaderState::reading;
    std::string reason{};
    std::uint64_t count = 1;
    std::string host{};
    friend bool operator==(const ReaderView&, const ReaderView&) = default;
};

struct ReadersView {
    std::string name;
    std::vector<ReaderView> readers{};

    [[nodiscard]] bool is_confirmed() const {
        return std::ranges::all_of(
            readers, [](const ReaderView& each) { return each.state < ReaderState::behind; });
    }
};

struct ReaderQuestion {
    enum class Purpose : std::uint8_t {
        list,     ///< Only name them.
        confirm,  ///< Wait until they have the available instances that this daemon knows.
        drain,    ///< The same for the instances of this host, and renderers do not wait.
        evict,    ///< Wait until they have dropped the host `evicted`.
    };
    std::string name;
    Purpose purpose = Purpose::list;
    Duration patience{};
    MemberId evicted = kNobody;
};

/// Somebody waits until a reader has this list.
struct ListDemand {
    std::string name;
    std::uint64_t index = 0;
    bool is_urgent = false;
    /// A renderer answers this with `has_dropped`: its files can be older than any list.
    MemberId evicted = kNobody;
};

/// What a *caller* asks for: a reader that sends requests to the instances that it gets. People and
/// discovery for monitoring are no callers. A host reports it when its callers get no instance.
struct CallerWish {
    std::vector<std::string> tags{};
    bool ignores_policy = false;  ///< It reads the agreed list, or names a policy of its own.
    friend auto operator<=>(const CallerWish&, const CallerWish&) = default;
};
/// standing: it is told of the next change, so it asks for as long as it waits.
enum class Asking : std::uint8_t { once, standing };

/// A reader with a connection. It is a caller.
struct AttachedReader {
    ReaderKind kind = ReaderKind::session;
    std::string who{};
    std::vector<std::string> names{};  ///< "*": all.
    std::string_view why_behind{};     ///< Static text, in the place of the usual one of its kind.
    std::string id{};                  ///< See kRendererIdHeader.
    CallerWish wish{.ignores_policy = true};
};

/// A reader that has asked once.
struct PassingReader {
    ReaderKind kind = ReaderKind::poller;
    std::string_view who{};
    std::string_view name{};  ///< "*": all.
    std::uint64_t index = 0;  ///< Of the list that it has.
    Duration waits{};         ///< For so long its request may stay open.
    /// `name` is a label of DNS that no service has. It counts only if such a service is missed.
    bool is_unknown = false;
};

/// The readers of one overlay's services. Lives on the thread of the API.
class ServiceReaders {
public:
    using Number = std::uint64_t;
    struct Attachment {
        Number number = 0;
        std::shared_ptr<void> handle{};  ///< The reader is there until this is destroyed.
    };

    virtual ~ServiceReaders() = default;

    /// `demand` is called after the log has the changes that the demand is about.
    [[nodiscard]] virtual Attachment attach(AttachedReader reader,
                                            std::function<void(const ListDemand&)> demand) = 0;
    /// With a `refusal`, the reader keeps an older list for that reason.
    virtual void has_list(Number reader, const std::string& name, std::uint64_t index,
                          const std::string& refusal) = 0;
    virtual void has_dropped(Number reader, const std::string& name, MemberId evicted,
                             const std::string& refusal) = 0;
    virtual void note(const PassingReader& reader) = 0;
    /// A caller gets the present list of this service. Its request may stay open for `waits`.
    virtual void note_caller(const std::string& name, CallerWish wish, Asking asking,
                             Duration waits) = 0;
    /// Asks the hosts that have readers. Replies when all have confirmed, or the time is over.
    virtual void survey(ReaderQuestion question,
                        std::function<void(Outcome<ReadersView>)> reply) = 0;
};

}  // namespace grapevine::control
