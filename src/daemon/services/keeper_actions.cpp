// Performs the actions of the registry. See keeper.hpp.

#include <fmt/core.h>
#include <utility>

#include "base/overloaded.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/services/keeper.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

using service::Catalogue;
using service::Follower;
using service::Health;
using service::LocalServices;

auto writing(service::EntryWrites entries) {
    return [entries = std::move(entries)](control::Overlay& overlay) {
        return as_pump(overlay).write_services(entries);
    };
}

}  // namespace

void ServiceKeeper::drain() {
    registry_.advance(moment());
    while (auto action = registry_.poll()) perform(*std::move(action));
    const std::uint64_t index = catalogue().indexes().all;
    if (std::exchange(woken_index_, index) != index) readers_.wake({});
    timer_.arm(registry_.deadline());
    desk_.advance();
    status_.advance();
    answer_waiting();
}

void ServiceKeeper::perform(service::Registry::Action action) {
    const auto report = [this](std::string kind, control::ServiceInstance& instance) {
        control::LogItem::Service item{
            std::move(kind), std::make_shared<const control::ServiceInstance>(std::move(instance))};
        log_->append(host_.loop.now(), {0, runtime::wall_now(), std::move(item)});
    };
    std::visit(
        Overloaded{
            [&](const LocalServices::Store& wanted) { store(wanted); },
            [&](const LocalServices::Watch& wanted) { watch(wanted); },
            [&](const Health::Run& run) { run_check(run); },
            [&](const LocalServices::Tell& tell) {
                const auto found = holders_.find(tell.holder);
                if (found == holders_.end()) return;
                if (const auto holder = found->second.lock()) (*holder)(tell.news);
            },
            [&](const LocalServices::Judged& judged) {
                if (judged.is_displaced) {
                    return runtime::log::error(
                        "services", "overlay '{}': '{}' is removed, because a file needs its place",
                        overlay_, judged.id);
                }
                runtime::log::info("services", "overlay '{}': '{}' {}", overlay_, judged.id,
                                   judged.status ? fmt::format("is {}", to_string(*judged.status))
                                                 : "has ended and is forgotten");
            },
            [&](service::Publisher::Write& write) {
                host_.control.on(overlay_, writing(std::move(write.entries)),
                                 lifetime_.guard([this](const Outcome<void>& written) {
                                     registry_.publisher().written(host_.loop.now(), written);
                                     drain();
                                 }));
            },
            [&](const Follower::ReadMembers& read) {
                host_.control.on(
                    overlay_, control::kListMembers,
                    lifetime_.guard(
                        [this, read](const Outcome<std::vector<control::MemberView>>& all) {
                            registry_.follower().take_members(host_.loop.now(), read.reading, all);
                            drain();
                        }));
            },
            [&](const Follower::ReadEntries& read) {
                host_.control.on(
                    overlay_,
                    [read](control::Overlay& overlay) {
                        return as_pump(overlay).read_services(read.after);
                    },
                    lifetime_.guard([this, read](const Outcome<service::EntryPage>& page) {
                        registry_.follower().take_page(host_.loop.now(), read.reading, page);
                        drain();
                    }));
            },
            [&](Follower::Erase& erase) {
                // What is refused is still there at the next audit.
                host_.control.on(overlay_, writing(std::move(erase.entries)),
                                 [](const Outcome<void>&) {});
            },
            [&](const Follower::Turned&) { readers_.wake_all(); },
            [&](Catalogue::Changed& changed) { report("changed", changed.instance); },
            [&](Catalogue::Removed& removed) { report("removed", removed.instance); },
            [&](const Catalogue::Woken& woken) { readers_.wake(woken.name); },
            [&](service::Selector::WatchPaths& wanted) {
                // Refused: the overlay does not run. It gets the hosts again when it starts.
                host_.control.on(
                    overlay_,
                    [hosts = std::move(wanted.hosts)](control::Overlay& overlay) -> Outcome<void> {
                        as_pump(overlay).watch_paths(hosts);
                        return {};
                    },
                    [](const Outcome<void>&) {});
            },
            [&](const service::Selector::Shift& shift) { status_.note(shift); },
            [&](const service::Registry::Remember& remember) {
                // A failure shows as the condition disk_failing.
                host_.store.write(remember.batch, [](const Outcome<void>&) {});
            },
        },
        action);
}

void ServiceKeeper::store(const LocalServices::Store& store) {
    last_storing_ = store.number;
    const auto stored =
        lifetime_.guard([this, number = store.number](const Outcome<void>& written) {
            registry_.local().stored(moment(), number, written.has_value());
            if (last_storing_ == number) last_storing_.reset();
            std::vector<Reply<void>> refused;
            std::erase_if(commands_, [&](Command& command) {
                if (command.storing != number) return false;
                command.storing.reset();
                if (!written) refused.push_back(std::move(command.reply));
                return !written;
            });
            drain();
            for (const Reply<void>& reply : refused) reply(written);
        });
    host_.store.write(store.batch, [&loop = host_.loop, stored](Outcome<void> written) {
        loop.post([stored, written = std::move(written)] { stored(written); });
    });
}

void ServiceKeeper::watch(const LocalServices::Watch& watch) {
    watches_.erase(watch.id);
    if (!watch.process) return;
    const auto ended = [this, id = watch.id](std::string output) {
        registry_.local().process_ended(moment(), id, std::move(output));
        drain();
    };
    const service::Process& process = *watch.process;
    auto opened = runtime::ProcessWatch::open(
        host_.loop, {.pid = process.pid, .started = process.started, .boot = process.boot},
        [ended, pid = process.pid] { ended(fmt::format("process {} has ended", pid)); });
    if (!opened) return ended(opened.error().message);
    watches_.emplace(watch.id, *std::move(opened));
}

void ServiceKeeper::run_check(const Health::Run& run) {
    const service::Registration* const registration = registry_.local().find(run.service);
    const bool is_there = registration != nullptr && run.check < registration->spec.checks.size();
    if (!is_there || !host_.prober.start())
        return registry_.local().ran(moment(), run, std::nullopt);
    const control::ServiceSpec& spec = registration->spec;
    std::string address = spec.address;
    if (address.empty()) {
        const service::HostDescription* const own = catalogue().own_description();
        const bool is_known = own != nullptr && !own->addresses.empty();
        address = is_known ? ip_to_string(own->addresses.front()) : "127.0.0.1";
    }
    ++checks_;
    Prober::Target target{address, spec.port, overlay_, std::nullopt};
    if (!registration->is_file) target.registrant = registration->by;
    host_.prober.run(spec.checks[run.check], target,
                     lifetime_.guard([this, run](Health::Result result) {
                         if (result.status == service::Status::critical) ++checks_failed_;
                         registry_.local().ran(moment(), run, std::move(result));
                         drain();
                     }));
}

void ServiceKeeper::answer_waiting() {
    // First collected, because an answer can lead to the next request.
    std::vector<std::function<void()>> answers;
    std::erase_if(commands_, [&](const Command& command) {
        const auto outcome =
            command.storing ? std::nullopt : registry_.publication_of(command.version);
        if (outcome)
            answers.emplace_back([reply = command.reply, done = *outcome] { reply(done); });
        return outcome.has_value();
    });
    std::erase_if(checking_, [&](const Checking& checking) {
        if (!registry_.local().health().has_run_since(checking.id, checking.since)) return false;
        answers.emplace_back([reply = checking.reply, own = find_own(checking.id)] { reply(own); });
        return true;
    });
    for (const auto& answer : answers) answer();
}

}  // namespace grapevine::daemon
