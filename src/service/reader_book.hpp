#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "service/catalogue.hpp"
#include "service/inquiry.hpp"
#include "service/overdue_renderers.hpp"

namespace grapevine::service {

/// The readers of services on this host, and the inquiries of hosts that wait for them.
///
/// A reader with a connection says which list it has. One without is remembered for kPassingLife
/// after its last request. So is a renderer whose connection has ended: its files stay as they are,
/// so it is behind until it returns. The same holds for all readers that held a list when the last
/// daemon ended.
/// Those that cannot confirm a list count as having it `delay` after this host had it.
///
/// A machine (protocol/machine.hpp), without randomness.
class ReaderBook {
public:
    using Number = control::ServiceReaders::Number;
    static constexpr Duration kPassingLife = Catalogue::kReaderLife;
    /// After a start of the daemon. Renderers and libraries try to connect at least every second.
    static constexpr Duration kReturnTime = std::chrono::seconds(3);
    /// The same with xDS. gRPC tries again after 1 s, and then after pauses that grow by 60 %, with
    /// 20 % of jitter. So this covers a daemon that was away for 10 s.
    static constexpr Duration kGrpcReturnTime = std::chrono::seconds(10);
    /// consul-template waits up to a minute between two attempts. The end of a waiting request is
    /// not noticed, so its client may be long gone.
    static constexpr Duration kQueryReturnTime = std::chrono::seconds(70);
    /// For a renderer to drop an evicted host: as long as `grapevine evict` waits by default.
    static constexpr Duration kDropTime = std::chrono::seconds(30);

    /// Ask this reader to confirm a list.
    struct Demand {
        Number reader = 0;
        control::ListDemand list;
    };
    struct Answer {
        MemberId to;
        std::uint64_t number = 0;
        std::vector<control::ReaderView> readers;
    };
    using Action = std::variant<Demand, Answer>;

    /// `catalogue` outlives it.
    explicit ReaderBook(const Catalogue& catalogue) : catalogue_(catalogue) {}

    /// `marks`: those of before the daemon started. Until this call nobody can be confirmed, and
    /// for `return_time` after it nobody who reads one of these.
    void start(Instant now, std::vector<std::uint32_t> marks, Duration return_time = kReturnTime);
    /// What `stored` gave before the daemon started.
    void expect(Instant now, const StoredReaders& readers);
    Number attach(Instant now, control::AttachedReader reader);
    void detach(Instant now, Number reader);
    /// See control::ServiceReaders.
    void has_list(Number reader, const std::string& name, std::uint64_t index,
                  const std::string& refusal);
    void has_dropped(Number reader, const std::string& name, MemberId evicted,
                     const std::string& refusal);
    void note(Instant now, const control::PassingReader& reader);
    /// Asks all renderers to drop the host, because the inquiry of `evict` may never arrive.
    void note_eviction(Instant now, MemberId host);
    /// It is answered when no reader is behind, at `until` at the latest.
    void inquire(MemberId from, std::uint64_t number, Inquiry inquiry, Instant until,
                 Duration delay);

    /// Call it after the other inputs and changes of the catalogue, and at the deadline.
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return deadline_; }
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

    /// Without work, an input needs no `advance`.
    [[nodiscard]] bool has_work() const { return !open_.empty() || !outbox_.is_empty(); }
    /// The marks (see `read_mark`) of the names that were read within kPassingLife, sorted. They
    /// outlive their readers, so that programs that come and go cause no writes to the map.
    [[nodiscard]] std::vector<std::uint32_t> marks() const;
    /// The readers that would keep their lists if the daemon ended now, kPassingReadersMax at most,
    /// and what is known of renderers.
    [[nodiscard]] StoredReaders stored(Instant now) const;
    /// When each service was last read by its name. `is_awaited`: a request still waits for it.
    [[nodiscard]] std::map<std::string, Instant> last_reads(
        Instant now, const std::function<bool(const std::string&)>& is_awaited) const;
    [[nodiscard]] std::vector<std::string> overdue_renderers(Instant now) const {
        return overdue_.names(now);
    }
    /// Valid until the next input.
    [[nodiscard]] std::map<Number, const control::AttachedReader*> attached() const;
    /// Rises whenever `marks` may have changed.
    [[nodiscard]] std::uint64_t version() const { return version_; }

private:
    struct Progress {
        std::uint64_t index = 0;
        std::string refusal{};
    };
    struct Attached {
        control::AttachedReader reader;
        std::map<std::string, Progress> lists{};
    };
    struct Passing {
        std::uint64_t index = 0;
        Instant until{};
        Instant read_at{};
        /// Its last request lacks the present list, and may stay open so long.
        Instant unanswered_until{};
    };
    using Key = std::tuple<std::string, control::ReaderKind, std::string>;  ///< Name, kind and who.
    struct Absent {
        std::uint64_t count = 0;
        Instant until{};
    };
    struct Open {
        MemberId from;
        std::uint64_t number = 0;
        Inquiry inquiry;
        Instant until{};
        Duration delay{};
        std::uint64_t compared = 0;  ///< The index of the last list that had another fingerprint.
        std::uint64_t index = 0;     ///< Of the list that is wanted; 0: this host lacks it.
        Instant assumed_at = kNever;
        std::set<Number> demanded{};
        std::map<Number, Progress> dropped{};  ///< The answers of renderers about an eviction.
    };

    void mark(Instant now, std::string_view name);
    void keep_mark(Instant now, std::uint32_t mark);
    [[nodiscard]] bool awaits_readers(Instant now, const std::string& name) const;
    void note_return(const Key& key);
    void note_renderer(Number number, const control::AttachedReader& reader);
    /// Whether a list with this index can have had an instance that the inquiry is about.
    [[nodiscard]] bool may_have_had(std::uint64_t index, const Inquiry& inquiry) const;
    void expire(Instant now);
    void compare(Instant now, Open& open) const;
    void demand(Open& open);
    [[nodiscard]] static Progress progress_of(const Open& open, Number number,
                                              const Attached& attached);
    void note_overdue(Instant now, const Open& open,
                      const std::vector<control::ReaderView>& readers);
    /// A query that has got an older list has the delay of readers to ask again.
    [[nodiscard]] static Instant assumed_at(const Open& open, const Passing& query);
    [[nodiscard]] std::vector<control::ReaderView> readers_of(Instant now, const Open& open) const;

    const Catalogue& catalogue_;
    std::map<Number, Attached> attached_;
    Number last_reader_ = 0;
    std::map<Key, Passing, std::less<>> passing_;   ///< At most kPassingReadersMax.
    std::map<Key, Absent> absent_;                  ///< Since the last daemon ended.
    std::map<std::uint32_t, Instant> marks_;        ///< Until when; at most kReadNamesMax and "*".
    std::map<std::string, std::string> renderers_;  ///< The last name by id; kReadersNamedMax.
    OverdueRenderers overdue_;
    std::uint64_t version_ = 0;
    std::vector<std::uint32_t> earlier_marks_;
    Instant returned_at_ = kNever;  ///< When the readers of these have connected again.
    std::vector<Open> open_;        ///< At most kInquiriesMax.
    Instant expire_at_ = kNever;
    Instant deadline_ = kNever;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
