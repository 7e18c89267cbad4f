#include "sim/testing/answer_chaos.hpp"

#include <algorithm>
#include <cmath>
#include <fmt/core.h>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/text.hpp"
#include "control/owners.hpp"
#include "sim/chaos.hpp"
#include "sim/dice.hpp"
#include "sim/testing.hpp"
#include "sim/world.hpp"

using namespace std::chrono_literals;

namespace grapevine::sim {
namespace answers {
namespace {

using Method = protocol::Aggregates::Method;
using Of = protocol::Aggregates::Of;
using Hosts = std::vector<HostIndex>;

constexpr HostIndex kHosts = 9;
constexpr Duration kTick = 100ms;
constexpr Duration kDeathMax = 5s;
constexpr Duration kChaos = 12s;
/// For what must become true in a quiet group.
constexpr Duration kPatience = 120s;

/// Datacenters have the same names in all regions, so a name does not show where a row belongs.
struct Place {
    std::uint64_t region = 0;
    std::uint64_t dc = 0;

    [[nodiscard]] std::string region_name() const { return fmt::format("r{}", region); }
    [[nodiscard]] std::string dc_name() const { return fmt::format("dc{}", dc); }
    friend bool operator==(const Place&, const Place&) = default;
};

/// What a row says.
struct Sums {
    std::uint64_t members = 0;
    std::uint64_t hosts = 0;  ///< One bit for each.
    std::uint64_t load = 0;

    void add(const Sums& other) {
        members += other.members;
        hosts |= other.hosts;
        load += other.load;
    }
    friend bool operator==(const Sums&, const Sums&) = default;
};

std::uint64_t bit_of(std::uint64_t host) {
    return std::uint64_t{1} << host;
}

Sums sums_of(const protocol::ZoneRow& row) {
    // A host has no attributes before its first round.
    auto attributes = row.attributes.empty() ? protocol::ZoneAttributes()
                                             : protocol::decode_attributes(row.attributes).value();
    const auto number = [](std::string_view text) {
        return parse_number<std::uint64_t>(text).value_or(0);
    };
    // Only hosts have a name: m0, m1, ...
    const std::string_view name = attributes["name"];
    return {row.members,
            name.empty() ? number(attributes["hosts"]) : bit_of(number(name.substr(1))),
            number(attributes["load"])};
}

std::optional<Bytes> summarise(std::size_t, const std::vector<protocol::SummaryStatement>&,
                               const std::vector<protocol::SharedRow>& rows) {
    Sums all;
    for (const protocol::SharedRow& row : rows) all.add(sums_of(*row));
    return protocol::encode_attributes(
        {{"hosts", std::to_string(all.hosts)}, {"load", std::to_string(all.load)}});
}

struct Question {
    Method method = Method::push_pull;
    Of of = Of::count;
};
/// Those of averaging first.
constexpr std::size_t kAveraged = 3;
constexpr std::array<Question, 7> kQuestions{{{Method::push_pull, Of::count},
                                              {Method::push_pull, Of::mean},
                                              {Method::push_pull, Of::sum},
                                              {Method::push_sum, Of::mean},
                                              {Method::extrema, Of::count},
                                              {Method::extrema, Of::sum},
                                              {Method::extrema, Of::max}}};

control::OwnersView owners_among(const std::vector<control::MemberView>& members) {
    return control::owners_of({.key = "some key", .count = kHosts, .spread_label = "region"},
                              members);
}

std::string text_of(const control::OwnersView& view) {
    std::string text;
    for (const auto& owner : view.owners) text += fmt::format("{} in {}, ", owner.id, owner.zone);
    return text;
}

class Trial {
public:
    Trial(std::uint64_t seed, AnswerTally& tally)
        : tally_(tally), world_(config_of(seed)), random_(world_.random().fork()) {
        for (HostIndex host = 0; host < kHosts; ++host) {
            put(host, {host % 3U, host / 3U % 2U});
            loads_[host] = 1 + random_.below(100);
        }
        // A restart of an outlier does the most harm to a mean.
        if (random_.chance(0.3)) loads_[any_below(kHosts)] = 10'000;
    }

    std::string run() {
        world_.start_all(500ms);
        run_for(500ms);
        for (const auto stage : {&Trial::calm, &Trial::one_move, &Trial::one_death,
                                 &Trial::one_disturbance, &Trial::chaos}) {
            if (finding_.empty()) settle();
            if (finding_.empty()) (this->*stage)();
        }
        if (finding_.empty()) settle();
        return finding_.empty() ? violations_of(world_) : finding_;
    }

private:
    enum class Weather : std::uint8_t { calm, one_fault, chaos };

    WorldConfig config_of(std::uint64_t seed) {
        WorldConfig config = world_config(
            kHosts, seed % 2 == 0 ? protocol::Profile::lan : protocol::Profile::fast, seed);
        config.protocol.summary_path = "region/dc";
        config.summarise = summarise;
        config.labels = [this](HostIndex host) { return labels_of(host); };
        return config;
    }

    [[nodiscard]] std::vector<wire::Label> labels_of(HostIndex host) const {
        return {{"dc", places_[host].dc_name()},
                {"region", places_[host].region_name()},
                {"weight", std::to_string(1 + host % 3)}};
    }

    void report(std::string_view property, const std::string& text) {
        if (!finding_.empty()) return;
        finding_ = fmt::format("{}: at {:.1f} s, {}", property,
                               seconds(world_.now().time_since_epoch()), text);
    }

    // -- Stages --

    void calm() { estimate(any_member(), Weather::calm); }

    void one_move() { move(any_member()); }

    void one_death() {
        const HostIndex first = any_member();
        const bool is_whole_dc = random_.chance(0.5);
        Hosts dead;
        for (HostIndex host = 0; host < kHosts; ++host) {
            if (host != first && !(is_whole_dc && places_[host] == places_[first])) continue;
            dead.push_back(host);
            world_.kill(host, Crash::power);
        }
        const auto is_declared = [&](HostIndex host) {
            return std::ranges::any_of(world_.members(), [&](HostIndex observer) {
                return std::ranges::count(view_of(observer), host) == 0;
            });
        };
        if (!run_until([&] { return std::ranges::all_of(dead, is_declared); }, kPatience)) {
            return report("owners_true", why_wrong_owners());
        }
        const Moment declared = world_.now();
        if (!run_until([&] { return !is_counted(dead); }, kDeathMax - kTick)) {
            return report("summary_death", why_wrong_summaries());
        }
        tally_.death_max = std::max(tally_.death_max, world_.now() - declared);
        settle();
        for (const HostIndex host : dead) world_.start(host);
    }

    void one_disturbance() {
        const HostIndex asker = any_member();
        const HostIndex other = (asker + 1 + any_below(kHosts - 1)) % kHosts;
        const Duration length = world_.config().protocol.rumor_interval *
                                protocol::Aggregates::rounds_for(Method::push_pull, kHosts);
        const Moment begin = world_.now() + between(random_, 0ms, length);
        Moment end = begin + 3s;
        if (random_.chance(0.5)) {
            end = begin + between(random_, 0ms, 1s);
            world_.at(begin, [this, other] { world_.kill(other, Crash::process); });
            world_.at(end, [this, other] { world_.start(other); });
        } else {
            Hosts island{other};
            for (HostIndex host = 0; host < kHosts; ++host) {
                if (host != other && random_.chance(0.3)) island.push_back(host);
            }
            world_.at(begin, [this, island] { world_.partition(island); });
            world_.at(end, [this] { world_.heal(); });
        }
        estimate(asker, Weather::one_fault);
        run_for(end + kTick - world_.now());
    }

    void chaos() {
        const Moment end = world_.now() + kChaos;
        chaos_.emplace(world_, world_.config().network);
        chaos_->run_for(kChaos);
        for (int count = 0; count < 3; ++count) {
            world_.at(world_.now() + between(random_, 0ms, kChaos), [this] {
                if (!world_.members().empty()) move(any_member());
            });
        }
        while (world_.now() < end && finding_.empty()) {
            if (!world_.members().empty()) estimate(any_member(), Weather::chaos);
            run_for(kTick);
        }
        // A host that was leaving at the end stops up to two seconds later.
        run_for(end + 2s + kTick - world_.now());
        world_.start_all(0s);
        run_for(kTick);
        loads_[any_member()] += 1;
    }

    /// Waits until all answers are true.
    void settle() {
        if (!run_until([&] { return why_wrong_owners().empty(); }, kPatience)) {
            return report("owners_true", why_wrong_owners());
        }
        if (!run_until([&] { return why_wrong_summaries().empty(); }, kPatience)) {
            return report("summary_true", why_wrong_summaries());
        }
    }

    // -- Acting --

    HostIndex any_below(std::size_t count) { return static_cast<HostIndex>(random_.below(count)); }
    HostIndex any_member() {
        const Hosts members = world_.members();
        return members[any_below(members.size())];
    }

    void put(HostIndex host, Place place) {
        places_[host] = place;
        ever_in_[place.region_name()] |= bit_of(host);
        ever_in_[place.region_name() + "/" + place.dc_name()] |= bit_of(host);
    }

    /// To another region, by a restart or by a reload.
    void move(HostIndex host) {
        const std::uint64_t region = (places_[host].region + 1 + random_.below(2)) % 3;
        put(host, {region, random_.below(2)});
        if (random_.chance(0.5)) {
            world_.kill(host, Crash::process);
            return world_.start(host);
        }
        world_.command(host, "move", [&](overlay::Overlay& overlay, Instant now) {
            overlay.change_self(now, fmt::format("m{}", host), labels_of(host),
                                {Network::endpoint_of(host)});
            return true;
        });
    }

    void tick() {
        for (const HostIndex host : world_.members()) {
            const std::string load = std::to_string(loads_[host]);
            const std::string* held =
                world_.overlay(host).node().records().value(world_.member_of(host), "load");
            if (held != nullptr && *held == load) continue;
            if (!world_.set_record(host, "load", load)) report("set_record", "is refused");
        }
        world_.run_for(kTick);
        if (++ticks_ % 5 != 0) return;
        check_places();
        check_owners_agree();
    }

    bool run_until(const std::function<bool()>& predicate, Duration limit) {
        const Moment end = world_.now() + limit;
        while (!predicate()) {
            if (world_.now() >= end || !finding_.empty()) return false;
            tick();
        }
        return true;
    }
    void run_for(Duration duration) {
        run_until([] { return false; }, duration);
    }

    // -- Summaries --

    [[nodiscard]] const protocol::Astrolabe* zones_of(HostIndex host) const {
        return world_.overlay(host).admin().summaries().zones();
    }

    /// `visit(host, zone, row)` for all rows of all members. The zone of a host is its datacenter.
    template <typename Visit>
    void for_each_row(Visit visit) const {
        for (const HostIndex host : world_.members()) {
            const protocol::Astrolabe* zones = zones_of(host);
            if (zones == nullptr) continue;
            const std::string region = zones->path()[0] + "/";
            for (const auto& row : zones->table(1)) visit(host, row->name, *row);
            for (const auto& row : zones->table(2)) visit(host, region + row->name, *row);
            for (const auto& row : zones->table(3)) visit(host, region + zones->path()[1], *row);
        }
    }

    void check_places() {
        for_each_row([&](HostIndex host, const std::string& zone, const protocol::ZoneRow& row) {
            const std::uint64_t strangers = sums_of(row).hosts & ~ever_in_[zone];
            if (strangers == 0) return;
            report("summary_place",
                   fmt::format("m{} counts the hosts {:09b} in {}", host, strangers, zone));
        });
    }

    [[nodiscard]] bool is_counted(const Hosts& hosts) const {
        std::uint64_t counted = 0;
        for_each_row([&](HostIndex, const std::string&, const protocol::ZoneRow& row) {
            counted |= sums_of(row).hosts;
        });
        return std::ranges::any_of(hosts,
                                   [&](HostIndex host) { return (counted & bit_of(host)) != 0; });
    }

    [[nodiscard]] std::map<std::string, Sums> true_table(HostIndex host, std::size_t level) const {
        std::map<std::string, Sums> table;
        for (const HostIndex other : world_.members()) {
            const Place& place = places_[other];
            const Sums sums{1, bit_of(other), loads_[other]};
            if (level == 1) table[place.region_name()].add(sums);
            if (level == 2 && place.region == places_[host].region)
                table[place.dc_name()].add(sums);
            if (level == 3 && place == places_[host]) {
                table[fmt::format("{:016x}", world_.member_of(other).value())] = sums;
            }
        }
        return table;
    }

    [[nodiscard]] std::string why_wrong_summaries() const {
        for (const HostIndex host : world_.members()) {
            if (zones_of(host) == nullptr) return fmt::format("m{} has no tables", host);
            for (std::size_t level = 1; level <= 3; ++level) {
                std::map<std::string, Sums> held;
                for (const auto& row : zones_of(host)->table(level))
                    held[row->name] = sums_of(*row);
                if (held == true_table(host, level)) continue;
                std::string text = fmt::format("m{} has at level {}:", host, level);
                for (const auto& [name, sums] : held) {
                    text += fmt::format(" {} with {} members {:09b} and load {};", name,
                                        sums.members, sums.hosts, sums.load);
                }
                return text;
            }
        }
        return {};
    }

    // -- Owners --

    static control::MemberView member_view(MemberId id, const std::vector<wire::Label>& labels) {
        control::MemberView view;
        view.id = id;
        for (const wire::Label& label : labels) view.labels.emplace_back(label.key, label.value);
        return view;
    }

    [[nodiscard]] control::OwnersView owners_at(HostIndex host) const {
        std::vector<control::MemberView> members;
        world_.membership(host).for_each([&](const protocol::Member& member) {
            members.push_back(member_view(member.record->member, member.record->labels));
            if (!member.is_present()) members.back().status = control::MemberStatus::dead;
        });
        return owners_among(members);
    }

    void check_owners_agree() {
        std::map<std::string, std::string> by_fingerprint;
        for (const HostIndex host : world_.members()) {
            const control::OwnersView view = owners_at(host);
            const std::string text = text_of(view);
            const std::string& first = by_fingerprint.emplace(view.fingerprint, text).first->second;
            if (first == text) continue;
            report("owners_agree", fmt::format("m{} names {}and another {}", host, text, first));
        }
    }

    [[nodiscard]] std::string why_wrong_owners() const {
        std::vector<control::MemberView> running;
        for (const HostIndex host : world_.members()) {
            running.push_back(member_view(world_.member_of(host), labels_of(host)));
        }
        const std::string truth = text_of(owners_among(running));
        for (const HostIndex host : world_.members()) {
            const std::string named = text_of(owners_at(host));
            if (named != truth) return fmt::format("m{} names {}and not {}", host, named, truth);
        }
        return {};
    }

    // -- Estimates --

    [[nodiscard]] Hosts view_of(HostIndex host) const {
        Hosts present;
        world_.membership(host).for_each([&](const protocol::Member& member) {
            if (member.is_present()) present.push_back(world_.host_of(member.record->member));
        });
        return present;
    }

    [[nodiscard]] double truth_of(Of of, const Hosts& hosts) const {
        double sum = 0;
        double most = 0;
        for (const HostIndex host : hosts) {
            sum += static_cast<double>(loads_[host]);
            most = std::max(most, static_cast<double>(loads_[host]));
        }
        const auto count = static_cast<double>(hosts.size());
        if (of == Of::count) return count;
        if (of == Of::mean) return sum / count;
        return of == Of::sum ? sum : most;
    }

    /// The truth is that of the running hosts at the beginning or at the end. If a partition is
    /// older than the run, it is that of the asker's side, as in its list of members.
    void estimate(HostIndex asker, Weather weather) {
        const Question question =
            kQuestions[random_.below(random_.chance(0.5) ? kAveraged : kQuestions.size())];
        const Hosts before = world_.members();
        const Hosts side = view_of(asker);
        const Moment life = world_.started_at(asker);
        const auto run = world_.estimate(asker, question.method, question.of,
                                         question.of == Of::count ? "" : "load");
        if (!run) return report("estimate_ends", describe(run.error()));
        const auto has_stopped = [&] {
            return !world_.is_up(asker) || world_.started_at(asker) != life;
        };
        const auto is_over = [&] { return world_.estimated(asker, *run) != nullptr; };
        if (!run_until([&] { return is_over() || has_stopped(); }, kPatience)) {
            return report("estimate_ends", fmt::format("m{} still waits", asker));
        }
        if (!is_over()) return;
        const protocol::Aggregates::Estimate& told = *world_.estimated(asker, *run);
        if (weather == Weather::calm) check_calm(question, told);
        auto& tally = tally_.methods[static_cast<std::size_t>(question.method) - 1];
        ++(told.refusal ? tally.refused : tally.values);
        const auto covers = [&](const Hosts& hosts) {
            return told.value && std::abs(*told.value - truth_of(question.of, hosts)) <=
                                     told.error * std::abs(*told.value);
        };
        if (covers(before) || covers(world_.members())) {
            ++tally.covered;
        } else if (weather == Weather::chaos && covers(side)) {
            ++tally.covered;
            ++tally.of_a_part;
        }
    }

    void check_calm(const Question& question, const protocol::Aggregates::Estimate& told) {
        if (!told.value) {
            return report("estimate_calm", told.refusal ? describe(*told.refusal) : "no value");
        }
        if (question.method != Method::push_pull) return;
        tally_.calm_error_max = std::max(tally_.calm_error_max, told.error);
        if (told.error >= 0.01) report("estimate_calm", fmt::format("an error of {}", told.error));
    }

    AnswerTally& tally_;
    std::array<Place, kHosts> places_{};
    std::array<std::uint64_t, kHosts> loads_{};
    std::map<std::string, std::uint64_t> ever_in_;  ///< By path: a bit for each host.
    World world_;
    Random random_;
    std::optional<Chaos> chaos_;
    std::uint64_t ticks_ = 0;
    std::string finding_;
};

constexpr std::array<std::string_view, 3> kMethodNames{"push-pull", "push-sum", "extrema"};

}  // namespace
}  // namespace answers

std::string AnswerTally::finding() const {
    for (std::size_t index = 0; index < methods.size(); ++index) {
        const Estimates& method = methods[index];
        // Among few values, one miss is more than 5% and shows nothing.
        const std::uint64_t missed = method.values - method.covered;
        if (missed <= 1 || 20 * missed <= method.values) continue;
        return fmt::format("estimate_covers: {} misses the truth in {} of {} values",
                           answers::kMethodNames[index], missed, method.values);
    }
    return {};
}

std::string AnswerTally::text() const {
    std::string text;
    for (std::size_t index = 0; index < methods.size(); ++index) {
        const Estimates& method = methods[index];
        text += fmt::format("{}: {} refusals, {} values, {} cover the truth ({} of one side)\n",
                            answers::kMethodNames[index], method.refused, method.values,
                            method.covered, method.of_a_part);
    }
    return text + fmt::format(
                      "calm averaging states at most {:.2g}%\n"
                      "the dead are counted for at most {:.1f} s\n",
                      100 * calm_error_max, seconds(death_max));
}

std::string answer_chaos(std::uint64_t seed, AnswerTally& tally) {
    return answers::Trial(seed, tally).run();
}

}  // namespace grapevine::sim
