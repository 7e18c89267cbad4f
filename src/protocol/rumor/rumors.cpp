#include "protocol/rumor/rumors.hpp"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/notices.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {

namespace {

/// After this many rumors that do not fit into the packet, the search for a smaller one ends.
constexpr std::size_t kMissesMax = 16;

bool bit(std::uint64_t bits, std::size_t index) {
    return (bits >> index & 1U) != 0;
}

}  // namespace

Rumors::Rumors(ProtocolConfig config, const Peers& peers, Render render, std::uint64_t seed)
    : config_(config), peers_(peers), render_(std::move(render)), random_(seed) {
    assert(render_);
    assert(config_.rumor_counter > 0 && config_.rumor_fanout > 0);
    assert(config_.rumor_interval > Duration::zero());
}

void Rumors::configure(const ProtocolConfig& config) {
    assert(config.rumor_counter == config_.rumor_counter && "what is hot was counted by it");
    assert(config.rumor_fanout > 0 && config.rumor_interval > Duration::zero());
    config_ = config;
}

RumorKey Rumors::key_of(const wire::RumorItem& item) {
    if (const auto* record = std::get_if<wire::SharedRecord>(&item)) {
        return {RumorKey::Kind::member, (*record)->member};
    }
    if (const auto* accusation = std::get_if<wire::Accusation>(&item)) {
        return {RumorKey::Kind::member, accusation->member};
    }
    if (const auto* notice = std::get_if<wire::SharedNotice>(&item)) {
        return {RumorKey::Kind::notice, MemberId(Notices::slot_of(**notice))};
    }
    return {RumorKey::Kind::state, std::get<wire::StateDelta>(item).member};
}

void Rumors::add(Instant now, RumorKey key, MemberId from) {
    if (hot_.empty()) next_at_ = std::max(next_at_, now);
    Hot hot;
    hot.generation = ++last_generation_;
    hot.knowers.add(from);
    hot_.put(key, std::move(hot));
}

void Rumors::remove(RumorKey key) {
    if (const auto hot = hot_.find(key); hot != hot_.end()) hot_.erase(hot);
    forget_if_quiet();
}

// -- Sending -------------------------------------------------------------------------------------

std::optional<wire::RumorPush> Rumors::fill(MemberId to, std::size_t budget_bytes) {
    if (hot_.empty() || budget_bytes <= wire::kSectionFrameBytesMax) return std::nullopt;

    wire::RumorPush push;
    std::vector<HotList<RumorKey, Hot>::Position> told;
    std::vector<HotList<RumorKey, Hot>::Position> untellable;
    std::size_t left = budget_bytes - wire::kSectionFrameBytesMax;
    std::size_t misses = 0;
    for (const auto& [rank, hot] : hot_.ranking()) {
        if (push.items.size() >= wire::kRumorsPerPushMax || misses >= kMissesMax) break;
        if (hot->second.knowers.contains(to)) continue;
        std::optional<wire::RumorItem> item = render_(hot->first);
        if (!item) {
            untellable.push_back(hot);
            continue;
        }
        const std::size_t size = wire::encoded_size(*item);
        if (size > left) {
            ++misses;
            continue;
        }
        left -= size;
        push.items.push_back(std::move(*item));
        told.push_back(hot);
    }
    for (const auto hot : untellable) hot_.erase(hot);

    Outstanding sent;
    for (const auto hot : told) {
        sent.items.push_back({hot->first, hot->second.generation});
        ++counters_.told;
        hot_.change(hot, [](Hot& news) { ++news.tell_count; });
        if (hot->second.tell_count >= tell_count_max(config_.rumor_counter, peers_)) {
            ++counters_.removed_unheard;
            hot_.erase(hot);
        }
    }
    if (push.items.empty()) {
        forget_if_quiet();
        return std::nullopt;
    }
    if (outstanding_.size() >= kPushesOutstandingMax) {
        outstanding_.pop_front();
        ++counters_.pushes_displaced;
    }
    // Skip the two numbers that mean "no feedback wanted".
    do {
        ++last_number_;
    } while (last_number_ == wire::kToldDirectly || last_number_ == wire::kToldOnRequest);
    push.number = last_number_;
    sent.number = push.number;
    sent.to = to;
    outstanding_.push_back(std::move(sent));
    forget_if_quiet();
    return push;
}

// -- Receiving -----------------------------------------------------------------------------------

void Rumors::handle_push(MemberId from, const wire::RumorPush& push, std::uint64_t known) {
    assert(push.items.size() <= wire::kRumorsPerPushMax);
    for (const wire::RumorItem& item : push.items) {
        // `from` knows this rumor, so we do not send it back.
        const auto hot = hot_.find(key_of(item));
        if (hot != hot_.end()) hot->second.knowers.add(from);
    }
    outbox_.push(Answer{from, {push.number, known}});
}

void Rumors::handle_feedback(MemberId from, const wire::RumorFeedback& feedback) {
    const auto sent = std::ranges::find_if(outstanding_, [&](const Outstanding& push) {
        return push.number == feedback.number && push.to == from;
    });
    if (sent == outstanding_.end()) return drop_input(counters_.dropped_unexpected);
    for (std::size_t index = 0; index < sent->items.size(); ++index) {
        const bool was_known = bit(feedback.known, index);
        ++(was_known ? counters_.useless : counters_.useful);
        const auto found = hot_.find(sent->items[index].key);
        if (found == hot_.end() || found->second.generation != sent->items[index].generation) {
            continue;
        }
        hot_.change(found, [&](Hot& hot) {
            hot.knowers.add(from);
            hot.counter = was_known ? static_cast<std::uint8_t>(hot.counter + 1) : std::uint8_t{0};
        });
        const Hot& hot = found->second;
        if (hot.counter >= config_.rumor_counter || hot.knowers.are_all(peers_, random_)) {
            ++counters_.removed;
            hot_.erase(found);
        }
    }
    outstanding_.erase(sent);
    forget_if_quiet();
}

// -- Rounds --------------------------------------------------------------------------------------

void Rumors::advance(Instant now) {
    if (hot_.empty() || now < next_at_) return;
    // Without peers, this removes all rumors.
    for (auto hot = hot_.begin(); hot != hot_.end();) {
        hot = hot->second.knowers.are_all(peers_, random_) ? hot_.erase(hot) : std::next(hot);
    }
    if (hot_.empty()) {
        forget_if_quiet();
        return;
    }
    const std::vector<MemberId> peers = peers_.pick(random_, config_.rumor_fanout);
    for (const MemberId peer : peers) outbox_.push(Gossip{peer});
    next_at_ = now + rumor_pause(random_, config_.rumor_interval);
}

void Rumors::check_invariants() const {
    assert(outstanding_.size() <= kPushesOutstandingMax);
    assert(!hot_.empty() || outstanding_.empty());
    assert(hot_.ranking().size() == hot_.size());
    for (const auto& [key, hot] : hot_.items()) {
        assert(hot.counter < config_.rumor_counter);
        assert(hot.knowers.size() <= kKnowersMax);
        assert(hot.generation <= last_generation_);
        assert(hot_.ranking().contains(hot.rank()));
    }
}

}  // namespace grapevine::protocol
