#include "sim/service_daemon.hpp"

#include <fmt/core.h>
#include <utility>

#include "base/overloaded.hpp"
#include "overlay/services.hpp"
#include "sim/dice.hpp"
#include "sim/trace.hpp"

namespace grapevine::sim {
namespace {

using control::LogItem;
using service::Follower;
using service::Registry;

service::ServiceStore store_of(const World& world, HostIndex host,
                               const service::TimeBase& machine) {
    return {world.overlay(host).settings().name, machine};
}

service::StoredServices stored_on(World& world, HostIndex host, const service::TimeBase& machine) {
    const service::ServiceStore store = store_of(world, host, machine);
    const Disk& disk = world.disk(host);
    return store.load({{}, world.wall(host)}, {.instances = disk.read(store.instances_bucket()),
                                               .hosts = disk.read(store.hosts_bucket()),
                                               .drain = disk.read(store.drain_bucket())});
}

}  // namespace

control::MemberView member_view_of(const protocol::Member& member, Instant now) {
    control::MemberView view;
    view.id = member.record->member;
    view.name = member.record->name;
    view.status = member.status == wire::Status::alive     ? control::MemberStatus::alive
                  : member.status == wire::Status::suspect ? control::MemberStatus::suspect
                  : member.status == wire::Status::dead    ? control::MemberStatus::dead
                                                           : control::MemberStatus::left;
    view.addresses = member.record->addresses;
    for (const wire::Label& label : member.record->labels)
        view.labels.emplace_back(label.key, label.value);
    view.status_age_ms = (now - member.since) / std::chrono::milliseconds(1);
    return view;
}

ServiceDaemon::ServiceDaemon(World& world, HostIndex host, const service::TimeBase& machine,
                             std::function<void(std::string)> report, Twin twin)
    : world_(world),
      host_(host),
      report_(std::move(report)),
      twin_(std::move(twin)),
      registry_(moment(), world.overlay(host).settings().name, store_of(world, host, machine),
                stored_on(world, host, machine), random_.next()) {}

service::Moment ServiceDaemon::moment() const {
    return {Instant(world_.now() - started_), world_.wall(host_)};
}

// -- The queue --

void ServiceDaemon::post(std::function<void()> task) {
    using namespace std::chrono_literals;
    queue_.push_back(std::move(task));
    const Duration delay = between(random_, 0ms, random_.chance(0.02) ? 200ms : 1ms);
    world_.at(world_.now() + delay, lifetime_.guard([this] { run_next(); }));
}

void ServiceDaemon::run_next() {
    if (is_paused()) return world_.at(paused_until_, lifetime_.guard([this] { run_next(); }));
    if (queue_.empty()) return;
    const std::function<void()> task = std::move(queue_.front());
    queue_.pop_front();
    task();
}

void ServiceDaemon::catch_up() {
    while (!queue_.empty() && !is_paused()) run_next();
}

void ServiceDaemon::pause(Duration duration) {
    paused_until_ = std::max(paused_until_, world_.now() + duration);
    world_.stall(host_, duration);
}

// -- The overlay --

void ServiceDaemon::overlay_started() {
    told_.clear();
    is_overlay_running_ = true;
    post([this] {
        if (!is_overlay_running_) return;
        input([&](Registry& registry, service::Moment moment) {
            registry.start(moment.now, world_.member_of(host_), /*has_seeds=*/true);
        });
    });
}

void ServiceDaemon::overlay_left() {
    is_overlay_running_ = false;
    input([](Registry& registry, service::Moment) {
        registry.follower().stop({Refusal::Code::unavailable, "it has left", "", ""});
    });
}

void ServiceDaemon::take(const overlay::Overlay::Action& action) {
    using overlay::Overlay;
    const Instant now = world_.clock(host_);
    for (const protocol::MemberChange& change : changes_of(action)) {
        told_[change.member.record->member] = change.member.status;
        LogItem::Member news{control::MemberEvent::updated, member_view_of(change.member, now)};
        news.member.is_refused = change.is_refused;
        if (change.kind == protocol::MemberChange::Kind::forgotten)
            news.kind = control::MemberEvent::forgotten;
        post_news(std::move(news));
    }
    if (const auto* const changed = std::get_if<Overlay::StateChanged>(&action)) {
        for (const std::string& key : changed->keys)
            post_news(overlay::service_news(world_.overlay(host_), now, key));
    } else if (std::holds_alternative<Overlay::StateReloaded>(action)) {
        post_news(LogItem::StateReload{});
    } else if (const auto* const view = std::get_if<Overlay::ViewSettled>(&action)) {
        post_news(LogItem::View{view->size, {}});
    }
}

std::vector<control::ServiceInstance> ServiceDaemon::choose(const std::string& name) {
    std::vector<control::ServiceInstance> used;
    input([&](Registry& registry, service::Moment moment) {
        if (const auto verdicts = overlay::path_verdicts(world_.overlay(host_), paths_version_))
            registry.selector().take_verdicts(moment.now, *verdicts);
        registry.advance(moment);
        const auto outlook = registry.selector().read(moment.now, name);
        const auto list = registry.catalogue().find(name);
        std::vector<const control::ServiceRow*> rows;
        for (const auto& row : list->rows()) rows.push_back(row.get());
        for (const control::ServiceRow* row :
             control::Choice(*outlook, outlook->policy, rows).used())
            used.push_back(row->instance);
    });
    return used;
}

void ServiceDaemon::post_news(LogItem::What news) {
    const bool is_lost = news_to_lose_ > 0;
    if (is_lost) --news_to_lose_;
    post([this, is_lost, news = std::move(news)] {
        input([&](Registry& registry, service::Moment moment) {
            if (is_lost) return registry.follower().read_again();
            registry.follower().note(moment.now, news);
        });
    });
}

template <typename T>
void ServiceDaemon::ask(std::function<Outcome<T>(overlay::Overlay&, Instant)> question,
                        std::function<void(Registry&, Instant, const Outcome<T>&)> answer) {
    post([this, question = std::move(question), answer = std::move(answer)] {
        const Outcome<T> outcome = is_overlay_running_
                                       ? world_.command(host_, "services", question)
                                       : refuse(Refusal::Code::unavailable, "it does not run", "");
        post([this, answer, outcome] {
            input(
                [&](Registry& registry, service::Moment at) { answer(registry, at.now, outcome); });
        });
    });
}

// -- The registry --

void ServiceDaemon::input(const std::function<void(Registry&, service::Moment)>& call) {
    call(registry_, moment());
    registry_.advance(moment());
    while (auto action = registry_.poll()) perform(*std::move(action));
    arm();
    compare_with_twin();
}

void ServiceDaemon::perform(Registry::Action action) {
    using Members = std::vector<control::MemberView>;
    const auto writing = [](service::EntryWrites entries) {
        return [entries = std::move(entries)](overlay::Overlay& overlay, Instant now) {
            return overlay::write_services(overlay, now, entries);
        };
    };
    std::visit(
        Overloaded{
            [&](const service::LocalServices::Store& store) {
                world_.disk(host_).apply(store.batch);
                registry_.local().stored(moment(), store.number, /*is_written=*/true);
            },
            [&](const Registry::Remember& remember) { world_.disk(host_).apply(remember.batch); },
            [&](service::Publisher::Write& write) {
                ask<void>(writing(std::move(write.entries)),
                          [](Registry& registry, Instant now, const Outcome<void>& written) {
                              registry.publisher().written(now, written);
                          });
            },
            [&](Follower::Erase& erase) {
                ask<void>(writing(std::move(erase.entries)), [](auto&&...) {});
            },
            [&](const Follower::ReadMembers& read) {
                ask<Members>(
                    [](const overlay::Overlay& overlay, Instant now) {
                        Members members;
                        overlay.node().membership().for_each([&](const protocol::Member& member) {
                            members.push_back(member_view_of(member, now));
                        });
                        return members;
                    },
                    [read](Registry& registry, Instant now, const Outcome<Members>& members) {
                        registry.follower().take_members(now, read.reading, members);
                    });
            },
            [&](const Follower::ReadEntries& read) {
                ask<service::EntryPage>(
                    [read](const overlay::Overlay& overlay, Instant now) {
                        return overlay::read_services(overlay, now, read.after);
                    },
                    [read](Registry& registry, Instant now,
                           const Outcome<service::EntryPage>& page) {
                        registry.follower().take_page(now, read.reading, page);
                    });
            },
            [&](service::Selector::WatchPaths& wanted) {
                ask<void>(
                    [hosts = std::move(wanted.hosts)](overlay::Overlay& overlay,
                                                      Instant now) -> Outcome<void> {
                        overlay::watch_paths(overlay, now, hosts);
                        return {};
                    },
                    [](auto&&...) {});
            },
            [](const auto& /*for readers, applications and the log*/) {},
        },
        action);
}

void ServiceDaemon::arm() {
    const Instant deadline = registry_.deadline();
    if (deadline == kNever) return;
    const Moment due = std::max(started_ + deadline.time_since_epoch(), paused_until_);
    if (due >= armed_at_) return;
    armed_at_ = due;
    world_.at(due, lifetime_.guard([this, due] {
        if (armed_at_ != due) return;
        armed_at_ = kEndOfTime;
        if (is_paused()) return arm();
        input([](Registry&, service::Moment) {});
        if (registry_.deadline() > moment().now) return;
        report_(fmt::format("m{} has a deadline that does not move", host_));
        armed_at_ = Moment();
    }));
}

void ServiceDaemon::compare_with_twin() {
    if (registry_.follower().repairs() > 0)
        report_(fmt::format("an audit of m{} has found a difference", host_));
    if (!twin_) return;
    if (!is_overlay_running_ || !queue_.empty() || !registry_.follower().is_current()) return;
    const protocol::Node& node = world_.overlay(host_).node();
    for (const auto& [id, status] : told_) {
        // A death that waits to be reported with others.
        const protocol::Member* const member = node.membership().find(id);
        if (member != nullptr && member->status != status) return;
    }
    const std::string difference = twin_(node, world_.clock(host_), registry_.catalogue());
    if (!difference.empty()) report_(fmt::format("the catalogue of m{}: {}", host_, difference));
}

}  // namespace grapevine::sim
