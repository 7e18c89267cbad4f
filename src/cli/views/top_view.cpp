#include "cli/views/top_view.hpp"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <fmt/core.h>
#include <tuple>
#include <utility>

#include "cli/json.hpp"
#include "cli/status/report_view.hpp"

namespace grapevine::cli {

namespace {

/// Lines of a picture without its members and changes: the head, blanks, titles.
constexpr std::size_t kFixedLines = 9;
constexpr std::size_t kMemberLinesMin = 3;

std::int64_t counter(const json::value& overlay, std::string_view name) {
    return number_at(value_at(overlay, "counters"), name);
}

/// Members with problems come first.
int concern_of(const json::value& member) {
    const std::string status = text_at(member, "status");
    return status == "suspect" ? 0 : status == "dead" ? 1 : status == "alive" ? 2 : 3;
}

std::string health_of(std::int64_t local_health, const Paint& paint) {
    if (local_health == 0) return paint(Style::good, "well");
    return paint(Style::warning, fmt::format("slow ({} of 8)", local_health));
}

std::string show_round_trip(const json::value& cell, const Paint& /*paint*/) {
    return cell.is_null() ? std::string() : format_round_trip(cell.to_number<std::int64_t>());
}

/// Empty for items that are not shown, such as changed records.
std::string news_line(const json::value& item) {
    const std::string type = text_at(item, "type");
    const std::string when = format_wall_time(number_at(item, "seen_at_ms"));
    if (type == "missed") return "some changes are missing here";
    if (type == "member") {
        return fmt::format("{}  {:<10} {}", when, safe_text(text_at(item, "kind")),
                           safe_text(text_at(value_at(item, "member"), "name")));
    }
    if (type == "members") {
        return fmt::format("{}  {:<10} {} members", when, safe_text(text_at(item, "kind")),
                           items_at(item, "members").size());
    }
    return {};
}

}  // namespace

void TopView::update(Instant now, const json::value& overlay, const json::value& members) {
    const double seconds = updated_at_ ? seconds_of(now - *updated_at_) : 0;
    for (const auto& [name, total] : {std::pair{"received_bytes", "received_bytes_total"},
                                      std::pair{"sent_bytes", "sent_bytes_total"},
                                      std::pair{"received_datagrams", "datagrams_received_total"},
                                      std::pair{"sent_datagrams", "datagrams_sent_total"},
                                      std::pair{"events_published", "events_published_total"},
                                      std::pair{"events_delivered", "events_delivered_total"}}) {
        const auto change = counter(overlay, total) - counter(overlay_, total);
        rates_[name] = seconds > 0 && change > 0 ? static_cast<double>(change) / seconds : 0.0;
    }
    overlay_ = overlay;
    updated_at_ = now;
    members_ = items_at(members, "members");
    std::ranges::sort(members_, {}, [](const json::value& member) {
        return std::tuple(concern_of(member), text_at(member, "name"), text_at(member, "id"));
    });
}

void TopView::add_news(const json::value& page) {
    for (const json::value& item : items_at(page, "items")) {
        const std::string line = news_line(item);
        if (line.empty()) continue;
        if (story_.size() == kTopStoryLines) story_.erase(story_.begin());
        story_.emplace_back(line);
    }
}

std::string TopView::head(const Paint& paint) const {
    const auto count = [&](std::string_view status, Style style) {
        const auto number = number_at(overlay_, fmt::format("members_{}", status));
        const std::string text = fmt::format("{} {}", number, status);
        return number > 0 ? paint(style, text) : paint(Style::dim, text);
    };
    std::string text = fmt::format("{}  {}  detector {}  view {}\n",
                                   paint(Style::strong, safe_text(text_at(overlay_, "name"))),
                                   safe_text(text_at(overlay_, "protocol")),
                                   safe_text(text_at(overlay_, "detector")),
                                   safe_text(text_at(overlay_, "view_fingerprint")));
    text += fmt::format("members   {}   {}   {}   {}   this one is {}\n",
                        count("alive", Style::good), count("suspect", Style::warning),
                        count("dead", Style::bad), count("left", Style::dim),
                        health_of(number_at(overlay_, "local_health"), paint));
    const auto rate = [this](std::string_view name) { return real_at(rates_, name); };
    const auto bytes = [&](std::string_view name) {
        return format_bytes(static_cast<std::uint64_t>(rate(name)));
    };
    text += fmt::format("traffic   in {}/s ({:.0f} datagrams)   out {}/s ({:.0f} datagrams)\n",
                        bytes("received_bytes"), rate("received_datagrams"), bytes("sent_bytes"),
                        rate("sent_datagrams"));
    text += fmt::format("events    {:.1f}/s published here   {:.1f}/s delivered\n",
                        rate("events_published"), rate("events_delivered"));
    const json::value& pressure = value_at(overlay_, "pressure");
    if (pressure.is_object()) {
        text += paint(Style::warning, fmt::format("slowed    {} is behind by {} events",
                                                  safe_text(text_at(pressure, "member_name")),
                                                  text_at(pressure, "backlog"))) +
                "\n";
    }
    return text;
}

std::string TopView::member_table(const Paint& paint, std::size_t rows) const {
    std::size_t shown = rows == 0 ? members_.size() : std::min(rows, members_.size());
    std::string text;
    // A member takes more than one line if its labels are long.
    for (;; --shown) {
        text = table_of(json::array(members_.begin(), members_.begin() + shown),
                        {{"MEMBER", "/name"},
                         {"STATUS", "/status", {}, show_status},
                         {"FOR", "/status_age_ms", kRight, show_age},
                         {"ROUND TRIP", "/rtt_us", kRight, show_round_trip},
                         {"PATH", "/path"},
                         {"LABELS", "/labels", {}, show_text, kFlowing}},
                        paint);
        if (rows == 0 || shown <= 1 || line_count(text) <= rows + 1) break;
    }
    if (shown < members_.size()) {
        text += paint(Style::dim, fmt::format("and {} more", members_.size() - shown)) + "\n";
    }
    return text;
}

std::string TopView::render(const Paint& paint, std::size_t rows) const {
    std::string text;
    if (!report_.is_null()) {
        text = (rows == 0 ? status_report_page(report_, paint)
                          : short_report(report_, paint, rows / 2));
        text += "\n";
    }
    // The story gives way first, because the report has what still matters of it.
    const std::size_t taken = kFixedLines + kMemberLinesMin + line_count(text);
    const std::size_t spare = rows > taken ? rows - taken : 0;
    const std::size_t told = rows == 0 ? story_.size() : std::min(story_.size(), spare);
    text += head(paint) + "\n";
    text += member_table(paint, rows == 0 ? 0 : kMemberLinesMin + spare - told);
    if (told > 0) text += "\n" + paint(Style::dim, "lately") + "\n";
    for (std::size_t index = story_.size() - told; index < story_.size(); ++index) {
        text += text_of(story_[index]) + "\n";
    }
    return text;
}

json::value TopView::to_json() const {
    return json::object{{"overlay", overlay_},
                        {"rates_per_second", rates_},
                        {"members", members_},
                        {"lately", story_},
                        {"status", report_}};
}

}  // namespace grapevine::cli
