#include "daemon/pump/admin/admin_requests.hpp"

#include <algorithm>
#include <cstring>
#include <fmt/core.h>
#include <fmt/ranges.h>
#include <utility>

#include "base/limits.hpp"
#include "daemon/pump/admin/common_watch.hpp"
#include "daemon/pump/admin/operator_signer.hpp"
#include "daemon/pump/views.hpp"
#include "daemon/settings/rollout_settings.hpp"
#include "overlay/admin/decisions.hpp"
#include "overlay/admin/rollout.hpp"
#include "overlay/admin/rotation.hpp"
#include "overlay/admin/summaries.hpp"
#include "overlay/admission/reports.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

using overlay::Rotation;

std::string step_text(Rotation::Step step) {
    switch (step) {
        case Rotation::Step::done:
            return "done";
        case Rotation::Step::behind:
            return "behind";
        case Rotation::Step::unknown:
            return "silent";
        case Rotation::Step::waived:
            return "waived";
    }
    return "silent";
}

std::vector<std::uint8_t> numbers_of(const std::vector<KeyId>& ids) {
    std::vector<std::uint8_t> numbers;
    numbers.reserve(ids.size());
    for (const KeyId id : ids) numbers.push_back(id.value());
    return numbers;
}

Outcome<crypto::Secret<32>> parse_secret(const std::string& text) {
    auto secret = crypto::parse_secret(text);
    if (secret) return std::move(*secret);
    return refuse(Refusal::Code::invalid, "the key is not base64url of 32 bytes",
                  "give what `grapevine keys generate` prints behind the colon", "key");
}

control::WipeView view_of(const protocol::WipeOrder& order) {
    return {order.part, order.epoch, protocol::wall_of(order.before).unix_ms};
}

using overlay::Rollout;

control::RolloutView::Member view_of(const Rollout::Standing& standing,
                                     const control::MemberView& known) {
    control::RolloutView::Member member;
    member.id = standing.id;
    member.name = known.name;
    member.status = known.status;
    member.status_age_ms = known.status_age_ms;
    member.is_canary = standing.is_canary;
    member.health = "silent";
    member.reason = "none";
    if (!standing.state) return member;
    member.health = std::string(to_string(standing.state->health));
    member.reason = std::string(to_string(standing.state->reason));
    member.running = standing.state->running;
    member.intervals = standing.state->intervals;
    return member;
}

using control::SummaryView;

SummaryView::Row view_of(const protocol::Astrolabe& zones, Instant now,
                         const protocol::ZoneRow& row, bool is_host) {
    SummaryView::Row view;
    view.name = row.name;
    view.members = row.members;
    view.age_ms =
        std::chrono::duration_cast<std::chrono::milliseconds>(zones.age(now, row)).count();
    for (const MemberId member : row.representatives) {
        view.representatives.push_back(id_text(member));
    }
    if (auto attributes = protocol::decode_attributes(row.attributes)) {
        if (is_host) view.display = (*attributes)["name"];
        view.attributes.assign(attributes->begin(), attributes->end());
    }
    return view;
}

}  // namespace

// -- Keys and wipes --

std::vector<KeyText> AdminRequests::ring() const {
    std::vector<KeyText> ring;
    for (const crypto::OverlayKey& key : overlay_.admin().rotation().ring()) {
        ring.push_back({key.id.value(), key.secret.bytes()});
    }
    return ring;
}

control::KeysView AdminRequests::keys() const {
    const Rotation& rotation = overlay_.admin().rotation();
    control::KeysView view;
    view.epoch = rotation.epoch();
    view.stage = rotation.plan() ? std::string(to_string(rotation.plan()->stage)) : "none";
    for (const crypto::OverlayKey& key : rotation.ring()) view.held.push_back(key.id.value());
    view.sealing = view.held.front();
    view.is_driving = rotation.is_driving();
    view.overruled = numbers_of(rotation.overruled());
    view.is_complete = rotation.is_over() && (!rotation.plan() || rotation.ring().size() == 1);
    for (const Rotation::Standing& standing :
         rotation.standings(pump_.loop.now(), overlay_.node())) {
        control::KeysView::Member member;
        member.id = standing.id;
        if (standing.member != nullptr) {
            const control::MemberView known = view_of(overlay_, *standing.member, pump_.loop.now());
            member.name = known.name;
            member.status = known.status;
            member.status_age_ms = known.status_age_ms;
        }
        if (standing.state) {
            member.holds = numbers_of(standing.state->holds);
            member.uses = standing.state->uses.value();
        }
        member.step = rotation.plan() ? step_text(standing.step) : "done";
        const bool is_waited_for =
            standing.step == Rotation::Step::behind || standing.step == Rotation::Step::unknown;
        if (rotation.plan() && is_waited_for) view.is_complete = false;
        view.members.push_back(std::move(member));
    }
    return view;
}

Outcome<control::Decided<control::KeysView>> AdminRequests::rotate_keys(
    const control::RotateKeys& wanted) {
    overlay::Administration::RotationOrder order;
    std::optional<OperatorSigner> signer;
    if (wanted.by.is_given()) {
        signer = GV_TRY(OperatorSigner::from(wanted.by));
        order.signer = &*signer;
        order.fresh = crypto::Secret<32>(signer->random());
    } else {
        runtime::os_random(order.fresh.writable());
    }
    if (wanted.secret) order.key = GV_TRY(parse_secret(*wanted.secret));
    if (wanted.without.size() > kRotationWithoutMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} members to go on without, more than {}",
                                  wanted.without.size(), kRotationWithoutMax),
                      "remove dead members that will not return: grapevine retire", "without");
    }
    for (const std::string& member : wanted.without) {
        order.without.push_back(GV_TRY(find_awaited(member)));
    }
    const Instant now = pump_.loop.now();
    const Outcome<void> begun = overlay_.admin(now)->rotate_keys(now, order);
    if (!begun && signer) return signer->answer<control::KeysView>(begun.error());
    GV_TRY_VOID(begun);
    pump_.drain_change();
    return keys();
}

/// A known member, or the id of one that the rotation waits for but that is unknown since our
/// restart.
Outcome<MemberId> AdminRequests::find_awaited(const std::string& member) const {
    auto found = find_member(overlay_.node().membership(), member);
    if (found) return found;
    for (const Rotation::Standing& standing :
         overlay_.admin().rotation().standings(pump_.loop.now(), overlay_.node())) {
        if (id_text(standing.id) == member) return standing.id;
    }
    return found;
}

Outcome<control::Decided<control::WipeView>> AdminRequests::wipe(const control::Wipe& wanted) {
    const auto signer = GV_TRY(OperatorSigner::from(wanted.by));
    const Instant now = pump_.loop.now();
    pump_.sync_wall_clock(now);
    const auto wiped = overlay_.admin(now)->wipe(now, signer.at(), wanted.part, signer);
    if (!wiped) return signer.answer<control::WipeView>(wiped.error());
    pump_.drain_change();
    return view_of(*wiped);
}

std::vector<control::WipeView> AdminRequests::wipes() const {
    std::vector<control::WipeView> views;
    for (const protocol::WipeOrder& order : overlay_.node().notices().wipes()) {
        views.push_back(view_of(order));
    }
    return views;
}

std::vector<control::DecisionView> AdminRequests::decisions() const {
    return overlay::decisions_of(overlay_);
}

Outcome<control::Decided<std::vector<control::DecisionView>>> AdminRequests::adopt(
    const control::AdoptDecision& wanted) {
    const auto signer = GV_TRY(OperatorSigner::from(wanted.by));
    const Instant now = pump_.loop.now();
    const auto adopted = overlay_.admin(now)->adopt_notice(
        now, static_cast<wire::NoticeKind>(wanted.kind), wanted.name, signer);
    if (!adopted) return signer.answer<std::vector<control::DecisionView>>(adopted.error());
    pump_.drain_change();
    return decisions();
}

void AdminRequests::log_keys(const overlay::Overlay::KeysChanged& changed) const {
    const std::string& name = overlay_.settings().name;
    runtime::log::info("overlay", "'{}': keys {}, the first seals (rotation {}, stage {})", name,
                       fmt::join(numbers_of(changed.held), ", "), changed.epoch,
                       to_string(changed.stage));
    for (const KeyId id : overlay_.admin().rotation().overruled()) {
        if (changed.stage != overlay::RingPlan::Stage::remove) break;
        if (id == overlay_.admin().rotation().ignored_first_key()) continue;
        runtime::log::warn("overlay",
                           "'{}': key {} of the configuration was taken away by a rotation and is "
                           "not used; the keys in the state folder are. If a file names it, take "
                           "it out, with the line 'keys' if it is the only one",
                           name, id.value());
    }
}

// -- Admission --

control::AdmissionView AdminRequests::admission() const {
    return overlay::admission_of(overlay_, pump_.loop.now());
}

Outcome<control::Rulings> AdminRequests::draft_rulings(const control::AdmissionOrder& order) const {
    admission::Draft draft = GV_TRY(overlay::draft_rulings(overlay_, pump_.loop.now(), order));
    control::Rulings texts{
        {}, std::move(draft.warnings), std::move(draft.evicted), std::move(draft.withdrawal)};
    for (const admission::Ruling& ruling : draft.rulings) texts.rulings.push_back(to_text(ruling));
    return texts;
}

Outcome<void> AdminRequests::take_rulings(const control::Rulings& signed_rulings) {
    std::vector<admission::Ruling> rulings;
    rulings.reserve(signed_rulings.rulings.size());
    for (const std::string& text : signed_rulings.rulings)
        rulings.push_back(GV_TRY(admission::parse_ruling(text)));
    const Instant now = pump_.loop.now();
    auto taken = overlay_.gates(now)->take_rulings(now, rulings);
    pump_.drain_change();
    return taken;
}

Outcome<void> AdminRequests::take_invitation(const std::string& ticket) {
    const admission::Ticket terms = GV_TRY(admission::parse_terms(ticket));
    const Instant now = pump_.loop.now();
    auto taken = overlay_.gates(now)->take_invitation(now, terms);
    pump_.drain_change();
    return taken;
}

control::EvictionHolders AdminRequests::eviction_holders() const {
    return overlay::eviction_holders(overlay_, pump_.loop.now());
}

void AdminRequests::log_rulings(const overlay::Overlay::Ruled& ruled) const {
    for (const admission::Ruling& ruling : ruled.rulings) {
        runtime::log::info("admission", "'{}': {}, by operator {}", overlay_.settings().name,
                           sentence_of(ruling), to_base64url(ruling.author));
    }
}

void AdminRequests::log_use(const overlay::Overlay::Sponsored& use) const {
    runtime::log::info("admission",
                       "'{}': {} ({}) is admitted with the role {}, by the invitation {}",
                       overlay_.settings().name, use.name, id_text(use.host), use.role,
                       admission::invitation_id(use.ticket));
}

// -- Roll-outs --

control::RolloutView AdminRequests::rollout() const {
    const Rollout& rollout = overlay_.admin().rollout();
    control::RolloutView view;
    view.epoch = rollout.state().epoch;
    view.stage = view.epoch == 0 ? "none" : "unread";
    view.running = rollout.running();
    view.is_overruled = rollout.is_overruled();
    if (const auto& plan = rollout.plan()) {
        view.stage = std::string(to_string(plan->stage));
        view.canary_permille = plan->canary_share;
        view.health_interval_ms =
            std::chrono::duration_cast<std::chrono::milliseconds>(plan->health_interval).count();
        view.settings = rollout_settings(*plan);
    }
    const CommonSettings common = decided_common_settings(overlay_.node());
    view.common.assign(common.begin(), common.end());
    if (view.epoch == 0) return view;
    for (const Rollout::Standing& standing : rollout.standings(overlay_.node())) {
        view.members.push_back(
            view_of(standing, view_of(overlay_, *standing.member, pump_.loop.now())));
    }
    return view;
}

Outcome<control::Decided<control::RolloutView>> AdminRequests::propose_rollout(
    const control::ProposeRollout& wanted) {
    if (has_common_setting(wanted.settings)) return decide_common_settings(wanted);
    overlay::RolloutOrder order = GV_TRY(rollout_order(wanted));
    const auto signer = GV_TRY(OperatorSigner::from(wanted.by));
    std::memcpy(&order.salt, signer.random().data(), sizeof(order.salt));
    const Instant now = pump_.loop.now();
    const auto proposed = overlay_.admin(now)->propose_settings(now, order, signer);
    if (!proposed) return signer.answer<control::RolloutView>(proposed.error());
    pump_.drain_change();
    return rollout();
}

Outcome<control::Decided<control::RolloutView>> AdminRequests::decide_common_settings(
    const control::ProposeRollout& wanted) {
    if (wanted.canary_permille || wanted.health_interval_ms) {
        return refuse(Refusal::Code::invalid,
                      "these settings must be equal on all members, so no canary can try them",
                      "leave out the share of canaries and the health interval", "settings");
    }
    const CommonSettings next =
        GV_TRY(changed_common_settings(decided_common_settings(overlay_.node()), wanted.settings));
    const auto signer = GV_TRY(OperatorSigner::from(wanted.by));
    const Instant now = pump_.loop.now();
    const auto decided =
        overlay_.admin(now)->decide_common_settings(now, encode_common_settings(next), signer);
    if (!decided) return signer.answer<control::RolloutView>(decided.error());
    pump_.drain_change();
    return rollout();
}

Outcome<control::RolloutView> AdminRequests::return_rollout() {
    const Instant now = pump_.loop.now();
    GV_TRY_VOID(overlay_.admin(now)->take_settings_back(now));
    pump_.drain_change();
    return rollout();
}

void AdminRequests::log_settings(const overlay::Overlay::ConfigChanged& changed) const {
    const std::string& name = overlay_.settings().name;
    const Rollout& rollout = overlay_.admin().rollout();
    std::string set;
    for (const auto& [id, value] : rollout.values()) {
        set += fmt::format(" {}={}", live_setting_name(id), live_value_text(id, value));
    }
    runtime::log::info("overlay", "'{}': settings {} {}; runs {}:{}", name, changed.epoch,
                       to_string(changed.stage), changed.running,
                       set.empty() ? " its own configuration" : set);
    if (changed.is_refused) {
        runtime::log::warn("overlay",
                           "'{}': settings {} name what is not known here; nothing was changed. "
                           "This daemon is older than the one that proposed them",
                           name, changed.epoch);
    }
    if (changed.is_overruled && changed.stage == overlay::RolloutStage::canary) {
        runtime::log::warn("overlay",
                           "'{}': settings {} that were proposed here were displaced by others of "
                           "the same time; propose again on top of them",
                           name, changed.epoch);
    }
}

// -- Summaries --

control::SummaryView AdminRequests::summary() const {
    const overlay::Summaries& summaries = overlay_.summaries();
    const Instant now = pump_.loop.now();
    SummaryView view;
    view.is_on = summaries.is_on();
    view.values.assign(summaries.own().begin(), summaries.own().end());
    const auto wall = static_cast<std::int64_t>(overlay_.node().moment(now).unix_ms);
    for (const auto& held : overlay::held_statements(overlay_.node().notices())) {
        SummaryView::Statement statement{held.name, held.sql, held.epoch, {}, "running", ""};
        if (held.expires.unix_ms != 0) statement.expires_at = held.expires.unix_ms;
        const auto& running = summaries.statements();
        if (std::ranges::find(running, held.name, &protocol::SummaryStatement::name) ==
            running.end()) {
            const bool is_over = held.expires.unix_ms != 0 && held.expires.unix_ms <= wall;
            statement.state = is_over ? "expired" : "waiting";
        }
        statement.error = zone_thread_.error(held.name);
        if (!statement.error.empty() && statement.state == "running") statement.state = "failed";
        view.statements.push_back(std::move(statement));
    }
    const protocol::Astrolabe* zones = summaries.zones();
    if (zones == nullptr) return view;
    std::string zone;
    for (std::size_t level = 1; level <= zones->depth(); ++level) {
        const bool is_host = level == zones->depth();
        SummaryView::Level shown;
        shown.label = is_host ? "member" : summaries.labels()[level - 1];
        shown.zone = zone;
        shown.is_spoken_for = zones->speaks_at(level);
        for (const protocol::SharedRow& row : zones->table(level)) {
            shown.rows.push_back(view_of(*zones, now, *row, is_host));
            shown.rows.back().is_own = row->name == zones->path()[level - 1];
        }
        zone += (zone.empty() ? "" : "/") + zones->path()[level - 1];
        view.levels.push_back(std::move(shown));
    }
    return view;
}

void AdminRequests::set_summary(const control::SetSummary& wanted,
                                control::Reply<control::Decided<control::SummaryView>> reply) {
    auto set = [this, wanted, reply = std::move(reply)](const Outcome<void>& checked) {
        if (!checked) return reply(std::unexpected(checked.error()));
        pump_.writes.when_written(
            [reply, answer = set_checked_summary(wanted)](const Outcome<void>& written) {
                if (answer && !written) return reply(std::unexpected(written.error()));
                reply(answer);
            });
    };
    if (wanted.sql.empty()) return set({});
    zone_thread_.check(wanted.sql, std::move(set));
}

Outcome<control::Decided<control::SummaryView>> AdminRequests::set_checked_summary(
    const control::SetSummary& wanted) {
    const auto signer = GV_TRY(OperatorSigner::from(wanted.by));
    protocol::SummaryStatement statement;
    statement.name = wanted.name;
    statement.sql = wanted.sql;
    const Instant now = pump_.loop.now();
    if (wanted.expires_in_ms) {
        statement.expires =
            WallTime{signer.at().unix_ms + static_cast<std::int64_t>(*wanted.expires_in_ms)};
    }
    const auto set = overlay_.admin(now)->set_summary(now, std::move(statement), signer);
    if (!set) return signer.answer<control::SummaryView>(set.error());
    pump_.drain_change();
    return summary();
}

Outcome<control::SummaryView> AdminRequests::set_zone_value(
    const std::string& key, const std::optional<std::string>& value) {
    GV_TRY_VOID(overlay_.gates().check_may_change());
    if (value) {
        GV_TRY_VOID(overlay_.summaries().set_own(key, *value));
    } else {
        GV_TRY_VOID(overlay_.summaries().erase_own(key));
    }
    return summary();
}

}  // namespace grapevine::daemon
