#include "sim/keeper_driver.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <utility>

#include "base/query_names.hpp"
#include "overlay/services.hpp"
#include "protocol/query/query.hpp"
#include "sim/dice.hpp"
#include "sim/trace.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;
using control::LogItem;
using overlay::Overlay;

keeper::Keeper::Start start_of(World& world, HostIndex host, const Computer& computer,
                               std::uint64_t seed) {
    const std::string& name = world.overlay(host).settings().name;
    const service::ServiceStore layout(
        name, {std::to_string(computer.boots), world.now() - computer.booted});
    const Disk& disk = world.disk(host);
    return {name, layout,
            layout.load({{}, world.wall(host)}, {.instances = disk.read(layout.instances_bucket()),
                                                 .hosts = disk.read(layout.hosts_bucket()),
                                                 .drain = disk.read(layout.drain_bucket()),
                                                 .readers = disk.read(layout.readers_bucket())}),
            disk.read(status::History::bucket_of(name)), seed};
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

KeeperDriver::KeeperDriver(World& world, HostIndex host, const Computer& computer)
    : world_(world),
      host_(host),
      computer_(computer),
      keeper_(*this, start_of(world, host, computer, random_.next())) {
    overlay_started();
    after(1s, [this] { tick(); });
}

std::vector<control::ServiceInstance> KeeperDriver::choose(const std::string& name) {
    tell_paths();
    const auto outlook = keeper_.outlook(name);
    keeper_.readers().note_caller(name, {}, control::Asking::once, {});
    const control::ServiceView view = keeper_.find(name);
    std::vector<const control::ServiceRow*> rows;
    rows.reserve(view.list->rows().size());
    for (const auto& row : view.list->rows()) rows.push_back(row.get());
    const control::Choice choice(*outlook, outlook->policy, rows);
    std::vector<control::ServiceInstance> used;
    for (const control::ServiceRow* row : choice.used()) used.push_back(row->instance);
    return used;
}

// -- Time --

void KeeperDriver::after(Duration delay, Task task) {
    world_.at(world_.now() + delay, lifetime_.guard([this, task = std::move(task)] {
        if (is_paused()) return after(paused_until_ - world_.now(), task);
        task();
        keeper_.check_invariants();
        if (on_current_ && is_current()) on_current_();
    }));
}

void KeeperDriver::post(Task task) {
    queue_.push_back(std::move(task));
    after(between(random_, 0ms, random_.chance(0.02) ? 200ms : 1ms), [this] { run_next(); });
}

void KeeperDriver::run_next() {
    if (queue_.empty()) return;
    const Task task = std::move(queue_.front());
    queue_.pop_front();
    task();
}

void KeeperDriver::wake_at(Instant deadline) {
    // An earlier call of `advance` does no harm, and asks again.
    if (deadline >= armed_at_) return;
    armed_at_ = deadline;
    after(deadline - now(), [this, deadline] {
        if (armed_at_ != deadline) return;
        armed_at_ = kNever;
        keeper_.advance();
        assert(armed_at_ > now() && "a deadline that does not move");
    });
}

void KeeperDriver::pause(Duration duration) {
    paused_until_ = std::max(paused_until_, world_.now() + duration);
    world_.stall(host_, duration);
}

void KeeperDriver::tick() {
    after(1s, [this] { tick(); });
    if (!is_overlay_running_) return;
    if (world_.overlay(host_).twins().yielded_to()) return renew(World::Identity::fresh);
    tell_paths();
    tell_surroundings();
}

// -- The machine --

void KeeperDriver::store(const storage::Batch& batch, Reply<void> done) {
    writes_.emplace_back(batch, std::move(done));
    if (writes_.size() == 1 && computer_.disk_delay == 0s) return finish_write();
    after(between(random_, 0s, computer_.disk_delay), [this] { finish_write(); });
}

void KeeperDriver::finish_write() {
    const auto& [batch, reply] = writes_.front();
    has_write_failed_ = computer_.is_disk_full;
    Outcome<void> outcome;
    if (has_write_failed_) {
        outcome = refuse(Refusal::Code::unavailable, "the disk is full", "");
    } else {
        world_.disk(host_).apply(batch);
    }
    post([done = reply, outcome] { done(outcome); });
    writes_.pop_front();
}

bool KeeperDriver::run_check(const service::Registration& instance, std::size_t check,
                             const std::string& /*address*/,
                             std::function<void(service::Health::Result)> done) {
    answer(computer_.port_of(instance.spec), instance.spec.checks[check], std::move(done));
    return true;
}

bool KeeperDriver::probe(const service::Probes::Ask& ask,
                         std::function<void(service::Health::Result)> done) {
    using enum Computer::Port;
    if (ask.check) {
        const std::string& url = ask.check->target;
        const std::size_t slash = std::min(url.find('/', url.rfind(':')), url.size());
        answer(computer_.get(ask.address, ask.port, url.substr(slash)), *ask.check,
               std::move(done));
        return true;
    }
    constexpr std::array kByAnswer = {working, closed, silent};
    answer(kByAnswer.at(static_cast<std::size_t>(computer_.connect(ask.address, ask.port))),
           {.timeout_ms = service::kProbeTimeout / 1ms}, std::move(done));
    return true;
}

void KeeperDriver::answer(Computer::Port port, const control::ServiceCheck& check,
                          std::function<void(service::Health::Result)> done) {
    using enum Computer::Port;
    const service::Health::Result result{
        .status = port == working ? service::Status::passing : service::Status::critical,
        .output = port == working ? "it works" : "it fails",
        .is_port_closed = port == closed,
        .has_timed_out = port == silent,
        .http_status = static_cast<std::uint16_t>(port == unknown_path ? 404 : 0)};
    after(port == silent ? static_cast<std::int64_t>(check.timeout_ms) * 1ms
                         : between(random_, 0ms, 20ms),
          [done = std::move(done), result] { done(result); });
}

service::Process KeeperDriver::identify_process(std::int64_t pid) const {
    return {.pid = pid, .started = 1, .boot = std::to_string(computer_.boots)};
}

Outcome<keeper::Driver::Handle> KeeperDriver::watch_process(const service::Process& process,
                                                            Task ended) {
    if (!computer_.processes.contains(process.pid) ||
        process.boot != std::to_string(computer_.boots))
        return refuse(Refusal::Code::not_found, "the process has ended", "");
    auto watch = std::make_shared<Task>(std::move(ended));
    watches_.emplace(process.pid, watch);
    return watch;
}

void KeeperDriver::process_ended(std::int64_t pid) {
    while (const auto found = watches_.extract(pid)) {
        defer([watch = found.mapped()] {
            if (const auto ended = watch.lock()) (*ended)();
        });
    }
}

/// Simulated checks have a path or a port, and name no host.
keeper::CheckScope KeeperDriver::check_scope() const {
    return {{},
            [](const std::string&) { return false; },
            [](const std::string& url) -> Outcome<std::string> { return url; }};
}

Duration KeeperDriver::reader_delay() const {
    return 2s;  // The default of the daemon.
}

// -- The life of the overlay --

void KeeperDriver::overlay_started() {
    told_.clear();
    overlay_watch_ = overlay::OverlayWatch(world_.clock(host_));
    overlay_conditions_.clear();
    path_reporter_ = {};
    is_overlay_running_ = true;
    post([this] {
        for (const auto& [number, open] : std::exchange(questions_, {})) {
            if (const auto question = open.lock()) question->ended();
        }
        if (!is_overlay_running_) return;
        keeper_.start(world_.member_of(host_), !world_.overlay(host_).settings().seeds.empty());
        tell_surroundings();
    });
}

void KeeperDriver::renew(World::Identity identity) {
    world_.kill(host_, Crash::process);
    world_.start(host_, identity);
    overlay_started();
}

void KeeperDriver::leave() {
    keeper_.announce_leave();
    while (!queue_.empty()) run_next();
    is_overlay_running_ = false;
    keeper_.stop({Refusal::Code::unavailable, "it has left", "", ""});
    world_.leave(host_);
}

void KeeperDriver::terminate() {
    keeper_.announce_restart(computer_.is_shutting_down ? service::Ending::machine
                                                        : service::Ending::daemon);
    while (!queue_.empty()) run_next();
    while (!writes_.empty()) finish_write();
    is_overlay_running_ = false;
    world_.leave(host_);
}

// -- News of the overlay --

void KeeperDriver::take(const overlay::Overlay::Action& action) {
    if (!is_overlay_running_) return;
    take_query(action);
    const Instant now = world_.clock(host_);
    for (const protocol::MemberChange& change : changes_of(action)) {
        told_[change.member.record->member] = change.member.status;
        LogItem::Member news{control::MemberEvent::updated, member_view_of(change.member, now)};
        news.member.is_refused = change.is_refused;
        if (change.kind == protocol::MemberChange::Kind::forgotten)
            news.kind = control::MemberEvent::forgotten;
        post_news({std::move(news)});
    }
    if (const auto* const changed = std::get_if<Overlay::StateChanged>(&action)) {
        std::vector<LogItem::What> news;
        news.reserve(changed->keys.size());
        for (const std::string& key : changed->keys)
            news.emplace_back(overlay::service_news(world_.overlay(host_), now, key));
        post_news(std::move(news));
    } else if (std::holds_alternative<Overlay::StateReloaded>(action)) {
        post_news({LogItem::StateReload{}});
    } else if (const auto* const view = std::get_if<Overlay::ViewSettled>(&action)) {
        post_news({LogItem::View{view->size, {}}});
    }
}

void KeeperDriver::post_news(std::vector<LogItem::What> news) {
    const bool is_whole = news_to_lose_ == 0;
    std::vector<LogItem> items;
    for (LogItem::What& each : news) {
        if (news_to_lose_ > 0) {
            --news_to_lose_;
        } else {
            items.push_back({0, world_.wall(host_), std::move(each)});
        }
    }
    post([this, items = std::move(items), is_whole]() mutable {
        keeper_.take_news(items, is_whole);
    });
}

void KeeperDriver::tell_paths() {
    if (!is_overlay_running_) return;
    if (const auto report = path_reporter_.look(world_.clock(host_), world_.overlay(host_)))
        keeper_.take_paths(*report);
}

void KeeperDriver::tell_surroundings() {
    const Overlay& overlay = world_.overlay(host_);
    const overlay::Settings& settings = overlay.settings();
    const Instant clock = world_.clock(host_);
    keeper::Surroundings found{settings.member_name, settings.protocol.zone_label, computer_.policy,
                               overlay.node().clock().clocks().correction_ms()};
    if (auto present = overlay_watch_.look(clock, overlay, Network::endpoint_of(host_)))
        overlay_conditions_ = *std::move(present);
    found.conditions = overlay_conditions_;
    if (has_write_failed_ && computer_.is_disk_full)
        found.conditions.push_back(
            {control::ConditionKind::disk_failing, {}, "the disk takes no writes", ""});
    keeper_.add_conditions(found.conditions);
    found.is_ephemeral = computer_.is_ephemeral;
    keeper_.tick(found);
}

bool KeeperDriver::is_current() const {
    if (!is_overlay_running_ || !queue_.empty() || !keeper_.registry().follower().is_current())
        return false;
    // A death can wait to be reported with others.
    return std::ranges::all_of(told_, [this](const auto& told) {
        const protocol::Member* const member = world_.membership(host_).find(told.first);
        return member == nullptr || member->status == told.second;
    });
}

// -- Questions to the overlay --

template <typename T>
void KeeperDriver::ask(std::function<Outcome<T>(Overlay&, Instant)> question, Reply<T> done) {
    post([this, question = std::move(question), done = std::move(done)] {
        Outcome<T> outcome = is_overlay_running_
                                 ? world_.command(host_, "services", question)
                                 : refuse(Refusal::Code::unavailable, "it does not run", "");
        if (done) post([done, outcome = std::move(outcome)] { done(outcome); });
    });
}

void KeeperDriver::read_members(TakeMembers done) {
    const auto list = [](const Overlay& overlay, Instant clock) {
        std::vector<control::MemberView> members;
        overlay.node().membership().for_each([&](const protocol::Member& member) {
            members.push_back(member_view_of(member, clock));
        });
        return members;
    };
    ask<std::vector<control::MemberView>>(list, std::move(done));
}

void KeeperDriver::read_entries(const std::string& after, Reply<service::EntryPage> done) {
    ask<service::EntryPage>(
        [this, after](const Overlay& overlay, Instant clock) {
            return overlay::read_services(overlay, clock, Network::endpoint_of(host_), after);
        },
        std::move(done));
}

void KeeperDriver::write_entries(service::EntryWrites entries, Reply<void> done) {
    ask<void>(
        [entries = std::move(entries)](Overlay& overlay, Instant clock) {
            return overlay::write_services(overlay, clock, entries);
        },
        std::move(done));
}

void KeeperDriver::watch_paths(std::vector<MemberId> hosts) {
    ask<void>(
        [hosts = std::move(hosts)](Overlay& overlay, Instant clock) -> Outcome<void> {
            overlay::watch_paths(overlay, clock, hosts);
            return {};
        },
        {});
}

void KeeperDriver::forget_member(MemberId member) {
    ask<void>([member](Overlay& overlay,
                       Instant clock) { return overlay.node(clock)->forget(clock, member); },
              {});
}

void KeeperDriver::contact(const Endpoint& address) {
    ask<void>(
        [address](Overlay& overlay, Instant clock) -> Outcome<void> {
            overlay.contact(clock, address);
            return {};
        },
        {});
}

void KeeperDriver::try_addresses(std::vector<MemberId> hosts,
                                 Reply<service::AnsweredAddresses> done) {
    ask<service::AnsweredAddresses>(
        [hosts = std::move(hosts)](Overlay& overlay, Instant clock) {
            return overlay::try_addresses(overlay, clock, hosts);
        },
        std::move(done));
}

// -- Questions to other hosts --

keeper::Driver::Handle KeeperDriver::ask_hosts(Question question) {
    auto open = std::make_shared<Question>(std::move(question));
    const auto send = [this, weak = std::weak_ptr(open)](Overlay& overlay,
                                                         Instant clock) -> Outcome<void> {
        const auto asked = weak.lock();
        if (!asked) return {};
        const auto patience = std::chrono::ceil<std::chrono::milliseconds>(asked->patience);
        const protocol::Query query{patience, std::string(kReadersQuery), asked->payload};
        const auto number = overlay.node(clock)->ask(
            clock, asked->hosts, protocol::QuestionKind::query, encode(query).value(), patience,
            protocol::Gather::Telling::as_they_come);
        if (!number) return std::unexpected(number.error());
        questions_[*number] = weak;
        return {};
    };
    ask<void>(send, [weak = std::weak_ptr(open)](const Outcome<void>& sent) {
        if (const auto asked = weak.lock(); asked && !sent) asked->ended();
    });
    return open;
}

void KeeperDriver::answer_host(MemberId host, std::uint64_t number, Bytes payload) {
    const protocol::QueryReply reply{protocol::QueryReply::State::answered, std::move(payload)};
    ask<void>(
        [host, number, reply](Overlay& overlay, Instant clock) -> Outcome<void> {
            overlay.node(clock)->gather(clock)->answer(clock, host, number, encode(reply).value());
            return {};
        },
        {});
}

void KeeperDriver::take_query(const Overlay::Action& action) {
    if (const auto* const asked = std::get_if<Overlay::Asked>(&action)) {
        const auto query = protocol::decode_query(asked->body);
        if (!query || query->name != kReadersQuery) return;
        post([this, from = asked->from, number = asked->number, query] {
            keeper_.readers().asked(from, number, query->payload, query->patience);
        });
    } else if (const auto* const answered = std::get_if<Overlay::Answered>(&action)) {
        const auto open = questions_.find(answered->number);
        if (open == questions_.end()) return;
        post([weak = open->second, answer = answered->answer] {
            if (const auto question = weak.lock())
                question->answered(answer.member,
                                   protocol::decode_query_reply(answer.body).value().payload);
        });
    } else if (const auto* const gathered = std::get_if<Overlay::Gathered>(&action)) {
        const auto open = questions_.extract(gathered->number);
        if (!open) return;
        post([weak = open.mapped()] {
            if (const auto question = weak.lock()) question->ended();
        });
    }
}

}  // namespace grapevine::sim
