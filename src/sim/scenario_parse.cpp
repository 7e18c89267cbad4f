#include <algorithm>
#include <array>
#include <cmath>
#include <fmt/core.h>
#include <span>
#include <toml++/toml.h>
#include <type_traits>
#include <utility>

#include "base/limits.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "base/text/duration.hpp"
#include "sim/scenario.hpp"
#include "toml/parse.hpp"

namespace grapevine::sim {

namespace {

constexpr std::size_t kHostsMax = 20'000;
/// Per second. The pauses of much smaller rates do not fit into a `Duration`.
constexpr double kRateMin = 1e-6;

// In the order of the enumerators.
constexpr std::array<std::string_view, 17> kStepNames = {
    "kill",  "restart",  "partition",     "isolate", "heal",    "stall",
    "clog",  "loss",     "outbound_loss", "leave",   "publish", "record",
    "erase", "snapshot", "restore",       "replay",  "chaos"};
constexpr std::array<std::string_view, 4> kCrashNames = {"process", "power", "torn", "disk_lost"};
constexpr std::array<std::string_view, 3> kReplayNames = {"as_sent", "other_address",
                                                          "other_member"};
constexpr std::array<std::string_view, 3> kProfileNames = {"fast", "lan", "wan"};

/// At most three years, so that sums of the times of a scenario cannot overflow.
std::optional<Duration> parse_scenario_time(std::string_view text) {
    const auto duration = parse_duration(text);
    return duration && duration->count() < 100'000'000'000'000'000 ? duration : std::nullopt;
}

std::optional<HostIndex> parse_host(const toml::node& node) {
    const auto index = node.value_exact<std::int64_t>();
    const bool is_host = index && *index >= 0 && std::cmp_less(*index, kHostsMax);
    return is_host ? std::optional(static_cast<HostIndex>(*index)) : std::nullopt;
}

/// Nothing if it names no members.
std::optional<Target> parse_target(const toml::node& node) {
    Target target;
    if (const auto host = parse_host(node)) return Target{Target::Kind::listed, {*host}, 1, 0};
    if (const toml::array* list = node.as_array()) {
        target.kind = Target::Kind::listed;
        for (const toml::node& each : *list) {
            const auto host = parse_host(each);
            if (!host) return std::nullopt;
            target.hosts.push_back(*host);
        }
        return target;
    }
    const std::string text = node.value_or<std::string>("");
    if (text == "all") return target;
    if (text == "random" || text.starts_with("random ")) {
        target.kind = Target::Kind::random;
        if (text == "random") return target;
        const auto count = parse_number<decltype(target.count)>(text.substr(text.find(' ') + 1));
        if (!count) return std::nullopt;
        target.count = *count;
        return target;
    }
    if (text.ends_with('%')) {
        target.kind = Target::Kind::fraction;
        const auto percent = parse_number<double>(text.substr(0, text.size() - 1));
        if (!percent || std::isnan(*percent) || *percent < 0 || *percent > 100) return std::nullopt;
        target.fraction = *percent / 100;
        return target;
    }
    return std::nullopt;
}

/// Reads the keys of one table. After all of them, `check` refuses the first key that does not
/// exist or, if all do, the first wrong value. A key that is absent leaves its variable as it is.
class Fields {
public:
    /// `origin` names the file in messages.
    Fields(std::string_view origin, const toml::table& table) : origin_(origin), table_(table) {}

    void read(std::string_view key, std::string& into) {
        const auto parse = [](const toml::node& node) { return node.value_exact<std::string>(); };
        take(key, into, parse, "a text in quotes");
    }
    void read(std::string_view key, Duration& into) {
        const auto parse = [](const toml::node& node) {
            return parse_scenario_time(node.value_exact<std::string>().value_or(""));
        };
        take(key, into, parse, "a number and a unit, such as \"1.5s\"");
    }
    void read(std::string_view key, double& into, double max) {
        const auto parse = [max](const toml::node& node) {
            const auto number = node.value<double>();
            return number && *number >= 0 && *number <= max ? number : std::nullopt;
        };
        take(key, into, parse,
             max == 1 ? "a probability from 0 to 1, such as 0.1 for 10 %"
                      : fmt::format("a number from 0 to {}", max));
    }
    template <std::integral T>
    void read(std::string_view key, T& into, std::uint64_t max) {
        const auto parse = [max](const toml::node& node) {
            const auto number = node.value_exact<std::int64_t>();
            const bool is_legal = number && *number >= 0 && std::cmp_less_equal(*number, max);
            return is_legal ? std::optional(static_cast<T>(*number)) : std::nullopt;
        };
        take(key, into, parse, fmt::format("a whole number from 0 to {}", max));
    }
    void read(std::string_view key, Target& into) {
        take(key, into, parse_target,
             "an index such as 3, a list such as [1, 2], \"all\", \"random\", \"random 3\" or a "
             "share such as \"10%\"");
    }
    /// `names` are those of the enumeration `T`, in its order.
    template <typename T>
        requires std::is_enum_v<T>
    void read(std::string_view key, T& into, std::span<const std::string_view> names) {
        const toml::node* node = find(key);
        if (node == nullptr) return;
        const std::string text = node->value_or<std::string>("");
        const auto found = std::ranges::find(names, text);
        if (found == names.end()) {
            return refuse(*node, key, fmt::format("{} cannot be \"{}\"", key, text),
                          nearest_cure(text, names));
        }
        into = static_cast<T>(found - names.begin());
    }
    template <typename T, typename... Limits>
    void read(std::string_view key, std::optional<T>& into, Limits... limits) {
        const bool is_given = table_.contains(key);
        T value{};
        read(key, value, limits...);
        if (is_given) into = value;
    }
    /// A table in this table, read by `read_fields`.
    template <typename Into>
    void read_table(std::string_view key, Into& into, void (*read_fields)(Fields&, Into&)) {
        const toml::node* node = find(key);
        if (node != nullptr) read_each(key, *node, into, read_fields);
    }
    /// A list of tables.
    template <typename Item, typename Read>
    void read_list(std::string_view key, std::vector<Item>& into, Read read_fields) {
        const toml::node* node = find(key);
        if (node == nullptr) return;
        if (!node->is_array()) return refuse_value(*node, key, fmt::format("[[{}]]", key));
        for (const toml::node& each : *node->as_array()) {
            read_each(key, each, into.emplace_back(), read_fields);
        }
    }
    void require(std::string_view key) {
        if (table_.contains(key)) return;
        refuse(table_, key, fmt::format("\"{}\" is missing", key), "add it");
    }
    /// Refuses the value of a key, if the table has it.
    void reject(std::string_view key, std::string_view message, std::string cure) {
        if (const toml::node* node = table_.get(key)) refuse(*node, key, message, std::move(cure));
    }

    [[nodiscard]] Outcome<void> check() {
        for (const auto& [key, node] : table_) {
            if (std::ranges::find(known_, key.str()) != known_.end()) continue;
            refusal_.reset();
            refuse(node, key.str(),
                   fmt::format("there is no key \"{}\"", std::string_view(key.str())),
                   nearest_cure(key.str(), known_));
            break;
        }
        if (refusal_) return std::unexpected(*refusal_);
        return {};
    }

private:
    const toml::node* find(std::string_view key) {
        known_.push_back(key);
        return table_.get(key);
    }
    template <typename T, typename Parse>
    void take(std::string_view key, T& into, Parse parse, std::string_view legal) {
        const toml::node* node = find(key);
        if (node == nullptr) return;
        const std::optional<T> value = parse(*node);
        if (!value) return refuse_value(*node, key, legal);
        into = *value;
    }
    template <typename Into, typename Read>
    void read_each(std::string_view key, const toml::node& node, Into& into, Read read_fields) {
        if (!node.is_table()) return refuse_value(node, key, fmt::format("a table, [{}]", key));
        Fields fields(origin_, *node.as_table());
        read_fields(fields, into);
        const auto checked = fields.check();
        if (!checked && !refusal_) refusal_ = checked.error();
    }
    void refuse_value(const toml::node& node, std::string_view key, std::string_view legal) {
        refuse(node, key, fmt::format("{} has an invalid value", key),
               fmt::format("write {}", legal));
    }
    void refuse(const toml::node& node, std::string_view key, std::string_view message,
                std::string cure) {
        if (refusal_) return;
        refusal_ = Refusal{Refusal::Code::invalid,
                           fmt::format("{}:{}: {}", origin_, node.source().begin.line, message),
                           std::move(cure), std::string(key)};
    }

    std::string_view origin_;
    const toml::table& table_;
    std::vector<std::string_view> known_;
    std::optional<Refusal> refusal_;
};

bool is_one_of(const Step& step, std::initializer_list<Step::Do> actions) {
    return std::ranges::count(actions, step.what) > 0;
}

/// Refuses keys that the action would ignore, and an action that would not last.
void check_keys_of_step(Fields& fields, const Step& step) {
    using enum Step::Do;
    const std::string_view name = kStepNames.at(static_cast<std::size_t>(step.what));
    const auto allow = [&](std::string_view key, bool is_used, const char* cure = "remove it") {
        if (!is_used)
            fields.reject(key, fmt::format("{} has no effect on \"{}\"", key, name), cure);
    };
    const bool has_rate = is_one_of(step, {publish, record});
    const bool lasts = is_one_of(step, {stall, clog, chaos}) || (has_rate && step.value > 0);
    allow("target", !is_one_of(step, {heal, replay, chaos}));
    allow("value", has_rate || is_one_of(step, {loss, outbound_loss}));
    allow("for", lasts || has_rate,
          "remove it, and end the fault with a later step \"heal\" or \"restart\"");
    allow("crash", step.what == kill);
    allow("from", step.what == replay);
    allow("payload_bytes", step.what == publish);
    if (lasts && step.lasting == Duration::zero()) {
        fields.reject("do", fmt::format("\"{}\" lasts no time", name), "add a time: for = \"5s\"");
    }
    if (has_rate && step.value > 0 && step.value < kRateMin) {
        fields.reject("value", "value is too small", fmt::format("write at least {}", kRateMin));
    }
}

void check_target(Fields& fields, const Target& target, std::size_t members) {
    std::size_t count = target.kind == Target::Kind::random ? target.count : members;
    if (target.kind == Target::Kind::listed) count = target.hosts.size();
    if (target.kind == Target::Kind::fraction)
        count = static_cast<std::size_t>(target.fraction * static_cast<double>(members));
    if (count == 0 || (count > members && target.kind == Target::Kind::random)) {
        fields.reject("target", fmt::format("target is {} of {} members", count, members),
                      fmt::format("choose 1 to {} members", members));
    }
    for (const HostIndex host : target.hosts) {
        if (host < members) continue;
        fields.reject(
            "target", fmt::format("there is no member {} among {}", host, members),
            fmt::format("members count from 0: write 0 to {}, or add members", members - 1));
    }
}

void read_step(Fields& fields, Step& step, std::size_t members) {
    fields.require("at");
    fields.require("do");
    fields.read("at", step.at);
    fields.read("do", step.what, kStepNames);
    fields.read("target", step.target);
    fields.read("for", step.lasting);
    const bool is_probability = is_one_of(step, {Step::Do::loss, Step::Do::outbound_loss});
    fields.read("value", step.value, is_probability ? 1.0 : 1e6);
    fields.read("crash", step.crash, kCrashNames);
    fields.read("from", step.replay, kReplayNames);
    fields.read("payload_bytes", step.payload_bytes, kEventPayloadBytesMax);
    check_keys_of_step(fields, step);
    check_target(fields, step.target, members);
}

void read_network(Fields& fields, NetworkConfig& network) {
    fields.read("delay_min", network.delay_min);
    fields.read("delay_mean", network.delay_mean);
    fields.read("loss", network.loss, 1.0);
    fields.read("duplicate", network.duplicate, 1.0);
    fields.read("corrupt", network.corrupt, 1.0);
    fields.read("link_capacity", network.link_capacity, 1'000'000);
}

void read_expectations(Fields& fields, Expectations& expect) {
    fields.read("converged_within", expect.converged_within);
    fields.read("healed_within", expect.healed_within);
    fields.read("detected_within", expect.detected_within);
    fields.read("detected_not_before", expect.detected_not_before);
    fields.read("false_deaths_max", expect.false_deaths_max, 1'000'000);
    fields.read("gaps", expect.gaps, 1'000'000);
    fields.read("undelivered_max", expect.undelivered_max, 1'000'000'000);
    fields.read("bytes_per_second_max", expect.bytes_per_second_max, 1e9);
}

Outcome<Scenario> parse_table(std::string_view origin, const toml::table& table,
                              std::optional<std::size_t> members) {
    Scenario scenario;
    Fields fields(origin, table);
    fields.read("name", scenario.name);
    fields.read("description", scenario.description);
    fields.read("members", scenario.members, kHostsMax);
    fields.read("profile", scenario.profile, kProfileNames);
    fields.read("detector", scenario.detector, std::span(protocol::kDetectorNames));
    fields.read("dissemination", scenario.dissemination, protocol::kDisseminationNames);
    fields.read("duration", scenario.duration);
    fields.read("start_within", scenario.start_within);
    fields.read("seeds", scenario.seeds, kSeedsMax);
    fields.read("drift_ppm_max", scenario.drift_ppm_max, 10'000);
    fields.read_table("network", scenario.network, read_network);
    fields.read_table("expect", scenario.expect, read_expectations);
    if (scenario.members == 0) fields.reject("members", "members is 0", "write at least 1");
    if (scenario.duration == Duration::zero())
        fields.reject("duration", "duration is zero", "write a time such as \"60s\"");
    fields.read_list("step", scenario.steps, [&](Fields& of_step, Step& step) {
        read_step(of_step, step, members.value_or(scenario.members));
    });
    GV_TRY_VOID(fields.check());
    std::ranges::stable_sort(scenario.steps, {}, &Step::at);
    for (const Step& step : scenario.steps) {
        if (step.at + step.lasting <= scenario.duration) continue;
        return refuse(Refusal::Code::invalid,
                      fmt::format("{}: a step ends after the duration", origin),
                      "make the duration longer", "duration");
    }
    return scenario;
}

}  // namespace

Outcome<Scenario> parse_scenario(std::string_view toml, std::string_view origin,
                                 std::optional<std::size_t> members) {
    const auto root = parse_toml(toml);
    if (root) return parse_table(origin, *root, members);
    const TomlFault& fault = root.error();
    return refuse(Refusal::Code::invalid,
                  fmt::format("{}:{}: {}", origin, fault.line, fault.message), fault.cure);
}

}  // namespace grapevine::sim
