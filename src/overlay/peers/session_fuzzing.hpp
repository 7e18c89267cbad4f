#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "overlay/peers/insider_testing.hpp"
#include "protocol/notices.hpp"
#include "wire/limits.hpp"
#include "wire/rules.hpp"
#include "wire/size.hpp"
#include "wire/testing/samples.hpp"

// Production code never includes this file.
namespace grapevine::overlay::testing {

/// Fuzzes whole sessions. An insider that holds the key of an overlay, and is its operator too,
/// talks to two normally running members. It sends handshakes, sections of every kind, altered
/// copies of the members' own messages, votes, records, notices and pages of copies. No member may
/// fail an assertion or break an invariant.
///
/// The bytes of `program` determine the run, one after the other. The run ends with the last byte.
class SessionFuzz {
public:
    explicit SessionFuzz(ByteView program) : program_(program), random_(next()) {
        wire_.operators.clear();
        if (next() % 2 == 0) wire_.operators = {voices_[0].identity.public_key()};
        wire_.subscriber_topics = {"private.*"};
        wire_.add(1, {});
        wire_.add(2, {"10.0.0.1:9471"});
        for (int host = 1; host <= kHosts; ++host)
            wire_.at(host).node(wire_.now())->clock().set(wire_.now(), kWall);
        wire_.run_for(std::chrono::milliseconds(100));
    }

    void run() {
        while (!program_.empty()) {
            act();
            for (int host = 1; host <= kHosts; ++host) wire_.at(host).node().check_invariants();
        }
        wire_.run_for(std::chrono::seconds(3));
    }

private:
    static constexpr int kHosts = 2;

    /// One identity of the insider.
    struct Voice {
        crypto::Identity identity;
        Insider insider;
        std::uint64_t counter = 0;
        std::array<std::optional<wire::native::Proof>, kHosts> proofs{};
    };

    std::uint8_t next() {
        if (program_.empty()) return 0;
        const std::uint8_t byte = program_.front();
        program_ = program_.subspan(1);
        return byte;
    }
    Voice& any_voice() { return voices_[next() % voices_.size()]; }
    int any_host() { return 1 + next() % kHosts; }

    void act() {
        switch (next() % 12) {
            case 0:
            case 1:
                return pass_time();
            case 2:
            case 3:
                return say_again();
            case 4:
            case 5:
                return say(any_voice(), sample());
            case 6:
                return accuse();
            case 7:
                return say_record();
            case 8:
                return say_notice();
            case 9:
                return live();
            case 10:
                return copy();
            default:
                return say_bytes();
        }
    }

    void pass_time() {
        constexpr std::array<int, 8> kPauses{0, 1, 5, 20, 100, 500, 3000, 40'000};
        wire_.run_for(std::chrono::milliseconds(kPauses[next() % kPauses.size()]));
        if (wire_.carried().size() > 500) {
            wire_.carried().erase(wire_.carried().begin(), wire_.carried().end() - 200);
        }
    }

    // -- Values that mean something here ---------------------------------------------------------

    MemberId any_member() {
        const auto which = next() % 6;
        if (which < 2) return self(1 + which)->member;
        if (which < 5) return voices_[which % voices_.size()].identity.member();
        return MemberId(1 + next());
    }
    const wire::SharedRecord& self(int host) {
        return wire_.at(host).node().membership().self_record();
    }
    /// Near `usual`, or at the ends of the range.
    template <typename Number>
    Number near(Number usual) {
        const auto step = next();
        if (step >= 248) return std::numeric_limits<Number>::max() - step % 2U;
        if (step >= 240) return static_cast<Number>(Number{1} << next() % (8 * sizeof usual));
        return static_cast<Number>(usual + step % 8 - 1);
    }
    wire::StreamId any_stream() {
        const int host = any_host();
        return {any_member(), Epoch(near(wire_.at(host).node().bus().epoch().value())),
                next() % 4U};
    }

    /// Replaces names and numbers in a random value by ones that are meaningful here.
    template <typename Part>
    void ground(Part& part) {
        if constexpr (requires { part.member = MemberId(); }) part.member = any_member();
        if constexpr (requires { part.target = MemberId(); }) part.target = any_member();
        if constexpr (requires { part.starter = MemberId(); }) part.starter = any_member();
        if constexpr (requires { part.slowest = MemberId(); }) part.slowest = any_member();
        if constexpr (requires { part.stream = wire::StreamId(); }) part.stream = any_stream();
        if constexpr (requires { part.incarnation = Incarnation(); }) {
            part.incarnation = Incarnation(near(self(1)->incarnation.value()));
        }
        if constexpr (requires { part.sequence = EventSequence(); }) {
            part.sequence = EventSequence(near(std::uint64_t{2}));
        }
        if constexpr (requires { part.lowest = EventSequence(); }) {
            part.highest = EventSequence(near(std::uint64_t{2}));
            part.lowest = EventSequence(1 + next() % 3);
        }
        if constexpr (requires { part.items.begin(); }) {
            for (auto& item : part.items) ground(item);
        }
        if constexpr (requires { part.ranges.begin()->first; }) {
            for (auto& range : part.ranges) {
                range.first = EventSequence(1 + next() % 4);
                range.last = EventSequence(near(std::uint64_t{3}));
            }
        }
    }

    Bytes sample() {
        wire::Section section =
            wire::testing::sample_section(random_, next() % std::variant_size_v<wire::Section>);
        if (next() % 4 != 0) std::visit([this](auto& part) { ground(part); }, section);
        return encoded(std::move(section));
    }

    /// Nothing if it breaks a rule of the format or has no room.
    static Bytes encoded(wire::Section section) {
        if (!wire::check(section) ||
            wire::encoded_size(section) > kPacketBytesMax - kProofBytesMax) {
            return {};
        }
        return wire::native::encode({std::move(section)});
    }

    // -- What the insider does -------------------------------------------------------------------

    void say(Voice& voice, ByteView sections) {
        const int host = any_host();
        auto& proof = voice.proofs[static_cast<std::size_t>(host - 1)];
        if (!proof || next() % 16 == 15) {
            proof = voice.insider.shake_hands(host, ++voice.counter);
            say_record_of(voice, host, 1);
        }
        if (next() % 16 == 15) voice.counter = near(voice.counter);
        const auto answers = voice.insider.say(host, ++voice.counter, sections, proof);
        wire_.carried().insert(wire_.carried().end(), answers.begin(), answers.end());
    }

    /// Earlier messages of the members to each other or to us, with some bytes and names replaced.
    void say_again() {
        if (wire_.carried().empty()) return;
        const std::size_t back = next() % std::min<std::size_t>(wire_.carried().size(), 200);
        Voice& voice = any_voice();
        Bytes sections = voice.insider.read(*(wire_.carried().end() - 1 - static_cast<int>(back)));
        if (sections.empty()) return;
        for (int count = next() % 4; count > 0; --count) {
            sections[(next() * 256U + next()) % sections.size()] = next();
        }
        const MemberId old = any_member();
        const MemberId other = any_member();
        if (next() % 2 == 0) replace(sections, old, other);
        say(voice, sections);
    }

    static void replace(Bytes& bytes, MemberId old, MemberId other) {
        Bytes from;
        Bytes to;
        Writer(from).integer(old.value());
        Writer(to).integer(other.value());
        for (auto place = bytes.begin();;) {
            place = std::search(place, bytes.end(), from.begin(), from.end());
            if (place == bytes.end()) return;
            place = std::copy(to.begin(), to.end(), place);
        }
    }

    void say_bytes() {
        const std::size_t wanted = next();
        const std::size_t size = std::min(wanted, program_.size());
        const Bytes bytes(program_.begin(), program_.begin() + static_cast<int>(size));
        program_ = program_.subspan(size);
        say(any_voice(), bytes);
    }

    void accuse() {
        wire::Accusation accusation{any_member(),
                                    Incarnation(near(self(1)->incarnation.value())),
                                    next() % 2 == 0 ? wire::Status::suspect : wire::Status::dead,
                                    any_member(),
                                    {}};
        for (const Voice& voice : voices_) {
            wire::Vote vote{.voter = voice.identity.member(), .is_refused = next() % 4 == 0};
            if (vote.voter == accusation.member || next() % 4 == 0) continue;
            vote.signature = voice.identity.sign(wire::native::encode_vote_signed_part(
                accusation.member, accusation.incarnation, vote));
            accusation.votes.push_back(vote);
        }
        say(any_voice(), encoded(wire::RumorPush{next() % 3U, {std::move(accusation)}}));
    }

    void say_record() {
        Voice& voice = any_voice();
        say_record_of(voice, any_host(), near(std::uint32_t{1}));
    }

    void say_record_of(Voice& voice, int host, std::uint32_t incarnation) {
        wire::MemberRecord record;
        record.member = voice.identity.member();
        record.public_key = voice.identity.public_key();
        record.incarnation = Incarnation(incarnation);
        record.boot = kBoot;
        record.leaving = next() % 8 == 7;
        record.addresses = {next() % 8 == 7 ? address_of(host) : voice.insider.at()};
        record.name = "insider";
        record.signature = voice.identity.sign(wire::native::encode_record_signed_part(record));
        const auto shared = std::make_shared<const wire::MemberRecord>(std::move(record));
        voice.insider.say(host, ++voice.counter, encoded(wire::RumorPush{0, {shared}}),
                          voice.proofs[static_cast<std::size_t>(host - 1)]);
    }

    void say_notice() {
        Voice& voice = any_voice();
        wire::Notice notice;
        notice.kind = static_cast<std::uint8_t>(1 + next() % 4);
        notice.epoch = near(std::uint64_t{next() % 8U + 1});
        if (notice.kind == static_cast<std::uint8_t>(wire::NoticeKind::rotation)) {
            const auto fresh = static_cast<std::uint8_t>(2 + next() % 3);
            RingPlan plan = first_plan({key(1)}, key(fresh));
            for (int stages = next() % 3; stages > 0; --stages) plan = next_plan(plan);
            notice.body = encode_ring_plan(plan);
            if (next() % 2 == 0) voice.insider.seal_with(KeyId(fresh));
        } else if (notice.kind == static_cast<std::uint8_t>(wire::NoticeKind::wipe)) {
            constexpr std::array<const char*, 4> kParts{"records", "events", "state", "state:k"};
            notice.name = kParts[next() % kParts.size()];
            notice.body = protocol::encode_wipe(Stamp(near(std::uint64_t{next()} << 20U)));
        } else {
            notice.body.assign(next(), 1);
            for (int count = next() % 16; count > 0; --count) notice.body.push_back(next());
        }
        if (!notice.body.empty() && next() % 4 == 0) {
            notice.body[next() % notice.body.size()] = next();
        }
        notice.author = voice.identity.public_key();
        notice.signature =
            voice.identity.sign(wire::native::encode_notice_signed_part("web", notice));
        say(voice,
            encoded(wire::RumorPush{0, {std::make_shared<const wire::Notice>(std::move(notice))}}));
    }

    /// Pages of the shared map, as the driver would transfer them from a lying member.
    void copy() {
        const int host = any_host();
        const wire::StatePosition start{Stamp(near(std::uint64_t{0})), near(std::uint64_t{0})};
        Bytes page = wire_.at(host).node().state().copy_page(start, 2000).body;
        if (!page.empty() && next() % 2 == 0) page[next() % page.size()] = next();
        const Instant now = wire_.now();
        Overlay& other = wire_.at(3 - host);
        const protocol::Moment moment = other.node().moment(now);
        (void)other.node(now)->state(now)->take_copy(moment, page);
        if (next() % 2 == 0) other.node(now)->state(now)->copy_ended(moment, next() % 2 == 0);
    }

    // -- What the members do by themselves -------------------------------------------------------

    void live() {
        Overlay& overlay = wire_.at(any_host());
        const Instant now = wire_.now();
        const protocol::Moment moment = overlay.node().moment(now);
        const std::string name(1, static_cast<char>('a' + next() % 3));
        switch (next() % 9) {
            case 0:
                overlay.node(now)->clock().set(now,
                                               kWall + (std::int64_t{next()} - 100) * 10'000'000);
                return;
            case 1:
                return (void)overlay.node(now)->state(now)->put(moment, name,
                                                                std::string(next() * 8U, 'x'), {});
            case 2:
                return (void)overlay.node(now)->state(now)->change_set(moment, name, {"1", "2"},
                                                                       {"3"});
            case 3:
                return (void)overlay.node(now)->set_record(now, name, name);
            case 4:
                overlay.node(now)->bus(now)->channels().set_interest(now, {name, "private.a"});
                return;
            case 5:
                return (void)overlay.node(now)->aggregates(now)->begin(now, {}, {}, "");
            case 6:
                return (void)overlay.node(now)->ask(now, {any_member(), any_member()},
                                                    protocol::QuestionKind::query, Bytes{1, 1, 'a'},
                                                    std::chrono::seconds(1));
            case 7:
                return (void)overlay.node(now)->state(now)->erase(moment, name, std::nullopt);
            default: {
                protocol::PublishOptions options;
                options.is_traced = next() % 2 == 0;
                if (next() % 2 == 0) options.after = {{any_stream(), EventSequence(1)}};
                return (void)overlay.node(now)->publish(now, WallTime{1},
                                                        next() % 2 == 0 ? "a" : "private.a",
                                                        Bytes(next() * 32U, 1), std::move(options));
            }
        }
    }

    static constexpr Boot kBoot{0xb007};
    static constexpr std::int64_t kWall = 1'700'000'000'000'000;

    static Voice make_voice(Wire& wire, std::uint8_t number) {
        std::array<std::uint8_t, 32> seed{};
        seed.fill(static_cast<std::uint8_t>(200 + number));
        auto identity = crypto::Identity::from_seed(seed);
        const MemberId member = identity.member();
        return {std::move(identity),
                Insider(wire, member, kBoot, Endpoint::v4(192, 0, 2, number, 9471))};
    }

    ByteView program_;
    Random random_;
    Wire wire_;
    std::array<Voice, 3> voices_{make_voice(wire_, 1), make_voice(wire_, 2), make_voice(wire_, 3)};
};

}  // namespace grapevine::overlay::testing
