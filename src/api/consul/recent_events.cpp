// /v1/event, and the events that it lists.

#include "api/consul/recent_events.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <ranges>
#include <utility>

#include "api/consul/call.hpp"
#include "api/consul/limits.hpp"
#include "api/consul/pattern.hpp"
#include "api/limits.hpp"
#include "base/json.hpp"
#include "base/text.hpp"

namespace grapevine::api::consul {
namespace {

/// The key of the query, and the field of the event.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kEventFilters = {
    {{"node", "NodeFilter"}, {"service", "ServiceFilter"}, {"tag", "TagFilter"}}};

/// The two halves of the UUID of an event.
struct EventUuid {
    EventUuid(const std::string& publisher, std::uint32_t epoch, std::uint64_t sequence)
        : high(parse_number<std::uint64_t>(publisher, 16).value_or(0)),
          low((std::uint64_t{epoch} << 32U) ^ sequence) {}

    [[nodiscard]] std::string text() const {
        std::string digits = fmt::format("{:016x}{:016x}", high, low);
        for (const std::size_t place : {20U, 16U, 12U, 8U}) digits.insert(place, 1, '-');
        return digits;
    }

    std::uint64_t high;
    std::uint64_t low;
};

/// All fields but the id, with their right types whatever `fields` has.
json::object event_document(const json::value& fields) {
    json::object event;
    event["Name"] = string_at(fields, "Name");
    const std::string payload = string_at(fields, "Payload");
    event["Payload"] =
        payload.empty() || !from_base64(payload) ? json::value() : json::value(payload);
    for (const auto& [key, field] : kEventFilters) event[field] = string_at(fields, field);
    event["Version"] = 1;
    event["LTime"] = 0;
    return event;
}

bool is_meant_for_us(const json::value& event, const control::Services& services) {
    const auto node = Pattern::parse(string_at(event, "NodeFilter"));
    const auto service = Pattern::parse(string_at(event, "ServiceFilter"));
    const auto tag = Pattern::parse(string_at(event, "TagFilter"));
    const auto host = services.lookup().own_host();
    if (!node || !service || !tag || !host || !node->matches(host->name)) return false;
    if (string_at(event, "ServiceFilter").empty()) return true;
    const bool needs_tag = !string_at(event, "TagFilter").empty();
    return std::ranges::any_of(services.list_own(), [&](const control::OwnService& own) {
        const auto is_wanted_tag = [&](const std::string& each) { return tag->matches(each); };
        return !own.spec.is_host_check && service->matches(own.spec.name) &&
               (!needs_tag || std::ranges::any_of(own.spec.tags, is_wanted_tag));
    });
}

Attempt<void> fire_event(const Call& call) {
    GV_TRY_VOID(call.limits.permit_topic(kEventTopic));
    json::object fields;
    fields["Name"] = call.query.argument;
    fields["Payload"] = to_base64(as_bytes(call.body));
    for (const auto& [key, field] : kEventFilters) {
        if (auto pattern = Pattern::parse(call.query.value(key)); !pattern) {
            pattern.error().field = key;
            return std::unexpected(pattern.error());
        }
        fields[field] = call.query.value(key);
    }
    if (!call.query.value("tag").empty() && call.query.value("service").empty())
        return refuse(Refusal::Code::invalid, "needs a service", "add service=NAME", "tag");
    const json::object event = event_document(fields);
    const std::string text = text_of(event);
    if (text.size() > kConsulEventBytesMax) {
        return fail(
            413,
            fmt::format(
                "the event has more than {} bytes as JSON; use 'grapevine publish' for larger ones",
                kConsulEventBytesMax));
    }
    call.control.publish(
        call.overlay, control::Publish{std::string(kEventTopic), Bytes(text.begin(), text.end())},
        [reply = call.reply, event](const Outcome<control::PublishReceipt>& receipt) {
            if (!receipt) return reply.refuse(receipt.error());
            json::object fired = event;
            fired["ID"] = EventUuid(receipt->publisher, receipt->epoch, receipt->sequence).text();
            reply.document(fired);
        });
    return {};
}

Attempt<void> list_events(const Call& call) {
    call.reply.document(call.events.list(call.query.value("name")));
    return {};
}

constexpr std::array kEventRoutes = {Route{"PUT", "event/fire/", fire_event},
                                     Route{"GET", "event/list", list_events, Follows::events}};

}  // namespace

std::span<const Route> event_routes() {
    return kEventRoutes;
}

void RecentEvents::catch_up(const std::shared_ptr<control::Log>& log,
                            const control::Services& services) {
    if (log_.lock() != log) {
        log_ = log;
        offset_ = log->oldest();
        events_.clear();
    }
    while (offset_ < log->next()) {
        const auto page = log->read(offset_, {.topics = {std::string(kEventTopic)}}, kPageItemsMax,
                                    kPageBytesMax);
        offset_ = page.next;
        for (const auto& item : page.items) take(*item, services);
    }
}

void RecentEvents::take(const control::LogItem& item, const control::Services& services) {
    const auto* const event = std::get_if<control::LogItem::Event>(&item.what);
    if (event == nullptr || event->payload().size() > kConsulEventBytesMax) return;
    if (event->published_at < started_ && item.seen_at.unix_ms < started_.unix_ms + kReplayMs)
        return;
    const json::value fields = json_or_null(as_text(event->payload()));
    std::string name = string_at(fields, "Name");
    if (name.empty() || !is_meant_for_us(fields, services)) return;
    const EventUuid uuid(event->publisher, event->epoch, event->sequence);
    json::object document = event_document(fields);
    document["ID"] = uuid.text();
    document["LTime"] = item.offset;
    if (events_.size() == kConsulEventsMax) events_.pop_front();
    events_.push_back({std::move(name), uuid.high ^ uuid.low, std::move(document)});
}

json::array RecentEvents::list(const std::string& name) const {
    json::array documents;
    for (const Event& event : events_) {
        if (name.empty() || event.name == name) documents.push_back(event.document);
    }
    return documents;
}

std::uint64_t RecentEvents::index_of(const std::string& name) const {
    for (const Event& event : std::views::reverse(events_)) {
        if (name.empty() || event.name == name) return event.index;
    }
    return 1;
}

}  // namespace grapevine::api::consul
