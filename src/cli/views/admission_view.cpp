#include "cli/views/admission_view.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <vector>

#include "admission/documents.hpp"
#include "cli/views/text.hpp"
#include "control/admission.hpp"

namespace grapevine::cli {
namespace {

/// More hosts that are gone are counted, and not listed.
constexpr std::ptrdiff_t kGoneHostsShown = 20;

std::string short_id(const std::string& id) {
    return safe_text(id.substr(0, admission::kShortInvitationIdBytes));
}

std::vector<std::string> names_at(const json::value& object, std::string_view key) {
    std::vector<std::string> names;
    for (const json::value& name : items_at(object, key)) names.push_back(safe_text(text_of(name)));
    return names;
}

std::string hosts_text(std::size_t count) {
    return fmt::format("{} host{}", count, count == 1 ? "" : "s");
}

bool is_gone(const json::value& host) {
    return value_at(host, "is_gone") == true && text_at(host, "status") != "evicted";
}

/// Those for several hosts first, because an evicted host most likely has one of these.
std::vector<json::value> open_invitations(const json::value& view) {
    std::vector<json::value> open;
    for (const json::value& each : items_at(view, "invitations")) {
        if (value_at(each, "is_open") == true) open.push_back(each);
    }
    std::ranges::stable_sort(open, std::greater(),
                             [](const json::value& each) { return number_at(each, "uses_left"); });
    return open;
}

std::string invitations_table(const json::value& view, const Paint& paint) {
    json::array rows;
    for (const json::value& each : items_at(view, "invitations")) {
        const bool is_open = value_at(each, "is_open") == true;
        const std::int64_t gone = number_at(each, "gone");
        if (!is_open && gone == 0 && number_at(each, "hosts") < 2) continue;
        const std::int64_t left_ms = number_at(each, "expires_ms") - number_at(view, "now_ms");
        std::vector<std::string> sponsors;
        for (const json::value& sponsor : items_at(each, "sponsors"))
            sponsors.push_back(name_of(sponsor) +
                               (value_at(sponsor, "is_alive") == true ? "" : " (not running)"));
        rows.push_back(json::object{
            {"id", short_id(text_at(each, "id"))},
            {"role", text_at(each, "role")},
            {"names", text_at(each, "names")},
            {"hosts", text_at(each, "hosts") + (gone > 0 ? fmt::format(" ({} gone)", gone) : "")},
            {"left", is_open ? text_at(each, "uses_left") : "0"},
            {"expires", left_ms > 0 ? "in " + format_age(left_ms) : "expired"},
            {"sponsors", fmt::format("{}", fmt::join(sponsors, ", "))}});
    }
    if (rows.empty())
        return items_at(view, "hosts").empty() || text_at(view, "mode") == "off"
                   ? ""
                   : "\nno invitation is open\n";
    return "\n" + table_of(rows,
                           {{"INVITATION", "/id"},
                            {"ROLE", "/role"},
                            {"NAMES", "/names"},
                            {"HOSTS", "/hosts"},
                            {"USES LEFT", "/left"},
                            {"EXPIRES", "/expires"},
                            {"SPONSORS", "/sponsors", {}, show_text, kFlowing}},
                           paint);
}

std::string hosts_table(const json::value& view, const Paint& paint, bool shows_all) {
    const json::array& hosts = items_at(view, "hosts");
    const std::ptrdiff_t gone = std::ranges::count_if(hosts, is_gone);
    const bool is_folded = !shows_all && gone > kGoneHostsShown;
    json::array rows;
    for (const json::value& host : hosts) {
        if (is_folded && is_gone(host)) continue;
        json::object& row = rows.emplace_back(host).as_object();
        if (is_gone(host)) row["status"] = "gone";
        if (const std::int64_t since_ms = number_at(host, "since_ms"); since_ms > 0)
            row["since"] =
                format_age(std::max<std::int64_t>(number_at(view, "now_ms") - since_ms, 0)) +
                " ago";
        row["invitation"] = short_id(text_at(host, "invitation"));
    }
    return "\n" +
           table_of(rows,
                    {{"HOST", "/name"},
                     {"ID", "/id"},
                     {"STATUS", "/status"},
                     {"ROLE", "/role"},
                     {"ADMITTED", "/since"},
                     {"INVITATION", "/invitation"},
                     {text_at(view, "mode") == "enforce" ? "REFUSED BECAUSE"
                                                         : "ENFORCE REFUSES IT BECAUSE",
                      "/problem",
                      {},
                      show_text,
                      kFlowing}},
                    paint) +
           (is_folded
                ? fmt::format("{} more are gone, and could still return; --all lists them\n", gone)
                : "");
}

}  // namespace

std::string admission_page(const json::value& view, const Paint& paint, bool shows_all) {
    std::string page = fmt::format("mode: {}\n", safe_text(text_at(view, "mode")));
    if (const std::string refusal = text_at(view, "refusal"); !refusal.empty()) {
        page += paint(Style::bad, "this host is not admitted: " + safe_text(refusal)) +
                fmt::format("\n{}\n", safe_text(text_at(view, "cure")));
    }
    if (const json::array& roles = items_at(view, "roles"); !roles.empty()) {
        page += "\n" + table_of(roles,
                                {{"ROLE", "/name"},
                                 {"SERVICES", "/services", {}, show_text, kFlowing},
                                 {"KEYS", "/keys", {}, show_text, kFlowing}},
                                paint);
    }
    return page + hosts_table(view, paint, shows_all) + invitations_table(view, paint);
}

std::string withdrawal_line(const json::value& withdrawal) {
    std::vector<std::string> ids = names_at(withdrawal, "invitations");
    for (std::string& id : ids) id = short_id(id);
    const std::vector<std::string> kept = names_at(withdrawal, "kept");
    std::vector<std::string> parts;
    if (!ids.empty()) {
        parts.push_back(fmt::format("the invitation{} {} {} withdrawn", ids.size() > 1 ? "s" : "",
                                    control::some_of(ids), ids.size() > 1 ? "are" : "is"));
    }
    if (const std::int64_t dropped = number_at(withdrawal, "dropped"); dropped > 0) {
        parts.push_back(fmt::format("gone, and no longer admitted: {}",
                                    hosts_text(static_cast<std::size_t>(dropped))));
    }
    if (!kept.empty()) {
        parts.push_back(
            fmt::format("still admitted: {} ({}), so evict those that you do not know "
                        "('grapevine admission' lists all)",
                        hosts_text(kept.size()), control::some_of(kept)));
    }
    return parts.empty() ? "" : fmt::format("{}\n", fmt::join(parts, "; "));
}

std::string holders_line(const json::value& holders) {
    const std::vector<std::string> pending = names_at(holders, "pending");
    std::vector<std::string> absent = names_at(holders, "unreached");
    std::ranges::move(names_at(holders, "stopped"), std::back_inserter(absent));
    const auto count = static_cast<std::size_t>(number_at(holders, "count"));
    std::string line = fmt::format("{} of {} members hold the ruling", count,
                                   count + pending.size() + absent.size());
    if (!pending.empty()) line += "; no confirmation from " + control::some_of(pending);
    if (!absent.empty()) {
        line +=
            "; these cannot be reached, and serve an evicted host until they meet a member that "
            "holds it: " +
            control::some_of(absent);
    }
    return line + "\n";
}

std::string open_invitations_lines(const json::value& view) {
    constexpr std::size_t kLines = 2;
    const std::vector<json::value> open = open_invitations(view);
    if (open.empty()) return "no invitation in the register is open\n";
    std::string lines;
    for (std::size_t at = 0; at < std::min(open.size(), kLines); ++at) {
        const bool has_more = at + 1 == kLines && open.size() > kLines;
        lines += fmt::format(
            "still open to it, if it has a copy: the invitation {} (role {}, uses left: {}){}\n",
            safe_text(text_at(open[at], "id")), safe_text(text_at(open[at], "role")),
            number_at(open[at], "uses_left"),
            has_more ? fmt::format(", and {} more in 'grapevine admission'", open.size() - kLines)
                     : "");
    }
    return lines;
}

std::string next_command_line(const json::value& view) {
    constexpr std::size_t kIdsMax = 6;
    std::vector<std::string> ids;
    for (const json::value& each : open_invitations(view))
        ids.push_back(short_id(text_at(each, "id")));
    if (ids.empty()) return "next: grapevine keys rotate\n";
    if (ids.size() > kIdsMax) ids = {"--all"};
    return fmt::format("next: grapevine admission withdraw {}, and then: grapevine keys rotate\n",
                       fmt::join(ids, " "));
}

}  // namespace grapevine::cli
