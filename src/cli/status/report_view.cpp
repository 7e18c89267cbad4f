#include "cli/status/report_view.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <vector>

#include "base/text/shell.hpp"
#include "cli/json.hpp"
#include "cli/limits.hpp"

namespace grapevine::cli {

namespace {

/// A problem or a drain, with what the reader needs to place it.
struct Placed {
    const json::value* item;
    std::string overlay;  ///< Empty if the report has only one, and for the daemon's own problems.
    std::int64_t now_ms;

    [[nodiscard]] std::string text(std::string_view key) const {
        return safe_lines(text_at(*item, key));
    }
    [[nodiscard]] std::string prefix() const { return overlay.empty() ? "" : "[" + overlay + "] "; }
};

std::vector<Placed> all_placed(const json::value& report, std::string_view key) {
    std::vector<Placed> all;
    for (const json::value& item : items_at(report, key)) {
        all.push_back({&item, "", number_at(report, "now_ms")});
    }
    const json::array& statuses = items_at(report, "overlays");
    for (const json::value& status : statuses) {
        const std::string name = statuses.size() > 1 ? safe_text(text_at(status, "overlay")) : "";
        for (const json::value& item : items_at(status, key)) {
            all.push_back({&item, name, number_at(status, "now_ms")});
        }
    }
    std::ranges::stable_partition(
        all, [](const Placed& placed) { return placed.text("severity") == "error"; });
    return all;
}

/// "8 members in 2 zones, 24 of 25 instances available"
std::string overlay_figures(const json::value& status) {
    std::string text = counted(number_at(status, "members"), "member");
    if (number_at(status, "zones") > 1)
        text += " in " + counted(number_at(status, "zones"), "zone");
    if (number_at(status, "instances") == 0) return text;
    return fmt::format("{}, {} of {} available", text, number_at(status, "available"),
                       counted(number_at(status, "instances"), "instance"));
}

/// Always one line, for scripts and status bars.
std::string verdict_line(const json::value& report, const Paint& paint) {
    const std::string verdict =
        truth_at(report, "is_ok")
            ? paint(Style::good, "All is well")
            : paint(Style::bad, counted(number_at(report, "problem_count"), "problem"));
    const json::array& statuses = items_at(report, "overlays");
    std::string names;
    for (const json::value& status : statuses) {
        names += names.empty() ? " in " : ", ";
        names += safe_text(text_at(status, "overlay"));
    }
    if (statuses.size() == 1) names += ": " + overlay_figures(statuses.front());
    return verdict + names + ".\n";
}

std::string since_text(const Placed& placed) {
    if (value_at(*placed.item, "since_ms").is_null()) return {};
    const std::int64_t since_ms = number_at(*placed.item, "since_ms");
    return fmt::format("{} ({} ago)", format_date(since_ms),
                       format_age(std::max<std::int64_t>(placed.now_ms - since_ms, 0)));
}

std::string headline(const Placed& problem, const Paint& paint, const std::string& more) {
    const std::string severity = safe_text(text_at(*problem.item, "severity"));
    return wrapped(paint(severity == "error" ? Style::bad : Style::warning, severity + ": "),
                   paint(Style::strong, problem.prefix() + problem.text("text")) + more);
}

/// Nothing for an empty text.
std::string labelled(std::string_view label, const std::string& text, const Paint& paint) {
    if (text.empty()) return {};
    return wrapped(paint(Style::dim, fmt::format("  {:<9}", fmt::format("{}:", label))), text);
}

/// Of a problem that several members, instances or hosts have. The headline names a single one.
std::string detail_lines(const Placed& problem) {
    const std::int64_t count = number_at(*problem.item, "count");
    const json::array& details = items_at(*problem.item, "details");
    if (count <= 1 || details.empty()) return {};
    const std::size_t shown = std::min(details.size(), kDetailsShownMax);
    std::string lines;
    for (std::size_t index = 0; index < shown; ++index) {
        const Placed detail{&details[index], "", 0};
        if (!detail.text("instance").empty()) lines += detail.text("instance") + " on ";
        lines += detail.text("host");
        const std::string reason = detail.text("reason");
        if (!reason.empty() && reason != problem.text("reason")) lines += ": " + reason;
        lines += '\n';
    }
    const std::int64_t more = count - static_cast<std::int64_t>(shown);
    return more > 0 ? lines + fmt::format("and {} more", more) : lines;
}

/// The reader pastes it into a shell, and another host has chosen the id.
std::string dismiss_command(const Placed& problem) {
    const std::string id = safe_text(text_at(*problem.item, "id"));
    return fmt::format("grapevine dismiss {}{}", shell_word(id),
                       problem.overlay.empty() ? "" : " -o " + problem.overlay);
}

/// Each command in a long cure gets a line of its own, so that it can be copied.
std::string cure_lines(std::string cure, const Paint& paint) {
    constexpr std::string_view kCommand = ": grapevine ";
    if (line_count(labelled("cure", cure, paint)) == 1) return labelled("cure", cure, paint);
    for (std::size_t at = cure.find(kCommand); at != std::string::npos;
         at = cure.find(kCommand, at)) {
        cure[++at] = '\n';
        // A quoted name can have a semicolon.
        for (bool is_quoted = false; at < cure.size(); ++at) {
            if (cure[at] == '\'' && (is_quoted || cure[at - 1] != '\\')) is_quoted = !is_quoted;
            if (is_quoted || cure.compare(at, 2, "; ") != 0) continue;
            cure.replace(at, 2, "\n");
            break;
        }
    }
    return labelled("cure", cure, paint);
}

std::string problem_block(const Placed& problem, const Paint& paint) {
    std::string effects;
    for (const json::value& consequence : items_at(*problem.item, "consequences")) {
        effects += safe_text(text_at(consequence, "text")) + '\n';
    }
    std::string text = headline(problem, paint, "");
    text += labelled("since", since_text(problem), paint);
    text += labelled("why", problem.text("reason"), paint);
    text += labelled("where", detail_lines(problem), paint);
    text += labelled("effect", effects, paint);
    text += cure_lines(problem.text("cure"), paint);
    const std::string dismissal = dismiss_command(problem);
    // That would retire hosts, which the cure does not offer while their instances are in use.
    const bool is_unwise =
        (problem.text("kind") == "isolated" || problem.text("kind") == "zone_unreachable") &&
        !problem.text("cure").contains("grapevine dismiss");
    if (truth_at(*problem.item, "is_dismissable") && !is_unwise &&
        !problem.text("cure").contains(dismissal) && problem.text("kind") != "member_dead") {
        text += labelled("dismiss", dismissal, paint);
    }
    return text;
}

std::string drain_lines(const Placed& drain, const Paint& paint) {
    std::string what =
        drain.text("instance").empty() ? drain.text("service") : drain.text("instance");
    what = what.empty() ? "all of " : what + " on ";
    const std::string reason = drain.text("reason");
    const std::int64_t until_ms = number_at(*drain.item, "until_ms");
    return wrapped(
        paint(Style::dim, "drained: "),
        fmt::format("{}{}{} since {}{}{}{}", drain.prefix(), what, drain.text("host"),
                    since_text(drain), until_ms == 0 ? "" : " until " + format_date(until_ms),
                    reason.empty() ? "" : ": ", reason));
}

}  // namespace

std::string status_report_page(const json::value& report, const Paint& paint) {
    std::string text = verdict_line(report, paint);
    const std::vector<Placed> problems = all_placed(report, "problems");
    for (const Placed& problem : problems) text += "\n" + problem_block(problem, paint);
    const std::int64_t more = number_at(report, "problem_count") - std::ssize(problems);
    if (more > 0) text += fmt::format("\nand {} more, which the daemon does not list\n", more);
    const std::vector<Placed> drains = all_placed(report, "drains");
    if (!drains.empty() && !problems.empty()) text += "\n";
    for (const Placed& drain : drains) text += drain_lines(drain, paint);
    for (const Placed& failover : all_placed(report, "failovers")) {
        text += wrapped(
            paint(Style::warning, "failover: "),
            fmt::format("{}{} on this host since {}: {}", failover.prefix(),
                        failover.text("service"), since_text(failover), failover.text("reason")));
    }
    // The first line has left the screen.
    if (problems.size() > kDetailsShownMax) text += "\n" + verdict_line(report, paint);
    return text;
}

std::string short_report(const json::value& report, const Paint& paint, std::size_t lines) {
    std::string text = status_report_page(report, paint);
    if (line_count(text) <= lines) return text;
    text = verdict_line(report, paint);
    std::int64_t more = number_at(report, "problem_count");
    for (const Placed& problem : all_placed(report, "problems")) {
        const std::string since = since_text(problem);
        const std::string line = headline(problem, paint, since.empty() ? "" : ", since " + since);
        if (line_count(text) + line_count(line) >= lines) break;
        text += line;
        --more;
    }
    const std::string rest = more > 0 ? fmt::format("and {} more; ", more) : "";
    return text + paint(Style::dim, rest + "'grapevine status' has causes, cures and drains") +
           "\n";
}

std::vector<std::string> report_headlines(const json::value& report, const Paint& paint) {
    std::vector<std::string> lines = {verdict_line(report, paint)};
    lines.front().pop_back();
    for (const Placed& problem : all_placed(report, "problems")) {
        lines.push_back(fmt::format("{}: {}{}", problem.text("severity"), problem.prefix(),
                                    problem.text("text")));
    }
    return lines;
}

}  // namespace grapevine::cli
