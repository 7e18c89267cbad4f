#include <algorithm>
#include <cmath>

#include "base/text.hpp"
#include "cli/daemon_command.hpp"
#include "cli/deciding.hpp"
#include "daemon/settings/common_settings.hpp"

// Settings for a whole overlay.
namespace grapevine::cli {

namespace {

/// "0.1" or "10%", in thousandths.
Attempt<std::uint64_t> permille_of(const std::string& text) {
    const bool is_percent = text.ends_with('%');
    const auto share = parse_number<double>(text.substr(0, text.size() - (is_percent ? 1 : 0)));
    const double permille = share.value_or(0) * (is_percent ? 10 : 1000);
    if (!(permille >= 1 && permille <= 1000)) {
        return fail(ExitCode::usage, "--canary is not a share", "write it like 0.1 or 10%");
    }
    return static_cast<std::uint64_t>(std::llround(permille));
}

std::string value_or_own(const json::value& setting, std::string_view key) {
    const std::string value = text_at(setting, key);
    return value.empty() ? "as configured" : safe_text(value);
}

std::string common_settings_text(const json::value& answer) {
    const json::object* const common = value_at(answer, "common").if_object();
    if (common == nullptr || common->empty()) return {};
    std::string text = "common settings; all members apply them within seconds:\n";
    for (const auto& [name, value] : *common) {
        const std::string shown = safe_text(text_of(value));
        text += fmt::format("  {} = {}\n", safe_text(std::string(name)),
                            shown.empty() ? "the default" : shown);
    }
    return text;
}

std::string config_page(const json::value& answer, const Paint& paint) {
    const auto epoch = number_at(answer, "epoch");
    const std::string common = common_settings_text(answer);
    if (epoch == 0) return common.empty() ? "nothing is set for the whole overlay\n" : common;
    const std::string stage = text_at(answer, "stage");
    std::string page = common + fmt::format("epoch {}: {}; this member runs epoch {}\n", epoch,
                                            safe_text(stage), number_at(answer, "running"));
    if (stage == "canary") {
        page += fmt::format(
            "{:.1f}% are canaries; all members follow when these were well for 3 x {} ms\n",
            real_at(answer, "canary_permille") / 10, number_at(answer, "health_interval_ms"));
    }
    if (truth_at(answer, "is_overruled")) {
        page += paint(Style::warning, "it has replaced one that was proposed at this daemon\n");
    }
    for (const json::value& setting : items_at(answer, "settings")) {
        page += fmt::format("  {} = {} (before: {})\n", safe_text(text_at(setting, "name")),
                            value_or_own(setting, "value"), value_or_own(setting, "before"));
    }
    const auto has_sent_more = [](const json::value& member) {
        return text_at(member, "reason") == "traffic";
    };
    if (std::ranges::any_of(items_at(answer, "members"), has_sent_more)) {
        page += paint(Style::warning,
                      "a canary sent over four times as much as before; if you want that, propose "
                      "the settings again with --allow-traffic\n");
    }
    const Show health = in_colours({{"well", Style::good},
                                    {"steady", Style::good},
                                    {"unwell", Style::bad},
                                    {"refused", Style::bad}},
                                   Style::dim);
    const Show reason = [](const json::value& cell, auto&) {
        const std::string text = safe_text(text_of(cell));
        return text == "none" ? std::string() : text;
    };
    return page + table_of(items_at(answer, "members"),
                           {{"NAME", "", {}, show_name},
                            {"STATUS", "/status"},
                            {"CANARY", "/is_canary", {}, marked("yes")},
                            {"RUNS", "/running", kRight},
                            {"HEALTH", "/health", {}, health},
                            {"REASON", "/reason", {}, reason, kFlowing},
                            {"WELL FOR", "/intervals", kRight}},
                           paint);
}

struct ConfigReturn : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    Attempt<void> run() override {
        return print(GV_TRY(remote.send_bytes("POST", "/config/return")), config_page);
    }
};

struct ConfigPropose : OverlayCommand {
    using OverlayCommand::OverlayCommand;

    ListOption settings{this, "settings SETTING=VALUE",
                        "What to set, as in the configuration file. Without a value, each "
                        "member uses its own configuration.",
                        kRequired};
    TextOption canary{this, "--canary SHARE",
                      "The share of members that try it first: 0.1 or 10%, which is the default."};
    DurationOption health_interval{this,
                                   "--health-interval",
                                   "The trial takes three of them.",
                                   {.preset = "10s", .min = "1s", .max = "1h"}};
    Flag is_traffic_allowed{this, "--allow-traffic",
                            "Go on although canaries send over four times as much as before."};
    OperatorFile operator_file{this};

    Attempt<void> run() override {
        json::object wanted;
        wanted["settings"] =
            GV_TRY(object_of(*settings, "write SETTING=VALUE, such as retention_age=10m"));
        if (!canary->empty()) wanted["canary_permille"] = GV_TRY(permille_of(*canary));
        if (health_interval.is_given()) wanted["health_interval_ms"] = health_interval.ms();
        if (*is_traffic_allowed) wanted["is_traffic_allowed"] = true;
        daemon::SettingPairs pairs;
        for (const auto& [name, value] : wanted["settings"].as_object())
            pairs.emplace_back(name, text_of(value));
        using Kind = daemon::Decision::Kind;
        std::string file = *operator_file;
        if (file.empty()) file = existing_operator_file(GV_TRY(remote.overlay()), console);
        const json::value answer =
            GV_TRY(decide(remote, "POST", "/config", wanted, file,
                          daemon::has_common_setting(pairs) ? Kind::common : Kind::settings));
        return print(answer, config_page);
    }
};

}  // namespace

void add_config(Commands& commands) {
    Commands family = commands.add_family("config", "Settings for a whole overlay.");
    family.add<ShowCommand>(
        "status", "Show the settings, which members use them, and the state of a roll-out.",
        R"(Examples:
  grapevine config status

HEALTH is the state of a member in the last roll-out: well or unwell (a canary), steady (there is
nothing to watch), refused (it does not know a setting) or silent. REASON is why the roll-out was
ended.)",
        "/config", config_page);
    family.add<ConfigPropose>("propose", "Change settings on all members.",
                              R"(Examples:
  grapevine config propose retention_age=10m --operator-key ops.key
  grapevine config propose profile=wan --canary 5% --health-interval 1m --operator-key ops.key
  grapevine config propose profile= --operator-key ops.key      as each member is configured
  grapevine config propose zone_label=dc ring_pause=5s --operator-key ops.key

Settings that must be equal, such as zone_label and ring_pause, change on all members within
seconds. Without a value, such a setting gets its default. Other settings have a trial.

A few members try the settings first. If all of them are well for three health intervals, all other
members follow. If one is unwell, sends much more than before, dies or restarts, all return to the
settings before.)");
    family.add<ConfigReturn>("return", "Return to the settings before the last roll-out.",
                             R"(Examples:
  grapevine config return                      also while the roll-out is not finished)");
}

}  // namespace grapevine::cli
