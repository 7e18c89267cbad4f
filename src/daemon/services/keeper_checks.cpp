// The checks of this host's services, and how their results are published. See keeper.hpp.

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/overloaded.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/services/keeper.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

using control::OwnService;
using service::Health;
using service::Status;

/// After the overlay did not take a publication.
constexpr Duration kPublishRetry = std::chrono::seconds(1);

}  // namespace

// -- Evidence --

Outcome<OwnService> ServiceKeeper::report(const std::string& id, const std::string& check,
                                          const std::string& status, const std::string& output) {
    GV_TRY(find_here(id));
    const auto parsed = service::parse_status(status);
    const bool is_result = parsed && *parsed <= Status::critical;
    if (!is_result) {
        return std::unexpected(Refusal{
            Refusal::Code::invalid, fmt::format("\"{}\" is not a valid result of a check", status),
            "report passing, warning or critical", "status"});
    }
    if (!health_.reported(loop_.now(), id, check, {*parsed, output})) {
        return std::unexpected(
            Refusal{Refusal::Code::not_found, "the service has no such check of type ttl",
                    "register it with the check {\"type\": \"ttl\", \"ttl_ms\": 30000}", "check"});
    }
    drain();
    return find_own(id);
}

Outcome<std::shared_ptr<void>> ServiceKeeper::hold(const std::string& id, TellHolder tell) {
    const auto found = GV_TRY(find_here(id));
    const auto end = [self = self_, id](TellHolder* ended) {
        delete ended;
        if (*self == nullptr || (*self)->is_stopping_) return;
        const auto own = (*self)->own_.find(id);
        if (own == (*self)->own_.end()) return;
        std::erase_if(own->second.holders, [](const Holder& each) { return each.expired(); });
        if (!own->second.holders.empty()) return;
        (*self)->health_.disconnected((*self)->loop_.now(), id);
        (*self)->drain();
    };
    std::shared_ptr<TellHolder> handle(new TellHolder(std::move(tell)), end);
    found->second.holders.push_back(handle);
    health_.connected(loop_.now(), id);
    drain();
    return handle;
}

void ServiceKeeper::check_now(const std::string& id, Reply<OwnService> reply) {
    const auto found = find_here(id);
    if (!found) return reply(std::unexpected(found.error()));
    waiting_.push_back({id, loop_.now(), std::move(reply)});
    health_.run_now(loop_.now(), id);
    on_timer();
}

void ServiceKeeper::maintain(const std::string& id, std::optional<control::Maintenance> wanted,
                             Reply<void> reply) {
    std::optional<std::string> reason;
    std::optional<Instant> drain_at;
    if (wanted) {
        reason = wanted->reason;
        drain_at = loop_.now() + std::chrono::milliseconds(wanted->drain_ms);
    }
    if (id.empty()) {
        host_maintenance_ = reason;
        for (auto& [each, own] : own_) own.drain_at = drain_at;
        write(save_maintenance(overlay_, reason), storage::Durability::flush, std::move(reply));
    } else {
        const auto found = find_here(id);
        if (!found) return reply(std::unexpected(found.error()));
        (*found)->second.saved.maintenance = reason;
        (*found)->second.drain_at = drain_at;
        store(id, storage::Durability::flush, std::move(reply));
    }
    are_statuses_unpublished_ = true;
    on_timer();
}

// -- The machine --

void ServiceKeeper::on_timer() {
    health_.advance(loop_.now());
    ask_to_end();
    drain();
}

/// Applications whose instance was taken out, when requests have stopped arriving.
void ServiceKeeper::ask_to_end() {
    for (auto& [id, own] : own_) {
        if (!own.drain_at || *own.drain_at > loop_.now()) continue;
        own.drain_at.reset();
        tell(own.holders, control::HoldNews::drain);
    }
}

/// `holders` may change meanwhile.
void ServiceKeeper::tell(const std::vector<Holder>& holders, control::HoldNews news) {
    const std::vector<Holder> now = holders;
    for (const Holder& weak : now) {
        if (const auto holder = weak.lock()) (*holder)(news);
    }
}

void ServiceKeeper::drain() {
    if (is_stopping_) return;
    while (auto action = health_.poll()) {
        std::visit(
            Overloaded{
                [&](const Health::Run& run) { this->run(run); },
                [&](const Health::Changed& changed) {
                    are_statuses_unpublished_ = true;
                    if (!own_.contains(changed.service)) return;
                    runtime::log::info("services", "overlay '{}': '{}' is {}", overlay_,
                                       changed.service,
                                       to_string(health_.status_of(changed.service)));
                    // If a power cut loses this write, the service has no status for some seconds.
                    store(changed.service, storage::Durability::lazy, [](const Outcome<void>&) {});
                },
                [&](const Health::Forgotten& gone) {
                    if (!own_.contains(gone.service)) return;
                    runtime::log::info("services",
                                       "overlay '{}': '{}' has ended and is "
                                       "forgotten",
                                       overlay_, gone.service);
                    remove(gone.service);
                    store(gone.service, storage::Durability::lazy, [](const Outcome<void>&) {});
                },
            },
            *action);
    }
    answer_checks();
    if (are_statuses_unpublished_ || !unpublished_.empty()) publish();
    timer_.arm(deadline());
}

Instant ServiceKeeper::deadline() const {
    Instant earliest = health_.deadline();
    for (const auto& [id, own] : own_) {
        if (own.drain_at) earliest = std::min(earliest, *own.drain_at);
    }
    return earliest;
}

void ServiceKeeper::run(const Health::Run& run) {
    const auto found = own_.find(run.service);
    if (found == own_.end()) return;
    const control::ServiceSpec& spec = found->second.saved.spec;
    const std::string& address = spec.address.empty() ? directory_.own_address() : spec.address;
    if (!prober_.start()) return health_.not_ran(run);
    ++counters_.checks;
    prober_.run(spec.checks.at(run.check), {address.empty() ? "127.0.0.1" : address, spec.port},
                [self = self_, run](Health::Result result) {
                    if (*self == nullptr) return;
                    ServiceKeeper& us = **self;
                    if (result.status == Status::critical) ++us.counters_.checks_failed;
                    us.health_.ran(us.loop_.now(), run, std::move(result));
                    us.drain();
                });
}

void ServiceKeeper::answer_checks() {
    std::vector<Waiting> ready;
    std::erase_if(waiting_, [&](Waiting& waiting) {
        if (!health_.has_run_since(waiting.id, waiting.since)) return false;
        ready.push_back(std::move(waiting));
        return true;
    });
    for (const Waiting& waiting : ready) waiting.reply(find_own(waiting.id));
}

// -- Publishing --

void ServiceKeeper::start(const control::OverlayView& overlay) {
    is_running_ = true;
    // Others may still have the statuses of before a restart.
    are_statuses_unpublished_ = !own_.empty();
    directory_.start(overlay, [this] { reconcile(); });
    unpublished_.clear();
    publish();
}

/// What was published before the other members were known has reached only some of them. The rest
/// would list a program that ended during our restart until their next comparison of the map.
void ServiceKeeper::repeat_statuses() {
    if (counters_.publications == 0 || is_stopping_) return;
    must_repeat_statuses_ = true;
    publish();
}

service::PublishedStatuses ServiceKeeper::statuses() const {
    service::PublishedStatuses published;
    for (const auto& [id, own] : own_) {
        published.add(own.saved.number, status_of(id, own));
    }
    return published;
}

void ServiceKeeper::publish(Reply<void> reply) {
    if (reply) publish_replies_.push_back(std::move(reply));
    if (std::exchange(is_publishing_, true)) return;
    loop_.post([self = self_] {
        if (*self != nullptr) (*self)->send_publication();
    });
}

Bytes ServiceKeeper::published(const Own& own) {
    return encode(service::publication_of(own.saved.spec, own.saved.number));
}

/// Skips entries that the overlay has already, so registering again costs nothing.
OverlayPump::ServiceEntries ServiceKeeper::take_unpublished() {
    const service::Catalogue& catalogue = directory_.catalogue();
    const auto held = catalogue.instances_of(directory_.self());
    OverlayPump::ServiceEntries entries;
    for (const std::string& id : std::exchange(unpublished_, {})) {
        const auto own = own_.find(id);
        const auto found = held.find(id);
        if (own == own_.end()) {
            if (found != held.end() || !catalogue.is_loaded())
                entries.emplace_back(id, std::nullopt);
            continue;
        }
        Bytes content = published(own->second);
        if (found == held.end() || found->second != content) {
            entries.emplace_back(id, std::move(content));
        }
    }
    const bool is_due = std::exchange(are_statuses_unpublished_, false);
    const bool is_repeated = std::exchange(must_repeat_statuses_, false);
    if (is_repeated || (is_due && catalogue.statuses_of(directory_.self()) != statuses())) {
        entries.emplace_back("", encode(statuses()));
    }
    return entries;
}

void ServiceKeeper::send_publication() {
    OverlayPump::ServiceEntries entries = take_unpublished();
    auto replies = std::exchange(publish_replies_, {});
    const auto published = [self = self_, replies = std::move(replies),
                            entries](const Outcome<void>& outcome) {
        if (*self == nullptr) return;
        ServiceKeeper& us = **self;
        us.is_publishing_ = false;
        if (!outcome) {
            // The overlay does not run, or the disk is full: later.
            for (const auto& [id, content] : entries) {
                if (id.empty()) {
                    us.are_statuses_unpublished_ = true;
                } else {
                    us.unpublished_.insert(id);
                }
            }
            us.repair_timer_.arm(us.loop_.now() + kPublishRetry);
        }
        for (const Reply<void>& reply : replies) reply(outcome);
        const bool is_more =
            us.are_statuses_unpublished_ || us.must_repeat_statuses_ || !us.unpublished_.empty();
        if (outcome && (is_more || !us.publish_replies_.empty())) us.publish();
    };
    if (entries.empty()) return published({});
    ++counters_.publications;
    control_.on(
        overlay_,
        [entries](control::Overlay& overlay) {
            return static_cast<OverlayPump&>(overlay).publish_services(entries);
        },
        published);
}

/// Compares what the overlay has of this host with what it should have.
void ServiceKeeper::reconcile() {
    const service::Catalogue& catalogue = directory_.catalogue();
    if (!is_running_ || is_stopping_ || !catalogue.is_loaded()) return;
    const auto held = catalogue.instances_of(directory_.self());
    for (const auto& [id, own] : own_) {
        const auto found = held.find(id);
        if (found == held.end() || found->second != published(own)) unpublished_.insert(id);
    }
    for (const auto& [id, content] : held) {
        if (!own_.contains(id)) unpublished_.insert(id);
    }
    if (catalogue.statuses_of(directory_.self()) != statuses()) are_statuses_unpublished_ = true;
    if (unpublished_.empty() && !are_statuses_unpublished_) return;
    ++counters_.repairs;
    publish();
}

void ServiceKeeper::clean_up() {
    constexpr Duration kInterval = std::chrono::minutes(10);
    clean_up_timer_.arm(loop_.now() + kInterval);
    for (const service::EntryName& name : directory_.catalogue().abandoned(loop_.now())) {
        control_.on(
            overlay_,
            [key = service::key_of(name.host, name.id)](control::OverlayMap& overlay) {
                return overlay.erase_state(key, std::nullopt);
            },
            [](const Outcome<void>&) {});  // Refused: it is gone, or will be tried again.
    }
}

void ServiceKeeper::announce_restart() {
    if (std::exchange(is_stopping_, true) || !is_running_ || own_.empty()) return;
    auto last = statuses();
    last.is_restarting = true;
    control_.on(
        overlay_,
        [entries = OverlayPump::ServiceEntries{{"", encode(last)}}](control::Overlay& overlay) {
            return static_cast<OverlayPump&>(overlay).publish_services(entries);
        },
        [](const Outcome<void>&) {});
}

}  // namespace grapevine::daemon
