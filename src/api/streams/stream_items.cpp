#include <boost/json/serialize.hpp>

#include "api/json/encode.hpp"
#include "api/routes.hpp"
#include "api/text.hpp"
#include "base/bytes.hpp"

// The items of streams: what happened in an overlay.
namespace grapevine::api {

namespace json = boost::json;
using control::LogItem;

namespace {

struct ItemHead {
    std::string_view cursor;
    std::optional<std::string_view> subscription;
    std::int64_t seen_at_ms = 0;
};

void add_head(AnswerFields& to, std::string_view type, const ItemHead& head) {
    to.add_constant("type", json::string(type));
    to.add("cursor", head.cursor);
    to.add_optional("subscription", head.subscription);
    to.add("seen_at_ms", head.seen_at_ms);
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::Event& event) {
    std::vector<std::string> after;
    for (const control::EventId& id : event.after) after.push_back(control::format_event_id(id));
    to.name("EventItem", "With payload if it is UTF-8, otherwise with payload_base64.");
    add_head(to, "event", head);
    to.add("id", control::EventIdText(event).view());
    to.add("publisher", event.publisher);
    to.add("epoch", event.epoch);
    to.add("sequence", event.sequence);
    to.add_optional("channel", event.channel);
    to.add_optional("trace", event.is_traced);
    to.add_optional("after", after, {"The events that it was published after."});
    to.add_if(!after.empty(), "causal_unknown", event.is_causal_unknown,
              {"This daemon did not receive all of `after` before it in time."});
    to.add("published_at_ms", event.published_at.unix_ms);
    to.add("topic", event.topic());
    to.add_bytes("payload", as_text(event.payload()));
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::Gap& gap) {
    to.name("GapItem", "These events of this publisher are lost.");
    add_head(to, "gap", head);
    to.add("publisher", gap.publisher);
    to.add("epoch", gap.epoch);
    to.add_optional("channel", gap.channel);
    to.add("first", gap.first);
    to.add("last", gap.last);
    to.add_optional("is_by_restart", gap.is_by_restart,
                    {"Their publisher has stopped after them."});
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::Member& change) {
    to.name("MemberItem");
    add_head(to, "member", head);
    to.add("kind", change.kind, {"joined, left, died, ..."});
    to.add("member", change.member);
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::Members& changes) {
    to.name("MembersItem", "Several members that died together, such as a rack.");
    add_head(to, "members", head);
    to.add("kind", changes.kind, {.one_of = {"died"}});
    to.add("members", changes.members);
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::View& view) {
    to.name("ViewItem", "The members have not changed for a second.");
    add_head(to, "view", head);
    to.add("size", view.size, {"Alive and suspect members, this one included."});
    to.add("fingerprint", view.fingerprint, {"Equal on two daemons that see the same members."});
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::Record& record) {
    to.name("RecordItem");
    add_head(to, "record", head);
    to.add("member", record.member);
    to.add("version", record.version);
    to.add("changes", record.changes);
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::State& state) {
    to.name("StateItem", "A key of the key-value store has changed.");
    add_head(to, "state", head);
    to.add("key", state.key);
    to.add("entry", state.entry, {"Null if the key was deleted."});
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::StateReload& reload) {
    to.name("StateReloadItem",
            "More keys of the key-value store have changed than items were sent: list them again.");
    add_head(to, "state_reload", head);
    to.add("reason", reload.reason, {.one_of = {"copied", "wiped", "reset"}});
    to.add("dropped", reload.dropped, {"The entries that a wipe dropped."});
}

void add_fields(AnswerFields& to, const ItemHead& head, const LogItem::Service& change) {
    to.name("ServiceItem", "An instance of a service has appeared, changed or gone.");
    add_head(to, "service", head);
    to.add("kind", change.kind, {.one_of = {"changed", "removed"}});
    to.add("instance", change.instance ? *change.instance : control::ServiceInstance());
}

struct MissedItem {
    std::string_view cursor;
    std::optional<std::string_view> subscription;
    client::Missed missed;
};

/// Empty for an overrun, whose reason says it all.
std::string_view name_of_cause(client::Missed::Cause cause) {
    switch (cause) {
        case client::Missed::Cause::daemon_restart:
            return "daemon_restart";
        case client::Missed::Cause::publisher_restart:
            return "publisher_restart";
        case client::Missed::Cause::late_contact:
            return "late_contact";
        case client::Missed::Cause::overrun:
            break;
    }
    return {};
}

void add_fields(AnswerFields& to, const MissedItem& item) {
    to.name("MissedItem", "Items may be lost. The stream continues with the oldest item left.");
    to.add_constant("type", "missed");
    to.add("cursor", item.cursor);
    to.add_optional("subscription", item.subscription);
    // Released libraries know these two reasons, so new causes use the first.
    const std::string_view cause = name_of_cause(item.missed.cause);
    to.add("reason", std::string_view(cause.empty() ? "overrun" : "unknown_position"),
           {.one_of = {"unknown_position", "overrun"}});
    to.add_optional("cause", cause,
                    {"Of unknown_position: daemon_restart, publisher_restart or late_contact."});
    to.add_optional("is_covered", item.missed.is_covered,
                    {"In sessions: no event is lost so far, and a loss will get a further item."});
    to.add("missed", item.missed.count,
           {"The number of items, without the filter. Null: unknown."});
}

struct EndedItem {
    std::string_view reason;
};
void add_fields(AnswerFields& to, const EndedItem& item) {
    to.name("EndedItem", "The last item of a stream that the daemon ends.");
    to.add_constant("type", "ended");
    to.add("reason", item.reason,
           {.one_of = {"overlay_removed", "overlay_left", "token_deleted", "shutting_down",
                       "not_reading", "aggregate_removed", "service_removed", "unavailable",
                       "refused"}});
}

/// For the schema. `encode_page` puts complete items together.
struct EventPage {
    std::vector<std::string> items;
    std::string next;
};
void add_fields(AnswerFields& to, const EventPage& page) {
    to.name("EventPage");
    to.add("items", page.items, {.schema = "StreamItem"});
    to.add("next", page.next, {"The cursor for the next request."});
}

}  // namespace

/// A change of one key of a record.
void add_fields(AnswerFields& to,
                const std::pair<std::string, std::optional<std::string>>& change) {
    to.name("RecordChange");
    to.add("key", change.first);
    to.add_bytes_or_null("value", change.second, {"Null if the key was erased."});
}

std::string_view append_item(std::string& text, const LogItem& item, std::string_view cursor,
                             std::optional<std::string_view> subscription) {
    const std::size_t kind_at = text.size() + std::string_view(R"({"type":")").size();
    const ItemHead head{cursor, subscription, item.seen_at.unix_ms};
    AnswerFields fields(text += '{');
    std::visit([&](const auto& what) { add_fields(fields, head, what); }, item.what);
    text += '}';
    return std::string_view(text).substr(kind_at, text.find('"', kind_at) - kind_at);
}

StreamItem encode_missed(const client::Missed& missed, std::string_view cursor,
                         std::optional<std::string_view> subscription) {
    return {"missed", std::string(cursor), encode(MissedItem{cursor, subscription, missed})};
}

std::string encode_ended(std::string_view reason) {
    return encode(EndedItem{reason});
}

std::string encode_page(const std::vector<StreamItem>& items, std::string_view next_cursor) {
    std::string page = R"({"items":[)";
    for (const StreamItem& item : items) {
        if (!page.ends_with('[')) page += ',';
        page += item.json;
    }
    return page + R"(],"next":)" + json::serialize(json::string(to_utf8(next_cursor))) + "}";
}

json::object stream_item_schema(Schemas& schemas) {
    json::array kinds;
    const auto add = [&]<typename... Whats>(std::variant<Whats...>*) {
        (kinds.push_back(schema_of_answer<ItemHead, Whats>(schemas)), ...);
    };
    add(static_cast<LogItem::What*>(nullptr));
    kinds.push_back(schema_of_answer<MissedItem>(schemas));
    kinds.push_back(schema_of_answer<EndedItem>(schemas));
    return schemas.add("StreamItem", {{"oneOf", std::move(kinds)}});
}

json::object ended_item_schema(Schemas& schemas) {
    return schema_of_answer<EndedItem>(schemas);
}

json::object event_page_schema(Schemas& schemas) {
    return schema_of_answer<EventPage>(schemas);
}

}  // namespace grapevine::api
