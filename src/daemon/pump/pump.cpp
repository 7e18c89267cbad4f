#include "daemon/pump/pump.hpp"

#include <fmt/core.h>
#include <span>
#include <utility>

#include "base/overloaded.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/pump/views.hpp"
#include "daemon/settings/rollout_settings.hpp"
#include "overlay/admin/rollout.hpp"
#include "overlay/log_gaps.hpp"
#include "overlay/peers/record_cache.hpp"
#include "overlay/services.hpp"
#include "protocol/records/reserved_keys.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

constexpr Duration kFarewellPoll = std::chrono::milliseconds(20);

}  // namespace

Pump::Pump(runtime::Loop& loop, runtime::Resolver& resolver, Sinks sinks)
    : loop_(loop),
      resolver_(resolver),
      sinks_(std::move(sinks)),
      timer_(loop, [this] { on_timer(); }),
      farewell_timer_(loop, [] {}) {}

Pump::Parts::Parts(Pump& pump)
    : context{.loop = pump.loop_,
              .overlay = *pump.overlay_,
              .writes = *pump.writes_,
              .long_tasks = pump.long_tasks_,
              .drain = [&pump] { pump.drain(); },
              .note = [&pump](control::LogItem::What what) { pump.note(std::move(what)); }},
      jobs(context, pump.sinks_),
      events(context, *pump.socket_, jobs),
      named_queries(context, pump.sinks_.query) {}

// -- Starting --

Outcome<std::unique_ptr<Pump>> Pump::open(runtime::Loop& loop, runtime::Resolver& resolver,
                                          const Endpoint& bind, overlay::Settings settings,
                                          overlay::Start start, Sinks sinks,
                                          std::optional<OldClients> clients,
                                          status::KeyHistory key_history) {
    std::unique_ptr<Pump> pump(new Pump(loop, resolver, std::move(sinks)));
    runtime::UdpOptions options;
    options.bind = bind;
    options.is_for_bulk = true;
    auto socket = runtime::UdpSocket::open(
        loop, options,
        {[pump = pump.get()](std::span<const runtime::Received> datagrams) {
             if (!pump->starting_) pump->on_received(datagrams);
         },
         [pump = pump.get()](const Endpoint& to, Obstacle obstacle) {
             pump->on_unreachable(to, obstacle);
         },
         [pump = pump.get()](Bytes sent) { pump->overlay_->give_back(std::move(sent)); }});
    if (!socket) return std::unexpected(socket.error());
    pump->socket_.emplace(std::move(*socket));

    pump->set_ports(settings.addresses);
    settings.summarise_later = [pump = pump.get()](const auto& statements, const auto& task) {
        return pump->parts_->admin.summarise_later(statements, task);
    };
    settings.is_written_later = true;
    pump->write_driver_.emplace(loop, settings.name, pump->sinks_, [pump = pump.get()] {
        pump->overlay_->written();
        if (pump->writes_->is_confirmed()) pump->overlay_->stored(pump->loop_.now());
        pump->drain();
    });
    pump->writes_ = &pump->write_driver_->writes();
    if (start.image.has_identity) pump->writes_->let_first_writes_fail();
    pump->starting_ = Starting{bind, std::exchange(start.state.cells, {}), 0, std::move(clients),
                               std::move(key_history)};
    start.now = loop.now();
    pump->overlay_ = std::make_unique<overlay::Overlay>(std::move(settings), std::move(start),
                                                        std::make_shared<overlay::RecordCache>());
    pump->parts_.emplace(*pump);
    return pump;
}

// In steps, because other overlays share the thread, and a million cells take seconds.
void Pump::start(control::LongTasks::Done done) {
    long_tasks_.run(
        [this]() -> Outcome<Progress> {
            for (std::size_t count = 0; starting_->restored < starting_->cells.size(); ++count) {
                if (count == protocol::SharedMap::kStepCells) return Progress::more;
                overlay_->restore_cell(std::exchange(starting_->cells[starting_->restored++], {}));
            }
            GV_TRY_VOID(begin(*std::exchange(starting_, std::nullopt)));
            return Progress::done;
        },
        [this, done = std::move(done)](const Outcome<void>& begun) mutable {
            if (!begun) return done(begun);
            // A failure then shows as the condition disk_failing.
            when_written([may_fail = writes_->may_first_writes_fail(),
                          done = std::move(done)](const Outcome<void>& written) mutable {
                done(may_fail ? Outcome<void>() : written);
            });
        });
}

Outcome<void> Pump::begin(Starting starting) {
    // Identity and incarnation are the first writes. Until they are on the disk, nothing is sent.
    parts_->context.drain_change();
    parts_->context.sync_wall_clock(loop_.now());
    parts_->recorder.start(std::move(starting.key_history));
    if (const overlay::Settings& settings = overlay_->settings(); !settings.groups.empty()) {
        groups_.emplace(
            loop_, settings.name, starting.bind, settings.groups,
            [this](const Endpoint& from, ByteView bytes) { on_announcement(from, bytes); });
    }
    if (auto* const listener = parts_->map.open_copies(bound())) parts_->feeds.listen(*listener);
    overlay_->advance(loop_.now());
    drain();
    report_conditions();  // A probe must know of `never_joined` as soon as the overlay runs.
    tell_retention();
    if (sinks_.statistics) {
        statistics_feed_.emplace(
            loop_, [this] { return statistics_.take_new(); }, sinks_.statistics);
    }
    if (starting.clients) return parts_->events.open_clients(*std::move(starting.clients));
    return {};
}

const Endpoint& Pump::bound() const {
    return socket_->bound();
}

// -- Inputs --

void Pump::on_received(std::span<const runtime::Received> datagrams) {
    const Instant now = loop_.now();
    parts_->context.sync_wall_clock(now);
    for (const runtime::Received& datagram : datagrams) {
        statistics_.count(now, "datagram", overlay::Statistics::Direction::in,
                          datagram.bytes.size());
        overlay_->receive(now, datagram.from, datagram.bytes, datagram.to);
        perform(now);
    }
    settle();
}

void Pump::on_unreachable(const Endpoint& to, Obstacle obstacle) {
    overlay_->unreachable(loop_.now(), to, obstacle);
    drain();
}

void Pump::on_announcement(const Endpoint& from, ByteView bytes) {
    overlay_->announcement(loop_.now(), from, bytes);
    drain();
}

void Pump::on_timer() {
    if (writes_->failure()) overlay_->write_failed();
    parts_->context.sync_wall_clock(loop_.now());
    overlay_->advance(loop_.now());
    drain();
    if (sinks_.decided && !writes_->must_wait(true) && !writes_->failure()) {
        auto decided = common_watch_.look(loop_.now(), std::as_const(*overlay_).node());
        if (decided) sinks_.decided(*std::move(decided));
    }
    parts_->recorder.tick();
    report_conditions();
}

void Pump::report_conditions() {
    auto conditions = watch_.look(loop_.now(), *overlay_, bound());
    if (conditions && sinks_.conditions)
        sinks_.conditions(*std::move(conditions),
                          std::as_const(*overlay_).node().clock().clocks().correction_ms());
}

Outcome<control::KeyValue> Pump::set_record(const std::string& key, const std::string& value) {
    GV_TRY_VOID(overlay_->gates().check_may_change());
    const Instant now = loop_.now();
    const auto version = overlay_->node(now)->set_record(now, key, value);
    parts_->context.drain_change();
    if (!version) return std::unexpected(version.error());
    return control::KeyValue{key, value, version->value()};
}

Outcome<void> Pump::erase_record(const std::string& key) {
    GV_TRY_VOID(overlay_->gates().check_may_change());
    const Instant now = loop_.now();
    const auto version = overlay_->node(now)->erase_record(now, key);
    parts_->context.drain_change();
    if (!version) return std::unexpected(version.error());
    return {};
}

Outcome<void> Pump::forget(const std::string& member) {
    const MemberId id = GV_TRY(find_member(overlay_->node().membership(), member, Prefer::gone));
    const Instant now = loop_.now();
    auto outcome = overlay_->node(now)->forget(now, id);
    drain();
    return outcome;
}

Outcome<void> Pump::join(const std::vector<std::string>& seeds) {
    overlay_->join(loop_.now(), seeds);
    drain();
    return {};
}

void Pump::replace_listed_seeds(const std::vector<std::string>& seeds) {
    overlay_->replace_listed_seeds(loop_.now(), seeds);
    drain();
}

void Pump::change(const control::OverlaySpec& before, const control::OverlaySpec& after) {
    overlay::Settings settings = settings_of(after);
    if (before.keys != after.keys) {
        overlay_->set_keys(loop_.now(), std::move(settings.keys));
    }
    drain();
    if (before.seeds != after.seeds) (void)join(settings.seeds);
    if (before.member_name == after.member_name && before.labels == after.labels) return;
    overlay_->change_self(loop_.now(), std::move(settings.member_name), std::move(settings.labels),
                          overlay_->settings().addresses);
    drain();
}

void Pump::hand_over(std::function<void()> done) {
    const auto is_handed_over = [this] {
        const Instant now = loop_.now();
        overlay_->node(now)->bus(now)->hand_over(now);
        drain();
        return parts_->groups.hand_over() && overlay_->node().bus().is_handed_over() &&
               !writes_->has_waiting_replies() && !parts_->jobs.has_waiting();
    };
    wait_until(is_handed_over, loop_.now() + kHandOverMax, [this, done = std::move(done)] {
        parts_->groups.log_endangered_jobs();
        done();
    });
}

void Pump::store_jobs(std::function<void()> done) {
    parts_->groups.close();
    wait_until([this] { return parts_->groups.has_closed(); }, loop_.now() + kStoreJobsMax,
               [this, done = std::move(done)] {
                   parts_->groups.log_unstored_jobs();
                   done();
               });
}

void Pump::leave(wire::Absence absence, std::function<void()> done) {
    parts_->events.leave_clients();
    const auto is_told = [this] {
        return overlay_->node().rumors().hot_count() == 0 ||
               overlay_->node().membership().peer_count() == 0;
    };
    hand_over([this, absence, is_told, done = std::move(done)]() mutable {
        overlay_->leave(loop_.now(), absence);
        drain();
        wait_until(is_told, loop_.now() + kFarewellMax, std::move(done));
    });
}

void Pump::close_stream() {
    const Instant now = loop_.now();
    overlay_->node(now)->bus(now)->close_stream(now);
    drain();
}

void Pump::wait_until(std::function<bool()> is_over, Instant until, std::function<void()> done) {
    if (is_over() || loop_.now() >= until) return done();
    // The call replaces the timer that holds this function, so it takes over what that captured.
    farewell_timer_ = runtime::Timer(
        loop_, [this, is_over = std::move(is_over), until, done = std::move(done)]() mutable {
            wait_until(std::move(is_over), until, std::move(done));
        });
    farewell_timer_.arm(loop_.now() + kFarewellPoll);
}

void Pump::set_ports(std::vector<Endpoint>& addresses) const {
    for (Endpoint& address : addresses) {
        if (address.port == 0) address.port = bound().port;
    }
}

void Pump::relocate(std::vector<Endpoint> addresses, std::vector<Subnet> subnets) {
    set_ports(addresses);
    const overlay::Settings& settings = overlay_->settings();
    if (addresses != settings.addresses) {
        runtime::log::info("overlay", "'{}' is now at {}", settings.name,
                           to_string(addresses.front()));
    }
    if (groups_) groups_->look();
    overlay_->relocate(loop_.now(), std::move(addresses), std::move(subnets));
    drain();
}

// -- Outputs --

void Pump::transmit(overlay::Overlay::Transmit transmit) {
    runtime::Outgoing datagram{.to = transmit.to,
                               .bytes = std::move(transmit.bytes),
                               .from = transmit.from,
                               .is_bulk = transmit.is_bulk};
    if (!writes_->must_wait(transmit.is_dependent)) return socket_->queue(std::move(datagram));
    writes_->hold(
        [this, held = std::move(datagram)]() mutable { socket_->queue(std::move(held)); });
}

void Pump::tell_retention() {
    const protocol::ProtocolConfig config = overlay_->admin().rollout().config();
    sinks_.retain({config.retention_bytes, config.retention_age});
}

void Pump::drain() {
    perform(loop_.now());
    settle();
}

void Pump::when_written(std::move_only_function<void(Outcome<void>)> done) {
    parts_->map.when_written(std::move(done));
}

// In portions, between which the loop reads the socket and answers probes.
void Pump::send_bulk() {
    constexpr Duration kSendPause = std::chrono::milliseconds(1);
    const Instant now = loop_.now();
    const bool has_room = socket_->waiting() + writes_->held() < kBulkDatagramsMax;
    overlay_->allow_bulk(now, has_room ? kBulkDatagramsMax : 0);
    perform(now);
    if (overlay_->bulk_waiting() > 0 && !bulk_timer_.is_armed())
        bulk_timer_.arm(has_room ? now : now + kSendPause);
}

void Pump::settle() {
    send_bulk();
    socket_->flush();
    arm();
    if (!news_.empty()) pass_news();
    parts_->groups.flush();
    parts_->jobs.respond();
    parts_->job_requests.respond();
    auto report = path_reporter_.look(loop_.now(), *overlay_);
    if (report && sinks_.paths) sinks_.paths(*std::move(report));
    if (const auto& twin = overlay_->twins().yielded_to(); twin && sinks_.displaced)
        std::exchange(sinks_.displaced, nullptr)(twin->where);
}

void Pump::pass_news() {
    constexpr std::size_t kKeptItemsMax = 64;
    sinks_.news(news_);
    parts_->events.reuse(news_);
    news_.clear();
    if (news_.capacity() > kKeptItemsMax) news_.shrink_to_fit();
}

Outcome<service::EntryPage> Pump::read_services(const std::string& after) {
    return overlay::read_services(*overlay_, loop_.now(), bound(), after);
}

service::AnsweredAddresses Pump::try_addresses(const std::vector<MemberId>& hosts) {
    auto answered = overlay::try_addresses(*overlay_, loop_.now(), hosts);
    drain();
    return answered;
}

void Pump::contact(const Endpoint& address) {
    overlay_->contact(loop_.now(), address);
    drain();
}

void Pump::watch_paths(const std::vector<MemberId>& hosts) {
    overlay::watch_paths(*overlay_, loop_.now(), hosts);
    drain();
}

// While events flow, each moves the deadline a little further away. To wake up a little early once
// is harmless, and cheaper than to set the timer a thousand times a second.
void Pump::arm() {
    constexpr Duration kEarlyMax = std::chrono::milliseconds(20);
    const Instant deadline = overlay_->deadline();
    const bool is_close = armed_at_ <= deadline && deadline - armed_at_ < kEarlyMax;
    if (timer_.is_armed() && is_close) return;
    armed_at_ = deadline;
    timer_.arm(deadline);
}

void Pump::perform(Instant now) {
    while (auto action = overlay_->poll()) {
        std::visit(
            Overloaded{
                [&](overlay::Overlay::Transmit& transmit) {
                    statistics_.count(now, "datagram", overlay::Statistics::Direction::out,
                                      transmit.bytes.size());
                    this->transmit(std::move(transmit));
                },
                [&](overlay::Overlay::Announce& announce) {
                    if (!groups_) return;
                    if (!writes_->must_wait(true)) return groups_->send(announce.bytes);
                    writes_->hold([this, bytes = announce.bytes] { groups_->send(bytes); });
                },
                [&](overlay::Overlay::Persist& write) { writes_->write(write.batch); },
                [&](overlay::Overlay::Resolve& wanted) { resolve(wanted.name); },
                [&](overlay::Overlay::MemberChanged& changed) {
                    parts_->events.on_member_changed(changed.change);
                    if (changed.change.kind == protocol::MemberChange::Kind::forgotten) {
                        parts_->snapshots.record_ages().forget(
                            changed.change.member.record->member);
                    }
                    note(control::LogItem::Member{view_of(changed.change.kind),
                                                  view_of_change(changed.change)});
                },
                [&](overlay::Overlay::PathChanged& changed) {
                    const auto* member = overlay_->node().membership().find(changed.member);
                    if (member == nullptr) return;
                    note(control::LogItem::Member{control::MemberEvent::path,
                                                  view_of(*overlay_, *member, loop_.now())});
                    runtime::log::info("overlay", "'{}': the path to {} is {}",
                                       overlay_->settings().name, member->record->name,
                                       to_string(changed.path));
                },
                [&](overlay::Overlay::MembersChanged& together) {
                    control::LogItem::Members members;
                    members.kind = view_of(together.changes.front().kind);
                    for (const protocol::MemberChange& change : together.changes) {
                        parts_->events.on_member_changed(change);
                        members.members.push_back(view_of_change(change));
                    }
                    note(std::move(members));
                },
                [&](const overlay::Overlay::ViewSettled& view) {
                    note(control::LogItem::View{view.size,
                                                fmt::format("{:016x}", view.fingerprint)});
                },
                [&](overlay::Overlay::RecordChanged& changed) {
                    const auto is_hidden = [](const wire::StateItem& item) {
                        return protocol::is_hidden_key(item.key);
                    };
                    if (std::erase_if(changed.items, is_hidden) > 0 && changed.items.empty())
                        return;
                    parts_->snapshots.record_ages().changed(now, changed.member, changed.items);
                    control::LogItem::Record record{changed.member, {}, changed.version.value()};
                    for (wire::StateItem& item : changed.items) {
                        record.changes.emplace_back(std::move(item.key),
                                                    item.is_tombstone
                                                        ? std::nullopt
                                                        : std::optional(std::move(item.value)));
                    }
                    note(std::move(record));
                },
                [&](overlay::Overlay::EventDelivered& delivered) {
                    parts_->events.on_delivered(delivered, news_.empty() ? nullptr : &news_.back());
                },
                [&](const overlay::Overlay::OpenConnection& wanted) { parts_->feeds.open(wanted); },
                [&](overlay::Overlay::SendOnConnection& send) {
                    parts_->feeds.send(std::move(send));
                },
                [&](const overlay::Overlay::CloseConnection& close) {
                    parts_->feeds.close(close.connection);
                },
                [&](const overlay::Overlay::FeedOutrun& outrun) { parts_->feeds.log(outrun); },
                [&](protocol::Assignment& job) { parts_->groups.on_assigned(std::move(job)); },
                [&](protocol::CommitJobs& commit) { parts_->jobs.perform(std::move(commit)); },
                [&](protocol::ReadJobs& read) { parts_->jobs.perform(std::move(read)); },
                [&](const overlay::Overlay::LiarFound& liar) {
                    runtime::log::warn("overlay", "{}: member {} sends false votes",
                                       overlay_->settings().name, id_text(liar.member));
                },
                [&](overlay::Overlay::EventGap& gap) {
                    note(overlay::log_gap_of(gap, parts_->context.log_clock_lead()));
                },
                [&](const overlay::Overlay::EventMark& mark) {
                    note(overlay::log_gap_of(mark, parts_->context.log_clock_lead()));
                },
                [&](overlay::Overlay::Gathered& gathered) {
                    if (parts_->named_queries.on_gathered(gathered)) return;
                    parts_->queries.on_gathered(std::move(gathered));
                },
                [&](const overlay::Overlay::StateChanged& changed) {
                    parts_->map.note_state(changed);
                },
                [&](const overlay::Overlay::StateReloaded& reloaded) {
                    parts_->map.note_reload(reloaded);
                },
                [&](const overlay::Overlay::CopyWanted& wanted) { parts_->map.fetch_copy(wanted); },
                [&](overlay::Overlay::Answered& answered) {
                    parts_->named_queries.on_answered(answered);
                },
                [&](overlay::Overlay::Asked& asked) {
                    parts_->named_queries.on_asked(std::move(asked));
                },
                [&](const overlay::Overlay::KeysChanged& changed) {
                    parts_->admin.log_keys(changed);
                },
                [&](const overlay::Overlay::ConfigChanged& changed) {
                    tell_retention();
                    parts_->admin.log_settings(changed);
                },
                [&](const overlay::Overlay::Sponsored& use) { parts_->admin.log_use(use); },
                [&](const overlay::Overlay::Ruled& ruled) {
                    if (ruled.may_exclude) parts_->map.interrupt_copies();
                    parts_->admin.log_rulings(ruled);
                },
                [&](const overlay::Overlay::Estimated& told) {
                    parts_->queries.on_estimated(told);
                },
            },
            *action);
    }
}

void Pump::resolve(const std::string& name) {
    if (!resolving_.insert(name).second) return;
    resolver_.resolve(
        name, loop_, lifetime_.guard([this, name](const Outcome<std::vector<Endpoint>>& found) {
            resolving_.erase(name);
            if (!found) runtime::log::warn("discovery", "{}", describe(found.error()));
            // Only "no such name" says that no other host exists. Any other failure changes
            // nothing, and the seeds ask again.
            if (!found && found.error().code != Refusal::Code::not_found) return;
            overlay_->resolved(loop_.now(), name, found ? *found : std::vector<Endpoint>{});
            drain();
        }));
}

control::MemberView Pump::view_of_change(const protocol::MemberChange& change) const {
    control::MemberView view = view_of(*overlay_, change.member, loop_.now());
    view.is_refused = change.is_refused;
    return view;
}

void Pump::note(control::LogItem::What what) {
    news_.push_back({0, runtime::wall_now(), std::move(what)});
}

// -- Questions --

Outcome<control::MemberView> Pump::member(const std::string& member) const {
    const auto& membership = overlay_->node().membership();
    const MemberId id = GV_TRY(find_member(overlay_->node().membership(), member));
    return view_of(*overlay_, *membership.find(id), loop_.now());
}

Outcome<control::RecordView> Pump::record(const std::string& member) const {
    const MemberId id = member.empty() ? overlay_->node().membership().self()
                                       : GV_TRY(find_member(overlay_->node().membership(), member));
    return view_of(id, overlay_->node().records().find(id));
}

std::vector<control::MemberView> Pump::members() const {
    const auto& membership = overlay_->node().membership();
    std::vector<control::MemberView> views;
    views.reserve(membership.member_count());
    membership.for_each([&](const protocol::Member& member) {
        views.push_back(view_of(*overlay_, member, loop_.now()));
    });
    return views;
}

Outcome<control::gossiperl::StatisticsView> Pump::statistics(const std::string& window) const {
    return overlay::view_of(statistics_, loop_.now(), window);
}

void Pump::snapshot(sql::TableSet tables, const sql::KeySelection& keys,
                    control::Reply<sql::Snapshot> reply) {
    std::vector<sql::MetricRow> metrics;
    if (tables.has(sql::Table::metrics)) {
        for (auto& [name, value] : view().counters) {
            metrics.push_back({std::move(name), static_cast<std::int64_t>(value)});
        }
    }
    parts_->snapshots.snapshot(tables, keys, std::move(metrics), std::move(reply));
}

control::OverlayView Pump::view() const {
    control::OverlayView view = view_of(*overlay_);
    view.bind = to_string(bound());
    view.seed_reports = overlay::seed_reports(loop_.now(), *overlay_, bound());
    for (const auto& [id, value] : overlay_->admin().rollout().values())
        view.settings.push_back({live_setting_name(id), live_value_text(id, value), "overlay"});
    const auto& socket = socket_->counters();
    view.counters.emplace_back("socket_send_overflow_total",
                               socket.send_overflow + overlay_->counters().bulk_dropped);
    view.counters.emplace_back("socket_send_failed_total", socket.send_failed);
    view.counters.emplace_back("socket_unreachable_total", socket.unreachable);
    view.counters.emplace_back("socket_oversize_total", socket.received_oversize);
    parts_->events.add_client_counters(view.counters);
    view.groups = parts_->groups.list_groups();
    view.pressure = pressure_of(*overlay_, loop_.now());
    view.counters.emplace_back("publish_limit", view.pressure ? view.pressure->limit : 0);
    view.counters.emplace_back("members_left_behind",
                               overlay_->node().bus().events().left_behind(loop_.now()) +
                                   overlay_->node().bus().channels().left_behind(loop_.now()));
    view.counters.emplace_back("feed_connections", parts_->feeds.count());
    view.counters.emplace_back("gossip_slowdown", overlay_->node().slowdown());
    view.counters.emplace_back("datagrams_held", writes_->held());
    view.counters.emplace_back("datagrams_held_dropped_total", writes_->dropped());
    const PublishQueue& publishes = parts_->events.publishes();
    view.counters.emplace_back("publishes_waiting", publishes.size());
    view.counters.emplace_back("publishes_delayed_total", publishes.counters().delayed);
    view.counters.emplace_back("publishes_refused_total", publishes.counters().refused);
    view.counters.emplace_back("multicast_interfaces", groups_ ? groups_->interface_count() : 0);
    return view;
}

}  // namespace grapevine::daemon
