#include "crowd/host.hpp"

#include <memory>
#include <utility>

#include "admission/ledger.hpp"
#include "base/checksum.hpp"
#include "daemon/settings/common_settings.hpp"
#include "runtime/clock.hpp"
#include "runtime/os_random.hpp"
#include "wire/native/codec.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::crowd {
namespace {

namespace native = wire::native;

constexpr std::size_t kHostsPerNetwork = 250;
constexpr std::size_t kHostsPerRack = 40;
constexpr std::int64_t kTicketLifeMs = 86'400'000;

std::array<std::uint8_t, 32> random_seed() {
    std::array<std::uint8_t, 32> seed{};
    runtime::os_random(seed);
    return seed;
}

/// A daemon reports a problem if most members have another mark than its own.
std::uint32_t settings_mark(const Setup& setup) {
    control::OverlaySpec spec;
    spec.profile = "lan";
    if (setup.zone_count > 0) spec.zone_label = "zone";
    const std::string text = daemon::describe_common_settings(spec);
    return static_cast<std::uint32_t>(mix64(fnv1a(as_bytes(text))));
}

}  // namespace

Host::Host(const Setup& setup, std::size_t number)
    : setup_(setup), number_(number), identity_(crypto::Identity::from_seed(random_seed())) {
    start();
}

void Host::start() {
    boot_key_ = crypto::BootKey::from_seed(random_seed());
    started_as_ = (record_ ? record_->incarnation : Incarnation()).next();
    wire::MemberRecord record;
    record.member = identity_.member();
    record.public_key = identity_.public_key();
    record.incarnation = started_as_;
    record.boot = Boot(runtime::os_random_seed());
    record.protocol_min = native::kProtocolMin;
    record.protocol_max = native::kProtocolMax;
    record.addresses = {Endpoint::v4(10, 64, static_cast<std::uint8_t>(number_ / kHostsPerNetwork),
                                     static_cast<std::uint8_t>(number_ % kHostsPerNetwork + 1),
                                     kGossipPort)};
    record.name = fmt::format("host-{:05}", number_);
    record.labels = {{"rack", fmt::format("r{}", number_ / kHostsPerRack)}};
    if (setup_.zone_count > 0) {
        const std::size_t first = number_ - number_ % kGroupSize;
        record.labels.push_back(
            {"zone", fmt::format("z{}", first * setup_.zone_count / setup_.host_count)});
    }
    record.extensions = native::encode_boot_key(boot_key_->public_half());
    if (setup_.operator_key) {
        native::append_operators_mark(
            record.extensions, admission::mark_of_operators({setup_.operator_key->public_key()}));
    }
    native::append_settings_mark(record.extensions, settings_mark(setup_));
    sign(std::move(record));
    is_up_ = true;
}

void Host::refute(Incarnation accused) {
    if (accused < record_->incarnation) return;
    wire::MemberRecord record = *record_;
    record.incarnation = accused.next();
    sign(std::move(record));
}

wire::Vote Host::vote_against(MemberId member, Incarnation incarnation) const {
    wire::Vote vote{.voter = identity_.member()};
    vote.signature = identity_.sign(native::encode_vote_signed_part(member, incarnation, vote));
    return vote;
}

void Host::sign(wire::MemberRecord record) {
    record.signature = identity_.sign(native::encode_record_signed_part(record));
    record_ = std::make_shared<const wire::MemberRecord>(std::move(record));
}

Hosts::Hosts(const Setup& setup) : setup_(setup) {
    all_.reserve(setup.host_count);
    for (std::size_t number = 0; number < setup.host_count; ++number) {
        const wire::MemberRecord& record = *all_.emplace_back(setup, number).record();
        by_member_.emplace(record.member, number);
        by_address_.emplace(record.addresses.front(), number);
    }
    if (!setup.operator_key) return;
    const std::int64_t now_ms = runtime::wall_now().unix_ms;
    ticket_ = admission::issue_ticket(*setup.operator_key, setup.ring.overlay_name(),
                                      {.role = "app",
                                       .issued_ms = now_ms,
                                       .expires_ms = now_ms + kTicketLifeMs,
                                       .uses = static_cast<std::uint32_t>(setup.host_count),
                                       .sponsors = {all_.front().identity().public_key()}},
                                      random_seed());
}

Host* Hosts::find(MemberId member) {
    const auto found = by_member_.find(member);
    return found == by_member_.end() ? nullptr : &all_[found->second];
}

Host* Hosts::find(Endpoint address) {
    address.port = kGossipPort;
    const auto found = by_address_.find(address);
    return found == by_address_.end() ? nullptr : &all_[found->second];
}

admission::Pass Hosts::pass_of(const Host& host) const {
    const std::string& overlay = setup_.ring.overlay_name();
    const wire::MemberRecord& record = *host.record();
    return admission::signed_by(
        all_.front().identity(), overlay,
        admission::Pass{admission::make_claim(*ticket_, overlay, record.public_key, record.name)});
}

}  // namespace grapevine::crowd
