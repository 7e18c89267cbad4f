#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "control/conditions.hpp"
#include "service/address_finder.hpp"
#include "service/catalogue.hpp"
#include "service/follower.hpp"
#include "service/local_services.hpp"
#include "service/note_writer.hpp"
#include "service/overlay_time.hpp"
#include "service/publisher.hpp"
#include "service/selector.hpp"
#include "service/stored.hpp"

namespace grapevine::service {

/// What is about to end. With the machine, other hosts drop its instances at once.
enum class Ending : std::uint8_t { daemon, machine };

/// Connects the machines for the services of one overlay. keeper::Keeper drives it.
///
///     applications -> LocalServices -> Publisher -> shared map -> Follower -> Catalogue -> readers
///                          |               ^                                     |   |
///                        disk              +------------- own entries -----------+  disk
///
/// A driver gives one input to the registry or to one of its parts, calls `advance`, and polls
/// until nothing is left. A machine (protocol/machine.hpp).
class Registry {
public:
    /// Changes of other hosts are stored together after this time, to spare the disk.
    static constexpr Duration kSavePause = std::chrono::seconds(1);

    /// Write this. Needs no answer: the next change of a host writes all of it again.
    struct Remember {
        storage::Batch batch;
    };
    using Action =
        std::variant<LocalServices::Store, LocalServices::Watch, LocalServices::Tell,
                     LocalServices::Judged, Health::Run, Publisher::Write, Follower::ReadMembers,
                     Follower::ReadEntries, Follower::Erase, Follower::Turned, Catalogue::Changed,
                     Catalogue::Removed, Catalogue::Woken, Catalogue::FailingChanged,
                     Catalogue::ExpectationChanged, Selector::WatchPaths, Selector::Shift,
                     Probes::Ask, AddressFinder::Try, Catalogue::Retired, Follower::Contact,
                     Follower::Continue, control::Eviction, Remember>;

    Registry(Moment moment, std::string overlay, const ServiceStore& store,
             const StoredServices& stored, std::uint64_t seed);
    Registry(const Registry&) = delete;
    Registry& operator=(const Registry&) = delete;

    /// The overlay runs (again), as this member.
    void start(Instant now, MemberId self, bool has_seeds);
    /// The daemon will end now and be started again: other hosts keep our services meanwhile.
    /// `listening`: see PublishedStatuses.
    void announce_restart(Moment moment, std::vector<std::uint32_t> listening = {},
                          Ending ending = Ending::daemon);
    /// This host leaves the overlay now, on purpose.
    void announce_leave(Moment moment);
    /// partial: a file is bad, and what it defined before this daemon started is not known.
    enum class Files : std::uint8_t { all, partial };
    /// The services that files define. Others of files are removed, unless they can be those of a
    /// bad file. Returns those that are refused.
    std::vector<std::pair<std::string, Refusal>> set_files(
        Moment moment, const std::vector<control::ServiceSpec>& specs, Files files = Files::all);
    /// The marks of the services that have readers on this host; see ReaderBook. Until the first
    /// call, those of the last run stay.
    void set_reads(std::vector<std::uint32_t> marks) { reads_ = std::move(marks); }
    void remember(Moment moment, const StoredReaders& readers) {
        store_.save(moment, readers, to_remember_);
    }
    /// See PublishedStatuses::tcp.
    void set_tcp(std::vector<std::uint32_t> numbers) {
        if (numbers != tcp_) ++tcp_version_;
        tcp_ = std::move(numbers);
    }
    void set_ephemeral(bool is_ephemeral) { is_ephemeral_ = is_ephemeral; }
    /// This host has services or readers.
    [[nodiscard]] bool is_in_use() const {
        return local_.size() > 0 || (has_services_ && reads_ && !reads_->empty());
    }
    /// Before `announce_restart`: it has had some lately, so the others should miss it.
    void note_recent_use() { was_in_use_ = true; }

    [[nodiscard]] LocalServices& local() { return local_; }
    [[nodiscard]] Follower& follower() { return follower_; }
    [[nodiscard]] Publisher& publisher() { return publisher_; }
    [[nodiscard]] Selector& selector() { return selector_; }
    [[nodiscard]] AddressFinder& addresses() { return addresses_; }
    [[nodiscard]] NoteWriter& notes() { return notes_; }
    [[nodiscard]] OverlayTime& time() { return time_; }
    /// See Catalogue::take_touched.
    [[nodiscard]] Catalogue::Touched take_touched() { return catalogue_.take_touched(); }

    void advance(Moment moment);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll();

    [[nodiscard]] const LocalServices& local() const { return local_; }
    [[nodiscard]] const Follower& follower() const { return follower_; }
    [[nodiscard]] const Publisher& publisher() const { return publisher_; }
    [[nodiscard]] const Selector& selector() const { return selector_; }
    [[nodiscard]] const OverlayTime& time() const { return time_; }
    [[nodiscard]] const Catalogue& catalogue() const { return catalogue_; }
    [[nodiscard]] MemberId self() const { return self_; }
    /// Whether the map has had the instances of this host as they were at this version of
    /// `LocalServices`, or later. A refusal if it does not take them now; nothing: not yet.
    [[nodiscard]] std::optional<Outcome<void>> publication_of(std::uint64_t version) const;
    void check_invariants() const {
        catalogue_.check_invariants();
        selector_.check_invariants();
    }
    /// What is wrong with the services of this host.
    void add_conditions(Instant now, std::vector<control::Condition>& found) const;

private:
    /// All that the inputs of the publisher depend on.
    struct Versions {
        std::uint64_t local = 0;
        std::uint64_t notes = 0;
        std::uint64_t own_entries = 0;
        bool is_loaded = false;
        bool is_restarting = false;
        bool has_left = false;
        bool is_ephemeral = false;
        std::optional<std::vector<std::uint32_t>> reads{};
        bool has_joined = false;
        std::uint64_t role = 0;
        std::uint64_t tcp = 0;
        friend bool operator==(const Versions&, const Versions&) = default;
    };

    void feed_publisher();
    void find_unregistered(Instant now);
    void save_hosts(Moment moment);

    std::string overlay_;
    ServiceStore store_;
    std::vector<std::string> damaged_;
    std::vector<std::string> surplus_;
    std::set<std::string> unclaimed_;  ///< Stored ids of files that no file has defined since.
    std::set<std::string> loaded_;  ///< The ids that the disk had, in the map or as registrations.
    /// Ids that the other members had of this host and its disk had not, and when that was found.
    std::map<std::string, Instant> unregistered_;
    std::optional<Error> unencoded_;  ///< Why an entry of this host cannot be published.
    LocalServices local_;
    OverlayTime time_;
    NoteWriter notes_;
    Catalogue catalogue_;
    Follower follower_{overlay_, catalogue_};
    Selector selector_{catalogue_};
    AddressFinder addresses_{catalogue_};
    Publisher publisher_;
    MemberId self_ = kNobody;
    bool is_restarting_ = false;
    std::vector<std::uint32_t> listening_;
    std::vector<std::uint32_t> tcp_;
    std::uint64_t tcp_version_ = 0;
    Ending ending_ = Ending::daemon;
    bool has_left_ = false;
    bool is_ephemeral_ = false;
    bool was_in_use_ = false;
    std::optional<std::vector<std::uint32_t>> reads_;
    /// The overlay has had a service since the daemon started. Until then, nothing is published
    /// about readers, so that an overlay without services does not pay for them.
    bool has_services_ = false;
    /// The number of publications when the overlay started, until its view has settled.
    std::optional<std::uint64_t> published_at_start_;
    Versions fed_;
    Instant save_at_ = kNever;
    storage::Batch to_remember_;
};

}  // namespace grapevine::service
