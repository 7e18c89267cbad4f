#include "sim/testing/subscriber_days.hpp"

#include <fmt/core.h>
#include <functional>
#include <list>
#include <map>
#include <set>

#include "client/event_log.hpp"
#include "client/log_reader.hpp"
#include "control/subscription_cursor.hpp"
#include "overlay/log_gaps.hpp"
#include "sim/testing.hpp"
#include "sim/testing/feed_scenarios.hpp"

namespace grapevine::sim {
namespace subscribers {
namespace {

using namespace std::chrono_literals;
using client::LogReader;
using control::EventId;
using control::LogItem;

/// Shorter than the default, so that an absence can outlast it at little cost.
constexpr Duration kRetention = 60s;
constexpr int kEpisodes = 8;
constexpr int kBusyEpisodes = 2;

EventId stream_of(EventId id) {
    id.sequence = 0;
    return id;
}

/// What a library keeps, and what its application has seen.
struct Subscriber final : LogReader::Sink {
    Subscriber(const World& of, LogReader::Memory kind) : world(of), memory(kind) {}

    void attach(const std::shared_ptr<client::EventLog>& log) {
        client::ReaderStart start;
        is_resumed = !kept.is_empty();
        if (is_resumed) start.cursor = client::SessionCursor::parse(kept.text()).value();
        reader.emplace(log, control::Log::Filter{{"wanted"}}, start, memory);
        kept.replace(reader->cursor());
        read();
    }
    void read() {
        while (!reader->is_at_end()) reader->read(64, SIZE_MAX, *this);
        const LogReader::Position position = reader->take_position();
        if (position != LogReader::Position::told) kept.replace(reader->cursor());
        if (position == LogReader::Position::doubtful && is_resumed) missed_at = world.now();
    }
    void take(const LogItem& item, std::string_view cursor) override {
        kept.merge(cursor);
        if (const auto* const event = std::get_if<LogItem::Event>(&item.what)) {
            const EventId id{event->publisher, event->epoch, event->sequence, event->channel};
            events.insert(id);
            return account(id);
        }
        const auto& gap = std::get<LogItem::Gap>(item.what);
        gap_at = world.now();
        for (std::uint64_t each = gap.first; each <= gap.last; ++each)
            account({gap.publisher, gap.epoch, each, gap.channel});
    }
    void take(const client::Missed& missed, std::string_view cursor) override {
        kept.merge(cursor);
        const bool is_crash = missed.cause == client::Missed::Cause::publisher_restart;
        if (!missed.is_covered) (is_crash ? crash_told_at : missed_at) = world.now();
    }
    void account(const EventId& id) {
        if (std::exchange(last[stream_of(id)], id.sequence) >= id.sequence) disorder = id;
        accounted.insert(id);
    }

    const World& world;
    LogReader::Memory memory;
    Moment began = world.now();
    std::optional<LogReader> reader;
    control::SubscriptionCursor kept;
    bool is_resumed = false;
    std::set<EventId> events;
    std::set<EventId> accounted;  ///< By the event, or by a gap.
    std::map<EventId, std::uint64_t> last;
    std::optional<EventId> disorder;
    Moment gap_at{};
    Moment missed_at{};
    Moment crash_told_at{};
};

class Days {
public:
    /// With a layout, the streams are busy at times.
    Days(std::uint64_t seed, std::optional<Layout> layout)
        : layout_(layout), world_(config_of(seed, layout)), hosts_(world_.size()) {
        world_.on_act([this](HostIndex host, const auto& action) { append(host, action); });
    }

    std::string run() {
        const auto newcomer = static_cast<HostIndex>(hosts_.size() - 1);
        for (HostIndex host = 0; host < newcomer; ++host) start(host);
        traffic(10s);
        world_.partition({newcomer});
        start(newcomer);
        traffic(3s);
        std::string finding = settle();
        const int episodes = layout_ ? kBusyEpisodes : kEpisodes;
        for (int episode = 0; episode < episodes && finding.empty(); ++episode) {
            if (layout_) finding = troubled_feeds();
            if (finding.empty() && layout_ != Layout::channels)
                finding = chance(0.4) ? harmless_restart() : troubled_restart();
        }
        return finding.empty() ? violations_of(world_) : finding;
    }

private:
    struct Host {
        std::shared_ptr<client::EventLog> log;
        std::list<Subscriber> subscribers;
    };

    static WorldConfig config_of(std::uint64_t seed, std::optional<Layout> layout) {
        WorldConfig config = layout ? feed_world(*layout, seed)
                                    : world_config(2 + seed % 4, protocol::Profile::lan, seed);
        config.protocol.retention_age = kRetention;
        config.network.loss = seed % 3 == 0 ? 0.02 : 0;
        return config;
    }
    bool chance(double probability) { return world_.random().chance(probability); }
    HostIndex any_host() { return static_cast<HostIndex>(world_.random().below(hosts_.size())); }
    EventId own_stream(HostIndex host) const {
        return {control::id_text(world_.member_of(host)),
                world_.overlay(host).node().bus().epoch().value()};
    }

    void append(HostIndex host, const overlay::Overlay::Action& action) {
        LogItem item{0, {}, LogItem::Gap()};
        if (const auto* const delivered = std::get_if<overlay::Overlay::EventDelivered>(&action)) {
            const protocol::Run& event = *delivered->run;
            item.what = LogItem::Event{.publisher = control::id_text(event.stream.publisher),
                                       .epoch = event.stream.epoch.value(),
                                       .sequence = event.sequence.value(),
                                       .entries = event.entries,
                                       .channel = event.stream.channel,
                                       .existed_at = event.existed_at};
        } else if (const auto* const gap = std::get_if<overlay::Overlay::EventGap>(&action)) {
            item.what = overlay::log_gap_of(*gap, {});
        } else if (const auto* const mark = std::get_if<overlay::Overlay::EventMark>(&action)) {
            item.what = overlay::log_gap_of(*mark, {});
        } else {
            return;
        }
        client::EventLog& log = *hosts_[host].log;
        if (!log.is_repeated(item)) log.append(world_.clock(host), std::move(item));
        for (Subscriber& each : hosts_[host].subscribers) each.read();
    }

    void start(HostIndex index) {
        world_.set_wall_error(index, chance(0.5) ? 0h : chance(0.5) ? 24h : -24h * 365);
        world_.start(index);
        Host& host = hosts_[index];
        host.log = std::make_shared<client::EventLog>(
            client::EventLog::Limits{.age_max = kRetention}, std::to_string(++lives_),
            [this, index] { return world_.clock(index); });
        if (layout_ == Layout::channels) world_.set_interest(index, {kBusyTopic});
        for (Subscriber& each : host.subscribers) each.attach(host.log);
        subscribe(index);
    }

    void subscribe(HostIndex index) {
        Host& host = hosts_[index];
        for (const auto memory : {LogReader::Memory::nothing, LogReader::Memory::sequences})
            host.subscribers.emplace_back(world_, memory).attach(host.log);
    }

    /// Plain streams end here, since they may repeat events after a restart.
    void stop(HostIndex index, std::optional<Crash> crash) {
        auto& all = hosts_[index].subscribers;
        all.remove_if([](const auto& each) { return each.memory == LogReader::Memory::nothing; });
        if (crash) {
            broken_.insert(own_stream(index));
            return world_.kill(index, *crash);
        }
        const auto hand_over = [](overlay::Overlay& overlay, Instant now) {
            overlay.node(now)->bus(now)->hand_over(now);
            return overlay.node().bus().is_handed_over();
        };
        world_.run_until([&] { return world_.command(index, "hand_over", hand_over); }, 2s, 20ms);
        world_.leave(index);
        world_.kill(index, Crash::process);
        for (Subscriber& each : all) each.kept.replace(each.reader->cursor());
    }

    void publish(HostIndex host, std::size_t bytes = 10) {
        // A subscriber of a channel gets events only once the publisher knows of its interest.
        if (!world_.is_member(host) || layout_ == Layout::channels) return;
        const bool is_wanted = chance(0.7);
        EventId id = own_stream(host);
        used_.insert(id);
        id.sequence =
            world_.publish(host, is_wanted ? "wanted" : "other", Bytes(bytes)).value().value();
        if (is_wanted) published_[id] = world_.now();
    }

    /// Some hosts stay silent, so that no later event shows what their streams have lost.
    void traffic(Duration duration) {
        const std::array speakers{any_host(), any_host()};
        for (int step = 0; step < 6; ++step) {
            world_.run_for(duration / 6);
            publish(speakers.at(world_.random().below(2)));
        }
    }

    /// Publishes batches of small, middle or large events for 200 ms, at about 5 MB a second.
    void burst(HostIndex host) {
        constexpr std::array<std::pair<std::size_t, std::size_t>, 3> kShapes{
            {{70, 600}, {12, 4000}, {1, 150'000}}};
        const auto [count, bytes] = kShapes.at(world_.random().below(kShapes.size()));
        used_.insert(own_stream(host));
        for (int step = 0; step < (count == 1 ? 7 : 20); ++step) {
            const auto run = world_.publish_batch(host, numbered_batch(count, bytes)).front();
            EventId id = own_stream(host);
            id.channel = run.channel;
            for (id.sequence = run.first; id.sequence < run.first + run.count; ++id.sequence)
                published_[id] = world_.now();
            world_.run_for(count == 1 ? 28ms : 10ms);
        }
    }

    /// No fault of a connection may cause a notice.
    std::string troubled_feeds() {
        const Moment begun = world_.now();
        Connections& connections = world_.connections();
        const HostIndex publisher = any_host();
        const HostIndex victim = chance(0.5) ? publisher : any_host();
        if (chance(0.3)) connections.faults().lag = 20ms;
        if (chance(0.2)) connections.faults().is_blocked = std::bind_front(std::equal_to(), victim);
        burst(publisher);
        if (chance(0.4)) connections.stall(victim, chance(0.5) ? 400ms : 1h);
        if (chance(0.3)) connections.reset(victim);
        burst(publisher);
        publish(publisher);
        world_.run_for(8s);
        connections.faults() = {};
        const std::string finding = settle();
        return finding.empty() ? notice_since(begun, "a fault of connections") : finding;
    }

    std::string notice_since(Moment begun, std::string_view cause) const {
        for (const Host& each : hosts_) {
            for (const Subscriber& one : each.subscribers) {
                if (one.began < begun &&
                    std::max({one.gap_at, one.missed_at, one.crash_told_at}) > begun)
                    return fmt::format("{} at {} s causes a notice", cause,
                                       seconds(begun.time_since_epoch()));
            }
        }
        return {};
    }

    std::string harmless_restart() {
        const Moment begun = world_.now();
        const HostIndex host = any_host();
        if (used_.contains(own_stream(host))) {
            publish(host, 40'000);
            stop(host, std::nullopt);
        } else {
            // A heartbeat has brought the position.
            for (Subscriber& each : hosts_[host].subscribers)
                each.kept.replace(each.reader->cursor());
            stop(host, Crash::process);
        }
        traffic(3s);
        start(host);
        if (std::string finding = settle(); !finding.empty()) return finding;
        return notice_since(begun, fmt::format("the restart of m{}", host));
    }

    std::string troubled_restart() {
        const std::set<HostIndex> victims{any_host(), any_host()};
        const HostIndex first = *victims.begin();
        if (chance(0.5)) world_.partition({first});
        traffic(3s);
        if (layout_) burst(any_host());
        for (const HostIndex host : victims) {
            if (chance(0.7)) publish(host, chance(0.5) ? 10 : 40'000);
            const Crash crash = chance(0.5) ? Crash::process : Crash::power;
            stop(host, chance(0.5) ? std::optional(crash) : std::nullopt);
        }
        traffic(3s);
        if (chance(0.3)) world_.run_for(kRetention + 10s);
        if (chance(0.5)) world_.partition({first});
        for (const HostIndex host : victims) start(host);
        traffic(4s);
        if (chance(0.1)) world_.run_for(kRetention + 10s);
        return settle();
    }

    std::string settle() {
        world_.heal();
        if (!world_.run_until([this] { return world_.has_converged(); }, 120s, 100ms))
            return world_.why_not_converged();
        subscribe(any_host());
        if (chance(0.5)) traffic(2s);
        world_.run_for(20s);
        for (HostIndex host = 0; host < hosts_.size(); ++host) {
            for (const Subscriber& each : hosts_[host].subscribers) {
                const std::string finding = judge(each);
                if (finding.empty()) continue;
                return fmt::format("at {} s, the subscriber of m{} since {} s {}",
                                   seconds(world_.now().time_since_epoch()), host,
                                   seconds(each.began.time_since_epoch()), finding);
            }
        }
        return {};
    }

    std::string judge(const Subscriber& one) const {
        if (one.disorder) return "gets twice or out of order " + format_event_id(*one.disorder);
        for (const auto& [id, at] : published_) {
            if (at < one.began - 1s && one.events.contains(id))
                return "gets the old " + format_event_id(id);
            if (at <= one.began || one.accounted.contains(id) || one.missed_at >= at) continue;
            if (broken_.contains(stream_of(id)) && one.crash_told_at >= at) continue;
            return fmt::format("loses {} of {} s without a notice", format_event_id(id),
                               seconds(at.time_since_epoch()));
        }
        return {};
    }

    std::optional<Layout> layout_;
    World world_;
    std::vector<Host> hosts_;
    int lives_ = 0;
    std::map<EventId, Moment> published_;
    std::set<EventId> used_;    ///< Streams with an event.
    std::set<EventId> broken_;  ///< Streams whose publisher has crashed.
};

}  // namespace
}  // namespace subscribers

std::string subscriber_days(std::uint64_t seed) {
    return subscribers::Days(seed, std::nullopt).run();
}

std::string busy_subscriber_days(std::uint64_t seed) {
    return subscribers::Days(seed, static_cast<Layout>(seed % kLayoutCount)).run();
}

}  // namespace grapevine::sim
