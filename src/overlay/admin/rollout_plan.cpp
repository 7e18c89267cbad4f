#include "overlay/admin/rollout_plan.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/checksum.hpp"
#include "base/reader.hpp"
#include "overlay/admin/words.hpp"
#include "protocol/notices.hpp"
#include "wire/limits.hpp"

namespace grapevine::overlay {
namespace {

constexpr std::uint8_t kRolloutPlanForm = 1;
constexpr std::uint64_t kShareWhole = 1000;

std::uint32_t milliseconds_of(Duration duration) {
    return static_cast<std::uint32_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

std::size_t following_count(RolloutStage stage) {
    return kRolloutStages - 1 - static_cast<std::size_t>(stage);
}

void write_values(Writer& writer, const LiveValues& values) {
    assert(values.size() <= kRolloutValuesMax);
    writer.integer(static_cast<std::uint8_t>(values.size()));
    for (const auto& [id, value] : values) {
        writer.integer(id);
        writer.varint(value);
    }
}

Result<LiveValues> read_values(Reader& reader) {
    const auto count = GV_TRY(reader.integer<std::uint8_t>("rollout.values"));
    if (count > kRolloutValuesMax) {
        return reader.refuse<LiveValues>(Error::Code::over_limit, "rollout.values");
    }
    LiveValues values;
    std::uint8_t last = 0;
    for (std::uint8_t index = 0; index < count; ++index) {
        const auto id = GV_TRY(reader.integer<std::uint8_t>("rollout.setting"));
        if (id <= last) return reader.refuse<LiveValues>(Error::Code::malformed, "rollout.setting");
        values[id] = GV_TRY(reader.varint("rollout.value"));
        last = id;
    }
    return values;
}

/// All that the stages have in common, in the order of the body.
void write_core(Writer& writer, const RolloutPlan& plan) {
    writer.integer(kRolloutPlanForm);
    writer.integer(plan.canary_share);
    writer.integer(milliseconds_of(plan.health_interval));
    writer.integer(plan.salt);
    writer.varint(plan.base_epoch);
    write_values(writer, plan.base);
    write_values(writer, plan.next);
}

}  // namespace

std::string_view to_string(RolloutStage stage) {
    constexpr std::array<std::string_view, kRolloutStages> kNames = {"canary", "everywhere",
                                                                     "returned"};
    return kNames.at(static_cast<std::size_t>(stage));
}

std::string_view to_string(RolloutState::Health health) {
    return kRolloutHealthNames[static_cast<std::size_t>(health)];
}

std::string_view to_string(RolloutState::Reason reason) {
    return kRolloutReasonNames[static_cast<std::size_t>(reason)];
}

bool RolloutPlan::is_canary(MemberId member) const {
    // The highest 32 bits of the hash, so that the product stays within 64.
    const std::uint64_t draw = mix64(mix64(member.value() ^ salt) + epoch) >> 32U;
    return draw * kShareWhole >> 32U < canary_share;
}

std::uint64_t RolloutPlan::epoch_for(MemberId member) const {
    if (stage == RolloutStage::everywhere) return epoch;
    return stage == RolloutStage::canary && is_canary(member) ? epoch : base_epoch;
}

std::uint64_t RolloutPlan::digest() const {
    Bytes core;
    Writer writer(core);
    write_core(writer, *this);
    return mix64(fnv1a(core, mix64(epoch)));
}

RolloutPlan RolloutPlan::at_stage(RolloutStage later) const {
    assert(later >= stage && following.size() == following_count(stage));
    RolloutPlan plan = *this;
    plan.stage = later;
    plan.following.erase(
        plan.following.begin(),
        plan.following.end() - static_cast<std::ptrdiff_t>(following_count(later)));
    return plan;
}

wire::Notice RolloutPlan::notice() const {
    assert(following.size() == following_count(stage));
    Bytes body;
    Writer writer(body);
    write_core(writer, *this);
    for (const wire::Signature& signature : following) writer.bytes(signature);
    assert(body.size() <= kNoticeBodyBytesMax);
    return protocol::make_notice(wire::NoticeKind::configuration,
                                 epoch * kRolloutStages + static_cast<std::uint64_t>(stage),
                                 std::move(body));
}

Result<RolloutPlan> decode_rollout_plan(std::uint64_t notice_epoch, ByteView body) {
    Reader reader(body);
    const auto bad = [&](std::string_view field) {
        return reader.refuse<RolloutPlan>(Error::Code::malformed, field);
    };
    const auto form = GV_TRY(reader.integer<std::uint8_t>("rollout.form"));
    if (form != kRolloutPlanForm)
        return reader.refuse<RolloutPlan>(Error::Code::unsupported, "rollout.form");
    RolloutPlan plan;
    plan.epoch = notice_epoch / kRolloutStages;
    plan.stage = static_cast<RolloutStage>(notice_epoch % kRolloutStages);
    if (plan.epoch == 0) return bad("rollout.epoch");
    plan.canary_share = GV_TRY(reader.integer<std::uint16_t>("rollout.share"));
    if (plan.canary_share < kCanaryShareMin || plan.canary_share > kCanaryShareMax) {
        return bad("rollout.share");
    }
    plan.health_interval =
        std::chrono::milliseconds(GV_TRY(reader.integer<std::uint32_t>("rollout.interval")));
    if (plan.health_interval < kHealthIntervalMin || plan.health_interval > kHealthIntervalMax) {
        return bad("rollout.interval");
    }
    plan.salt = GV_TRY(reader.integer<std::uint64_t>("rollout.salt"));
    plan.base_epoch = GV_TRY(reader.varint("rollout.base_epoch"));
    if (plan.base_epoch >= plan.epoch) return bad("rollout.base_epoch");
    plan.base = GV_TRY(read_values(reader));
    plan.next = GV_TRY(read_values(reader));
    for (std::size_t index = 0; index < following_count(plan.stage); ++index) {
        const ByteView view = GV_TRY(reader.bytes(wire::Signature{}.size(), "rollout.following"));
        std::ranges::copy(view, plan.following.emplace_back().begin());
    }
    GV_TRY_VOID(reader.expect_end("rollout"));
    return plan;
}

std::string to_text(const RolloutState& state) {
    return fmt::format("{} {} {:016x} {} {} {}", state.running, state.epoch, state.digest,
                       to_string(state.health), to_string(state.reason), state.intervals);
}

Result<RolloutState> parse_rollout_state(std::string_view text) {
    Words words(text, "rollout");
    RolloutState state;
    state.running = GV_TRY(words.number<std::uint64_t>());
    state.epoch = GV_TRY(words.number<std::uint64_t>());
    state.digest = GV_TRY(words.number<std::uint64_t>(' ', 16));
    state.health = GV_TRY(words.choice<RolloutState::Health>(kRolloutHealthNames));
    state.reason = GV_TRY(words.choice<RolloutState::Reason>(kRolloutReasonNames));
    state.intervals = GV_TRY(words.number<std::uint32_t>());
    // Only one text is valid for each state, so that all members read it alike.
    if (to_text(state) != text) return words.refuse(Error::Code::malformed);
    return state;
}

}  // namespace grapevine::overlay
