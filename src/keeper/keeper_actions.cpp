// Performs the actions of the registry. See keeper.hpp.

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/overloaded.hpp"
#include "keeper/keeper.hpp"

namespace grapevine::keeper {
namespace {

using service::Catalogue;
using service::Follower;
using service::Health;
using service::LocalServices;

void ignore_outcome(const Outcome<void>& /*outcome*/) {}

service::PortAnswer port_answer_in(const Health::Result& result) {
    using enum service::PortAnswer;
    if (is_available(result.status)) return accepts;
    return result.is_port_closed ? refuses : silent;
}

service::CheckAnswer check_answer_in(const Health::Result& result) {
    using enum service::CheckAnswer;
    constexpr std::uint16_t kUnauthorized = 401;
    constexpr std::uint16_t kForbidden = 403;
    constexpr std::uint16_t kNotFound = 404;
    if (result.http_status == kUnauthorized || result.http_status == kForbidden) return forbidden;
    // A check of Consul's clients follows redirects, but only its own daemon does that.
    if (is_available(result.status) || result.http_status / 100 == 3) return passes;
    return result.http_status == kNotFound ? not_found : fails;
}

}  // namespace

void Keeper::advance() {
    registry_.advance(moment());
    while (auto action = registry_.poll()) perform(*std::move(action));
    const std::uint64_t index = catalogue().indexes().all;
    if (std::exchange(woken_index_, index) != index) waiting_.wake({});
    readers_.advance();
    status_.advance();
    // A reader may just have looked a service up.
    driver_.wake_at(registry_.selector().has_news()
                        ? driver_.now()
                        : std::min(registry_.deadline(), readers_.deadline()));
    answer_waiting();
}

void Keeper::perform(service::Registry::Action action) {
    const auto report = [this](std::string kind, control::ServiceInstance& instance) {
        driver_.publish({std::move(kind),
                         std::make_shared<const control::ServiceInstance>(std::move(instance))});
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
                log(judged);
                if (!judged.expired_from.empty()) status_.note_expiry(judged.expired_from);
            },
            [&](const Catalogue::Retired& retired) { driver_.forget_member(retired.host); },
            [&](const Follower::Contact& contact) { driver_.contact(contact.address); },
            [&](service::Publisher::Write& write) {
                driver_.write_entries(std::move(write.entries),
                                      lifetime_.guard([this](const Outcome<void>& written) {
                                          registry_.publisher().written(driver_.now(), written);
                                          advance();
                                      }));
            },
            [&](const Follower::ReadMembers& read) {
                driver_.read_members(
                    lifetime_.guard([this, read](Outcome<std::vector<control::MemberView>> all) {
                        registry_.follower().take_members(driver_.now(), read.reading,
                                                          std::move(all));
                        advance();
                    }));
            },
            [&](const Follower::ReadEntries& read) {
                driver_.read_entries(
                    read.after,
                    lifetime_.guard([this, read](const Outcome<service::EntryPage>& page) {
                        registry_.follower().take_page(driver_.now(), read.reading, page);
                        advance();
                    }));
            },
            [&](const Follower::Continue&) {
                driver_.defer(lifetime_.guard([this] {
                    registry_.follower().go_on(driver_.now());
                    advance();
                }));
            },
            [&](Follower::Erase& erase) {
                // What is refused is still there at the next audit.
                driver_.write_entries(std::move(erase.entries), ignore_outcome);
            },
            [&](const Follower::Turned&) { waiting_.wake_all(); },
            [&](Catalogue::Changed& changed) { report("changed", changed.instance); },
            [&](Catalogue::Removed& removed) { report("removed", removed.instance); },
            [&](const Catalogue::Woken& woken) {
                waiting_.wake(woken.name);
                waiting_.wake(control::existence_changes(woken.name));
            },
            [&](const Catalogue::FailingChanged& changed) {
                waiting_.wake(control::failing_changes(changed.name));
            },
            [&](const Catalogue::ExpectationChanged& changed) {
                waiting_.wake(control::existence_changes(changed.name));
            },
            [&](service::Selector::WatchPaths& wanted) {
                driver_.watch_paths(std::move(wanted.hosts));
            },
            [&](const service::Selector::Shift& shift) { status_.note(shift); },
            [&](const control::Eviction& eviction) {
                readers_.note_eviction(eviction.host);
                status_.note(eviction);
            },
            [&](const service::Probes::Ask& ask) { probe(ask); },
            [&](service::AddressFinder::Try& wanted) {
                driver_.try_addresses(
                    std::move(wanted.hosts),
                    lifetime_.guard([this](const Outcome<service::AnsweredAddresses>& answered) {
                        // What is refused is tried again in the next round.
                        if (!answered) return;
                        registry_.addresses().take(driver_.now(), *answered);
                        advance();
                    }));
            },
            [&](const service::Registry::Remember& remember) {
                // A failure shows as the condition disk_failing.
                driver_.store(remember.batch, ignore_outcome);
            },
        },
        action);
}

void Keeper::log(const LocalServices::Judged& judged) {
    std::string what = "has ended and is forgotten";
    if (judged.status) what = fmt::format("is {}", to_string(*judged.status));
    if (judged.is_displaced) what = "is removed, because a file needs its place";
    driver_.log(judged.is_displaced ? control::Severity::error : control::Severity::info,
                "services", fmt::format("overlay '{}': '{}' {}", overlay_, judged.id, what));
}

void Keeper::store(const LocalServices::Store& store) {
    last_storing_ = store.number;
    const auto stored =
        lifetime_.guard([this, number = store.number](const Outcome<void>& written) {
            registry_.local().stored(moment(), number, written.has_value());
            if (last_storing_ == number) last_storing_.reset();
            std::vector<Reply<void>> refused;
            std::erase_if(commands_, [&](Command& command) {
                if (command.storing != number) return false;
                command.storing.reset();
                if (written || !command.needs_disk) return false;
                refused.push_back(std::move(command.reply));
                return true;
            });
            advance();
            for (const Reply<void>& reply : refused) reply(written);
        });
    driver_.store(store.batch, stored);
}

void Keeper::watch(const LocalServices::Watch& watch) {
    watches_.erase(watch.id);
    if (!watch.process) return;
    const service::Registration* const known = registry_.local().find(watch.id);
    // Its successor has registered before the stored process was looked for.
    if (watch.is_inherited && known != nullptr && known->process != watch.process) return;
    const auto ended = [this, id = watch.id](std::string output) {
        registry_.local().process_ended(moment(), id, std::move(output));
        advance();
    };
    const auto missing = [this, id = watch.id] {
        const service::Registration* const gone = registry_.local().find(id);
        const bool is_open = gone != nullptr && gone->spec.port != 0 &&
                             driver_.is_listening(address_of(gone->spec), gone->spec.port) == true;
        registry_.local().process_missing(
            moment(), id, is_open ? LocalServices::Port::open : LocalServices::Port::closed);
        advance();
    };
    const service::Process& process = *watch.process;
    auto opened = driver_.watch_process(process, [this, ended, missing, pid = process.pid] {
        if (has_just_woken()) return missing();
        ended(fmt::format("process {} has ended", pid));
    });
    if (opened) return (void)watches_.emplace(watch.id, *std::move(opened));
    if (!watch.is_inherited || known == nullptr) return ended(opened.error().message);
    missing();
}

std::string Keeper::address_of(const control::ServiceSpec& spec) const {
    if (!spec.address.empty()) return spec.address;
    const service::HostDescription* const own = catalogue().own_description();
    const bool is_known = own != nullptr && !own->addresses.empty();
    return is_known ? ip_to_string(own->addresses.front()) : "127.0.0.1";
}

void Keeper::probe(const service::Probes::Ask& ask) {
    const auto done = lifetime_.guard([this, ask](const Health::Result& result) {
        if (ask.check) {
            registry_.selector().take_answer(driver_.now(), ask, check_answer_in(result));
        } else {
            registry_.selector().take_answer(driver_.now(), ask, port_answer_in(result));
        }
        advance();
    });
    if (!driver_.probe(ask, done)) registry_.selector().not_tried(ask);
}

void Keeper::run_slow_probes() {
    for (const service::Probes::Ask& ask : readers_.slow_probes().tick(driver_.now())) {
        // The next tick reads the result.
        const auto done = lifetime_.guard([this, ask](const Health::Result& result) {
            readers_.slow_probes().answered(ask, port_answer_in(result));
        });
        if (!driver_.probe(ask, done)) readers_.slow_probes().answered(ask, std::nullopt);
    }
}

void Keeper::look_at_own_ports() {
    const auto own = catalogue().host_table().records().find(registry_.self());
    if (own == catalogue().host_table().records().end()) return;
    std::vector<service::OwnPorts::Instance> instances;
    for (const auto& [id, record] : own->second.instances) {
        const service::Registration* const registered = registry_.local().find(id);
        if (registered == nullptr || registered->spec.port == 0 || registered->spec.is_external)
            continue;
        const service::Status status = record.standing.status;
        // A firewall can forward the port to loopback. A check that passes there shows that.
        const bool is_reached = record.is_tcp && is_available(status);
        instances.push_back({.id = id,
                             .number = registered->number,
                             .address = address_of(registered->spec),
                             .port = registered->spec.port,
                             .has_own_address = !registered->spec.address.empty(),
                             .is_published_as_tcp = record.is_tcp,
                             .is_excused = is_reached || status == service::Status::maintenance});
    }
    const auto listening = own_ports_.tick(driver_.now(), std::move(instances),
                                           {[this](const std::string& address, std::uint64_t port) {
                                                return driver_.is_listening(address, port) == true;
                                            },
                                            [this](const std::string& address) {
                                                return driver_.check_scope().is_this_host(address);
                                            }});
    for (const std::string& id : listening) registry_.local().listener_seen(moment(), id);
    registry_.set_tcp(own_ports_.tcp_numbers());
}

std::optional<Health::Result> Keeper::look_at_listener(const control::ServiceSpec& spec) const {
    if (spec.address.empty() && catalogue().own_description() == nullptr) return std::nullopt;
    const std::string address = address_of(spec);
    return driver_.is_listening(address, spec.port).transform([&](bool is_there) {
        const std::string place = fmt::format("on port {} at {}", spec.port, address);
        if (is_there) return Health::Result{service::Status::passing, "a program listens " + place};
        return Health::Result{.status = service::Status::critical,
                              .output = fmt::format("no program listens {} any more; start it, or "
                                                    "register the instance again if it has moved",
                                                    place),
                              .is_port_closed = true};
    });
}

void Keeper::run_check(const Health::Run& run) {
    const service::Registration* const registration = registry_.local().find(run.service);
    if (registration != nullptr && registration->spec.checks.empty())
        return registry_.local().ran(moment(), run, look_at_listener(registration->spec));
    const bool is_there = registration != nullptr && run.check < registration->spec.checks.size();
    if (!is_there) return registry_.local().ran(moment(), run, std::nullopt);
    const auto done = lifetime_.guard([this, run](Health::Result result) {
        if (result.status == service::Status::critical) ++checks_failed_;
        registry_.local().ran(moment(), run, std::move(result));
        advance();
    });
    if (!driver_.run_check(*registration, run.check, address_of(registration->spec), done))
        return registry_.local().ran(moment(), run, std::nullopt);
    ++checks_;
}

void Keeper::answer_waiting() {
    // First collected, because an answer can lead to the next request.
    std::vector<std::function<void()>> answers;
    std::erase_if(commands_, [&](const Command& command) {
        if (command.is_restore && registry_.local().is_restoring()) return false;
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

}  // namespace grapevine::keeper
