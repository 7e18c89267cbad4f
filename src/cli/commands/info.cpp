#include "cli/commands/pages.hpp"
#include "cli/daemon_command.hpp"
#include "cli/views/full_list.hpp"
#include "daemon/limits.hpp"

namespace grapevine::cli {

namespace {

/// Each with how to end it.
std::string conditions_text(const json::value& info, const Paint& paint) {
    std::string text;
    for (const json::value& condition : items_at(info, "conditions")) {
        const bool is_error = text_at(condition, "severity") == "error";
        const std::string subject = safe_text(text_at(condition, "subject"));
        text += fmt::format("{} {}{}: {}\n  since {}; cure: {}\n",
                            paint(is_error ? Style::bad : Style::warning,
                                  safe_text(text_at(condition, "severity"))),
                            safe_text(text_at(condition, "name")),
                            subject.empty() ? "" : fmt::format(" ({})", subject),
                            safe_text(text_at(condition, "text")),
                            format_wall_time(number_at(condition, "since_ms")),
                            safe_text(text_at(condition, "cure")));
    }
    return text;
}

std::string settings_table(const json::value& info, const Paint& paint) {
    Table table({{"OVERLAY"}, {"SETTING"}, {"FROM"}, {"VALUE", {}, kFlowing}});
    bool has_any = false;
    for (const json::value& overlay : items_at(info, "overlays")) {
        for (const json::value& setting : items_at(overlay, "settings")) {
            const std::string value = safe_text(text_at(setting, "value"));
            table.add({safe_text(text_at(overlay, "name")), safe_text(text_at(setting, "name")),
                       safe_text(text_at(setting, "source")), value.empty() ? "not shown" : value});
            has_any = true;
        }
    }
    return has_any ? "\n" + table.render(paint) : "";
}

std::string info_page(const json::value& info, const Paint& paint) {
    std::string page =
        fmt::format("{} runs grapevine {} for {}, with {} of memory, {}\n",
                    safe_text(text_at(info, "node_name")), safe_text(text_at(info, "version")),
                    format_age(number_at(info, "uptime_ms")),
                    format_bytes(static_cast<std::uint64_t>(number_at(info, "resident_bytes"))),
                    truth_at(info, "is_ready") ? "ready" : "not ready");
    for (const json::value& cause : items_at(info, "not_ready")) {
        page += wrapped("  because ", safe_text(text_of(cause)));
    }
    const std::string file = safe_text(text_at(info, "config_file"));
    page += fmt::format("state in {}, {}\n", safe_text(text_at(info, "state_folder")),
                        file.empty() ? "no configuration file" : "configured by " + file);
    if (const std::string dns = text_at(info, "dns_address"); !dns.empty())
        page += fmt::format("DNS on {}\n", safe_text(dns));
    page += conditions_text(info, paint);
    if (items_at(info, "overlays").empty()) {
        return page + "in no overlay; create one: grapevine init NAME\n";
    }
    page += "\n" + overlays_table(info, paint) + settings_table(info, paint);
    for (const json::value& overlay : items_at(info, "overlays")) {
        const std::string label = text_at(overlay, "zone_label");
        if (!label.empty() && text_at(overlay, "state") == "running" &&
            value_at(value_at(overlay, "labels"), label).is_null()) {
            page += wrapped(
                paint(Style::dim, "hint: "),
                fmt::format(
                    "this host has no label '{}', so it is in none of the named zones of '{}'",
                    safe_text(label), safe_text(text_at(overlay, "name"))));
        }
        if (label.empty() || !text_at(overlay, "service_policy").empty()) continue;
        page += wrapped(
            paint(Style::dim, "hint: "),
            fmt::format("'{}' has zones and no service_policy, so lookups mix all zones; set it "
                        "to \"near\", or to \"all\" to keep that",
                        safe_text(text_at(overlay, "name"))));
    }
    return page;
}

struct Info : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    Attempt<void> run() override {
        json::value info = GV_TRY(remote.get("/v1/info"));
        const json::value overlays = GV_TRY(remote.get("/v1/overlays"));
        if (!info.is_object()) info = json::object();
        info.get_object()["overlays"] = value_at(overlays, "overlays");
        GV_TRY_VOID(print(info, info_page));
        console.err << full_list_warning(items_at(info, "conditions").size(), kConditionsMax,
                                         "conditions");
        return {};
    }
};

}  // namespace

void add_info(Commands& commands) {
    commands.add<Info>("info", "Show the daemon, its overlays, and where their settings come from.",
                       R"(Examples:
  grapevine info
  grapevine info --json --url https://web-1:9470 --ca ca.pem
  grapevine info --retry 10s                       wait for a daemon that is starting

A setting is `stored` by init, join or `overlay change`, or it comes from the `configuration` of the
daemon, or an operator has set it for the whole `overlay`. The others have their defaults.)");
}

}  // namespace grapevine::cli
