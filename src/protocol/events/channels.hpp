#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/events/events.hpp"
#include "protocol/events/publish_options.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"
#include "protocol/records/records.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Events that are sent to their subscribers only.
///
/// The problem: a tree of events reaches all members, so a topic that six of a thousand members
/// read costs all thousand bandwidth and memory. The idea: a publisher *marks* patterns of
/// topics. Events that match a pattern travel in a *channel*, which is a separate message bus
/// (events.hpp) for the members that are interested. Order per publisher, repair, gaps and
/// back-pressure work in a channel as they do for all members on channel 0.
///
///     publisher               all members, by gossip of records      a subscriber
///     gv.channels:            ------------------------------->       reads metrics.cpu.*
///     metrics.>               <-------------------------------       gv.interest: metrics.cpu.*
///     events on channel h(metrics.>)  ==== tree, repair =====>       (no other member)
///
/// Source: the interest-based trees of publish-subscribe systems, such as Scribe (Castro et
/// al., "SCRIBE", IEEE JSAC 2002) and SIENA (Carzaniga et al., TOCS 2001: covering by
/// patterns).
/// Deviation: interest is not routed but sent to all members, because each member knows all
/// others anyway, and interest is small and changes rarely.
///
/// The number of a channel is a hash of its pattern. If two patterns have the same number,
/// their channel has the members of both, which is harmless. If several patterns match a topic,
/// the first one of the publisher decides. A member that reads only a part of the topics of a
/// pattern gets all of them, and its subscribers see the ones that they requested.
///
/// *Members* of a channel are all living members with a pattern that can match its topics. A
/// publisher without interest is no member: it sends to the members, answers them and compares
/// frontiers with them, and takes nothing from other publishers.
///
/// *First contact.* Events from before our interest are not requested (`Replay::none`). While
/// we are catching up, we ask the members that mark the pattern, one after the other, for the
/// positions of their streams.
///
/// *Reconnecting.* An interest that ends is kept for kInterestLife, and then an unneeded
/// channel for the same time, because subscribers reconnect. Interest is published only if a
/// member has marked a pattern that it can match: without marks, this costs nothing.
///
/// Differences from channel 0: always a tree, whatever `dissemination` says, because the
/// members of a channel change; no zones, because their representatives may not be interested;
/// each channel has a kRetentionShare of `retention_bytes`.
///
/// Limits: kSubscriberTopicsMax channels that we mark, and kInterestChannelsMax others, each
/// with the memory of one `Events`. Above that, a channel is left out until another one ends
/// (`left_out()`). At most kInterestPatternsMax and kSubscriberTopicsMax patterns are read of
/// each member. A machine (protocol/machine.hpp).
class Channels {
public:
    /// Set this value under a reserved key of our own record; remove the key if the value is empty.
    struct Write {
        std::string_view key;
        std::string value;
    };
    using Action = std::variant<Events::Send, Events::Deliver, Events::Gap, FeedWanted,
                                FeedAbandoned, FeedAdvanced, FeedOutrun, Write>;

    struct Counters {
        std::uint64_t dropped_foreign = 0;  ///< Sections of channels that we are not in.
        std::uint64_t opened = 0;
        std::uint64_t closed = 0;
    };

    /// `marked`: at most kSubscriberTopicsMax patterns, for the whole life. `own`: our record as
    /// restored. `has_told`: for dependencies on other channels.
    Channels(MemberId self, Epoch epoch, const ProtocolConfig& config,
             std::vector<std::string> marked, const Record& own, std::uint64_t seed,
             Causal::HasPassed has_told);

    /// The number of the pattern's channel; neither 0 nor wire::kStateChannel.
    [[nodiscard]] static std::uint32_t number_of(std::string_view pattern);
    /// The channel on which we publish a topic; 0: for all members.
    [[nodiscard]] std::uint32_t channel_of(std::string_view topic) const;
    /// Whether any member sends a topic that `pattern` matches to its subscribers only.
    [[nodiscard]] bool is_marked(std::string_view pattern) const;
    /// The channel that a section is about; 0 for the channel of all members, and for sections that
    /// are not about events.
    [[nodiscard]] static std::uint32_t channel_of(const wire::Section& section);

    /// See `Events::begin_life`.
    void begin_life(Epoch epoch);
    [[nodiscard]] Epoch later_own_epoch() const;
    /// The patterns that local subscribers want now, any number. Patterns that are missing since
    /// the last call end after kInterestLife.
    void set_interest(Instant now, const std::vector<std::string>& patterns);
    /// The reserved keys of a member's record may have changed.
    void note_record(Instant now, MemberId member, bool is_here, const Record& record);
    /// `is_here`: the member is alive or suspect.
    void note_member(Instant now, MemberId member, bool is_here);
    void forget(Instant now, MemberId member) { change(now, member, {}); }

    /// As in `Events`, on a channel that `channel_of` has named.
    Outcome<EventSequence> publish(Instant now, WallTime wall, std::uint32_t channel,
                                   std::string topic, Bytes payload, PublishOptions options);
    /// Gives the bus of a channel one input, and takes its actions. `input` is not called if we are
    /// not in that channel.
    template <typename Input>
    void with_bus(Instant now, std::uint32_t channel, Input input) {
        if (!is_begun_) refresh(now);
        const auto found = channels_.find(channel);
        if (found == channels_.end()) return;
        input(found->second->events);
        drain(*found->second);
    }
    /// See `Events::use_feeds`. Call it before any input.
    void use_feeds(FeedChecks checks) { feed_checks_ = std::move(checks); }
    [[nodiscard]] Instant publish_at(Instant now);
    void held_up() {
        for (auto& [number, channel] : channels_) channel->events.held_up();
    }
    /// See `Events::hand_over`; for all channels.
    void hand_over(Instant now);
    [[nodiscard]] bool is_handed_over() const;
    /// See `Events::wipe`; for all channels, also those that are opened later.
    void wipe(WallTime before);
    /// The member that slows us down most, over all channels.
    [[nodiscard]] std::optional<Pace::State> pressure(Instant now) const;
    [[nodiscard]] std::size_t left_behind(Instant now) const;

    void handle(Instant now, MemberId from, const wire::Section& section);
    /// A stream (of any channel) has advanced: checks the events that wait for it.
    void moved(const wire::StreamId& stream);
    /// See `Events::configure`; for all channels, also those that are opened later.
    void configure(Instant now, const ProtocolConfig& config);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;

    /// The bus of a channel that we are in; null if there is none.
    [[nodiscard]] const Events* find(std::uint32_t channel) const;
    /// As in `Events`; true for streams that we do not follow.
    [[nodiscard]] bool has_told(const EventKey& event) const;
    [[nodiscard]] std::size_t count() const { return channels_.size(); }
    /// Channels that we want to join, but that are above the limit.
    [[nodiscard]] std::size_t left_out() const { return left_out_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// The sum over all channels, including those that have ended.
    [[nodiscard]] Events::Counters event_counters() const;
    [[nodiscard]] std::size_t retained_bytes() const;
    /// See `Retention::flood`; of the first channel that has one.
    [[nodiscard]] std::optional<Retention::Flood> flood(Instant now) const;
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

    /// Channels that we are in only because we are interested.
    /// At the limit: left out until another ends, `channels_left_out`.
    static constexpr std::size_t kInterestChannelsMax = 16;
    static constexpr Duration kInterestLife = std::chrono::seconds(10);
    /// Each channel has a quarter of `retention_bytes`, so that all channels together retain at
    /// most eight times as much as channel 0.
    static constexpr std::size_t kRetentionShare = 4;

private:
    /// The members of one channel, without ourselves.
    class Circle final : public Peers {
    public:
        explicit Circle(MemberId self) : self_(self) {}
        /// One more than the members if a publisher is not a member: it can be asked too.
        [[nodiscard]] std::size_t peer_count() const override;
        [[nodiscard]] std::vector<MemberId> pick(Random& random, std::size_t count,
                                                 MemberId except = kNobody) const override;
        [[nodiscard]] std::vector<MemberId> neighbours(std::size_t count) const override;

        std::set<MemberId> members;
        std::set<MemberId> publishers;  ///< They mark a pattern, and are no members.

    private:
        const MemberId self_;
    };
    struct Channel {
        Channel(MemberId self, Epoch epoch, const ProtocolConfig& config, std::uint32_t number,
                std::uint64_t seed)
            : circle(self),
              events(self, epoch, config, circle, seed, Events::Replay::none, number) {}
        Circle circle;
        Events events;
        std::set<std::string> patterns;
        bool is_following = true;
        Instant ask_at{};  ///< Next request to a publisher, while catching up.
        Instant needless_since = kNever;
    };
    using ChannelMap = std::map<std::uint32_t, std::unique_ptr<Channel>>;
    /// What a member publishes in its record.
    struct About {
        bool is_here = false;
        std::vector<std::string> interest;
        std::vector<std::string> marks;
    };
    /// A channel as it should be.
    struct Need {
        std::set<std::string> patterns;
        bool is_ours = false;
        bool is_wanted = false;
    };

    [[nodiscard]] bool is_interested(std::string_view pattern) const;
    void change(Instant now, MemberId member, About next);
    void unmark(MemberId member, const About& about);
    [[nodiscard]] std::map<std::uint32_t, Need> needs() const;
    void leave_out(std::map<std::uint32_t, Need>& needs);
    void refresh(Instant now);
    void refresh_channel(Instant now, std::uint32_t number, const Need& need);
    void place(Instant now, Channel& channel, MemberId member, const About& about);
    void drain(Channel& channel);
    void tell_interest();
    void write(std::string_view key, std::string& told, std::string value);
    void expire_interest(Instant now);
    void close_needless(Instant now);
    void ask_publishers(Instant now, Channel& channel);

    const MemberId self_;
    Epoch epoch_;
    ProtocolConfig config_;
    const std::vector<std::string> marked_;
    Random random_;
    Causal::HasPassed elsewhere_;
    FeedChecks feed_checks_;

    /// Patterns of local subscribers, and the times at which they end.
    std::map<std::string, Instant> interest_;
    std::map<MemberId, About> members_;
    std::map<std::string, std::set<MemberId>> marks_;  ///< The members that marked a pattern.
    ChannelMap channels_;
    std::size_t left_out_ = 0;
    std::string told_interest_;
    std::string told_marks_;
    bool is_begun_ = false;
    Events::Counters ended_;
    Outbox<Action> outbox_;
    Counters counters_;
    WallTime wiped_before_{INT64_MIN};
};

}  // namespace grapevine::protocol
