#include "sim/testing/admission_months.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "overlay/admission/reports.hpp"
#include "overlay/services.hpp"
#include "service/expectations.hpp"
#include "sim/operator.hpp"
#include "sim/testing.hpp"

namespace grapevine::sim {
namespace admitted_months {
namespace {

using namespace std::chrono_literals;
using Action = control::AdmissionOrder::Action;

/// The first two hosts sponsor, and an operator works at each. The last one is for images and for
/// disks that return.
constexpr HostIndex kOffices = 2;
constexpr HostIndex kSpare = 7;
constexpr int kDays = 60;

/// A state folder, and what its owner has ever had.
struct Folder {
    std::string name;
    bool is_ephemeral = false;
    std::vector<admission::SecretTicket> tickets{};
    MemberId id{};
    bool was_admitted = false;
    bool is_retired = false;
    Disk::Image image{};  ///< Once it has lost its machine.
    /// Set by its eviction: the invitations that were listed as open.
    std::optional<std::set<std::string>> open_at_eviction{};
};

class Months {
public:
    explicit Months(std::uint64_t seed) : world_(config_of(seed)) {}

    std::string run() {
        for (HostIndex host = 0; host < kOffices; ++host) {
            in_[host] = {fmt::format("office-{}", host)};
            start(host);
        }
        live(5s);
        order(0, {Action::admit, {"*"}});
        order(0, {Action::enforce});
        live(2s);
        renew();
        for (HostIndex host = kOffices; host < kSpare; ++host) replace(host);
        for (day_ = 1; day_ <= kDays && finding_.empty(); ++day_) {
            disturb();
            live(3s);
            retire_ephemeral_hosts();
            // The map takes a longer jump for a wrong clock.
            for (int part = 0; part < 6; ++part) {
                world_.skip(4h);
                live(700ms);
            }
        }
        heal();
        for (HostIndex host = kOffices; host < kSpare; ++host) shelve(host);
        live(40s);
        for (const Folder& folder : shelf_) bring_back(folder);
        return finding_;
    }

private:
    WorldConfig config_of(std::uint64_t seed) {
        WorldConfig config = world_config(kSpare + 1, protocol::Profile::lan, seed);
        config.seeds = kOffices;
        config.operators = {chief_.public_key()};
        config.is_checked = false;  // The checkers assume one host for each identity.
        config.names = [this](HostIndex host) { return in_.at(host).name; };
        config.adjust = [this](HostIndex host, overlay::Settings& settings) {
            if (!in_.at(host).tickets.empty()) settings.ticket = in_.at(host).tickets.back();
        };
        return config;
    }

    void expect(bool holds, const Folder& folder, std::string_view otherwise) {
        if (holds || !finding_.empty()) return;
        finding_ = fmt::format("day {}: {} ({}) {}", day_, folder.name, control::id_text(folder.id),
                               otherwise);
    }
    void order(HostIndex office, control::AdmissionOrder wanted) {
        const auto done = rule(world_, office, chief_, std::move(wanted));
        expect(done.has_value(), in_[office], done ? "" : describe(done.error()));
    }
    HostIndex any_office() { return static_cast<HostIndex>(world_.random().below(kOffices)); }
    [[nodiscard]] bool is_member(MemberId id) const {
        const protocol::Member* const member = world_.membership(0).find(id);
        return member != nullptr && member->is_present();
    }

    // -- What happens --

    void disturb() {
        const auto host =
            static_cast<HostIndex>(kOffices + world_.random().below(kSpare - kOffices));
        switch (world_.random().below(12)) {
            case 0:
            case 1:
                return stop(host);
            case 2:
                return start(host);
            case 3:
            case 4:
                return replace(host);
            case 5:
                return make_image(host);
            case 6:
                return renew();
            case 7:
                return withdraw();
            case 8:
                return evict(shelf_.empty() || world_.random().chance(0.5)
                                 ? in_[host]
                                 : shelf_[to_size(world_.random().below(shelf_.size()))]);
            case 9:
                is_parted_ = true;
                return world_.partition({1, host, kOffices + (host + 1) % (kSpare - kOffices)});
            default:
                heal();
        }
    }

    void start(HostIndex host) {
        if (world_.is_up(host)) return;
        world_.start(host);
        in_[host].id = world_.member_of(host);
        if (!in_[host].is_ephemeral) return;
        world_.command(host, "ephemeral", [&](overlay::Overlay& overlay, Instant now) {
            const service::PublishedStatuses statuses{.is_ephemeral = true};
            return write_services(
                       overlay, now,
                       {{{in_[host].id, service::EntryKind::statuses}, encode(statuses).value()}})
                .has_value();
        });
    }
    /// As the services of a member do, five minutes after the end of such a host.
    void retire_ephemeral_hosts() {
        for (Folder& folder : shelf_) {
            if (!folder.is_ephemeral || std::exchange(folder.is_retired, true)) continue;
            world_.command(0, "retire", [&](overlay::Overlay& overlay, Instant now) {
                const service::Retirement retirement{world_.wall().unix_ms, true};
                return write_services(
                           overlay, now,
                           {{{folder.id, service::EntryKind::retirement}, encode(retirement)}})
                    .has_value();
            });
        }
    }
    void stop(HostIndex host) {
        if (world_.is_up(host)) world_.kill(host, Crash::power);
    }
    void shelve(HostIndex host) {
        stop(host);
        in_[host].image = world_.disk(host).snapshot();
        if (in_[host].id != kNobody) shelf_.push_back(in_[host]);
        in_[host] = {};
        world_.disk(host).restore({});
    }
    /// Often under the name of its predecessor.
    void replace(HostIndex host) {
        shelve(host);
        live(10s);
        in_[host] = {.name = fmt::format("m{}-{}", host, world_.random().below(2)),
                     .is_ephemeral = host % 2 == 0,
                     .tickets = {fleet_.back()}};
        start(host);
        live(3s);
    }
    /// The copy starts first, and the original must keep its identity all the same.
    void make_image(HostIndex host) {
        if (!world_.is_up(host) || is_parted_ || !is_member(in_[host].id)) return;
        world_.kill(host, Crash::process);
        in_[kSpare] = in_[host];
        world_.disk(kSpare).restore(world_.disk(host).snapshot());
        start(kSpare);
        live(5s);
        start(host);
        live(10s);
        expect(!world_.overlay(host).twins().yielded_to(), in_[host], "has yielded to its image");
        stop(kSpare);
        in_[kSpare] = {};
    }
    /// Configuration management gives it to every machine.
    void renew() {
        constexpr std::int64_t kLifeMs = std::int64_t{30} * 24 * 3'600'000;
        const HostIndex office = any_office();
        fleet_.push_back(invite(world_, {office, 1 - office}, chief_,
                                {.expires_ms = world_.wall().unix_ms + kLifeMs, .uses = 500}));
        live(2s);
        for (HostIndex host = kOffices; host < kSpare; ++host) {
            if (!in_[host].open_at_eviction) in_[host].tickets.push_back(fleet_.back());
        }
    }
    void withdraw() {
        const auto& ticket = fleet_[to_size(world_.random().below(fleet_.size()))].ticket;
        void_by(any_office(), {Action::withdraw, {admission::invitation_id(ticket.key)}});
    }
    void evict(Folder& folder) {
        // An operator behind a partition may know neither the host nor its invitations.
        if (is_parted_ || !folder.was_admitted || out_.contains(folder.id)) return;
        const HostIndex office = any_office();
        out_.insert(folder.id);
        void_by(office, {Action::evict, {control::id_text(folder.id)}});
        auto& open = folder.open_at_eviction.emplace();
        for (const auto& each :
             admission_of(world_.overlay(office), world_.clock(office)).invitations) {
            if (each.is_open) open.insert(each.id);
        }
    }
    /// Notes whom the order puts out, and renews the fleet's invitation if it ends that.
    void void_by(HostIndex office, control::AdmissionOrder wanted) {
        order(office, std::move(wanted));
        const admission::Ledger& ledger = world_.overlay(office).ledger();
        const auto judge = [&](const Folder& folder) {
            if (!folder.was_admitted || ledger.lets_in(folder.id) || !out_.insert(folder.id).second)
                return;
            const bool has_joined_apart = is_parted_ && !ledger.passes().contains(folder.id);
            expect(folder.is_retired || has_joined_apart, folder, "is put out, and is not gone");
        };
        for (HostIndex host = kOffices; host < kSpare; ++host) judge(in_[host]);
        for (const Folder& folder : shelf_) judge(folder);
        if (!is_parted_) {
            if (ledger.is_withdrawn(fleet_.back().ticket)) renew();
            return;
        }
        // Until the partition heals, the other side admits hosts that are then put out.
        for (const auto& each : fleet_) {
            if (ledger.is_withdrawn(each.ticket)) withdrawn_apart_.insert(each.ticket.key);
        }
    }
    void heal() {
        if (!is_parted_) return;
        world_.heal();
        live(45s);
        is_parted_ = false;
        if (world_.overlay(0).ledger().is_withdrawn(fleet_.back().ticket)) renew();
    }

    // -- Checking --

    void live(Duration duration) {
        for (const Moment end = world_.now() + duration; world_.now() < end;) {
            world_.run_for(is_parted_ ? 20ms : 250ms);
            for (HostIndex host = 0; host < kSpare; ++host) {
                if (world_.is_up(host)) watch(host);
            }
        }
        for (const HostIndex host : world_.members())
            world_.overlay(host).gates().check_invariants();
    }
    void watch(HostIndex host) {
        Folder& folder = in_[host];
        const admission::Ledger& own = world_.overlay(host).ledger();
        if (!folder.was_admitted && own.verdict(folder.id)) {
            folder.was_admitted = true;
            const auto ticket = own.ticket_of(folder.id);
            if (ticket && withdrawn_apart_.contains(*ticket)) out_.insert(folder.id);
        }
        if (!folder.was_admitted || out_.contains(folder.id)) return;
        for (const HostIndex reader : world_.members()) {
            const auto verdict = world_.overlay(reader).ledger().verdict(folder.id);
            expect(verdict || verdict.error() == admission::Reason::unknown ||
                       out_.contains(in_[reader].id),
                   folder, fmt::format("is refused by {}", in_[reader].name));
        }
    }

    /// Whether a machine with this disk and these tickets becomes a member.
    bool joins(Folder folder) {
        world_.disk(kSpare).restore(folder.image);
        in_[kSpare] = std::move(folder);
        start(kSpare);
        live(3s);
        const bool has_joined = is_member(in_[kSpare].id);
        stop(kSpare);
        live(8s);
        return has_joined;
    }
    void bring_back(const Folder& folder) {
        const HostIndex office = any_office();
        const control::AdmissionOrder eviction{Action::evict,
                                               {control::id_text(folder.id)},
                                               {},
                                               false,
                                               to_base64url(chief_.public_key())};
        const bool is_evictable =
            draft_rulings(world_.overlay(office), world_.clock(office), eviction).has_value();
        Folder with_pass = folder;
        with_pass.tickets.clear();
        const bool has_returned = folder.was_admitted && joins(with_pass);
        expect(!has_returned || is_evictable, folder, "has returned, and could not be evicted");
        expect(has_returned || !folder.was_admitted || out_.contains(folder.id), folder,
               "cannot return");
        if (!folder.open_at_eviction) return;
        expect(!has_returned, folder, "has returned after its eviction");
        for (const admission::SecretTicket& each : folder.tickets) {
            if (folder.open_at_eviction->contains(admission::invitation_id(each.ticket.key)))
                continue;
            expect(!joins({.name = "thief", .tickets = {each}}), folder,
                   "has returned by an invitation that was not listed");
        }
    }

    crypto::Identity chief_ = crypto::Identity::from_seed(std::array<std::uint8_t, 32>{7});
    std::array<Folder, kSpare + 1> in_{};
    World world_;
    std::vector<Folder> shelf_;
    std::vector<admission::SecretTicket> fleet_;  ///< The last one is in use.
    std::set<MemberId> out_;                      ///< By an eviction or a withdrawal.
    std::set<crypto::PublicKey> withdrawn_apart_;
    bool is_parted_ = false;
    int day_ = 0;
    std::string finding_;
};

}  // namespace
}  // namespace admitted_months

std::string admission_months(std::uint64_t seed) {
    return admitted_months::Months(seed).run();
}

}  // namespace grapevine::sim
