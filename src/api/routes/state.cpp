#include <boost/json/parse.hpp>
#include <cmath>
#include <fmt/core.h>
#include <span>
#include <utility>

#include "api/asking.hpp"
#include "api/headers.hpp"
#include "api/json/body_fields.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/limits.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/streams/list_read.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"
#include "base/size.hpp"
#include "base/text.hpp"
#include "base/text/encoding.hpp"

// The map that all members of an overlay share.
namespace grapevine::api {
namespace {

using control::StateType;

/// A year. A key that must live longer gets no lifetime and never expires.
constexpr std::uint64_t kStateLifetimeMaxMs = std::uint64_t{366} * 24 * 3600 * 1000;

/// The requested change of one key.
struct StateChange {
    struct Value {
        std::string bytes;
        std::optional<std::uint64_t> lifetime_ms;
    };
    struct Add {
        std::int64_t change = 0;
        std::string request_id;
    };
    struct Elements {
        std::vector<std::string> added;
        std::vector<std::string> removed;
    };
    std::variant<Value, Add, Elements> what;
};

constexpr std::uint64_t kStepMax = std::uint64_t{1} << 52U;

/// The body of a PUT. Only one of the changes is allowed; `has_` says which are there.
struct ChangeFields {
    Bytes value;
    bool has_value = false;
    std::optional<std::uint64_t> ttl_ms;
    std::optional<std::uint64_t> add;
    std::optional<std::uint64_t> subtract;
    std::optional<std::string> request_id;
    std::optional<std::vector<std::string>> added;
    std::optional<std::vector<std::string>> removed;
};
void add_fields(BodyFields& from, ChangeFields& body) {
    from.name("StateChange",
              "One of value, value_base64, add, subtract, and the two lists of elements.");
    body.has_value = from.add_optional_bytes(
        "value", body.value, {.about = "At most 64 KiB.", .max = kStateValueBytesMax});
    from.add_optional("ttl_ms", body.ttl_ms, {.min = 1, .max = kStateLifetimeMaxMs});
    from.add_optional("add", body.add, {.max = kStepMax});
    from.add_optional("subtract", body.subtract, {.max = kStepMax});
    from.add_optional("request_id", body.request_id,
                      {.about = "With add or subtract: the change counts once, however often it is "
                                "repeated with this id within an hour.",
                       .min = 1,
                       .max = kRequestIdBytesMax});
    from.add_optional("elements_add", body.added, {.max = kStateElementsMax});
    from.add_optional("elements_remove", body.removed, {.max = kStateElementsMax});
}

/// An entry of a dump.
struct LoadedEntry {
    std::string key;
    Bytes value;
    bool has_value = false;
    std::optional<std::uint64_t> expires_at_ms;
    std::optional<double> count;
    std::optional<std::vector<std::string>> elements;
};
void add_fields(BodyFields& from, LoadedEntry& entry) {
    constexpr double kTimeMaxMs = (std::uint64_t{1} << 48U) - 1;  // What a cell can hold.
    from.name("StateLoadEntry", "One of value, value_base64, count and elements.");
    from.add("key", entry.key, {.example = R"("color")"});
    entry.has_value = from.add_optional_bytes(
        "value", entry.value, {.about = "At most 64 KiB.", .max = kStateValueBytesMax});
    from.add_optional("expires_at_ms", entry.expires_at_ms,
                      {.about = "Since 1970. A value whose end has passed is left out.",
                       .min = 1,
                       .max = kTimeMaxMs});
    from.add_optional("count", entry.count,
                      {.about = "The counter is set to this whole number.",
                       .min = -double{kStepMax},
                       .max = kStepMax});
    from.add_optional("elements", entry.elements,
                      {.about = "They are added to the set.", .max = kStateElementsMax});
}

struct LoadBody {
    control::Labels values;
    std::vector<LoadedEntry> entries;
    bool is_dry_run = false;
    control::Labels consul_flags;
};
void add_fields(BodyFields& from, LoadBody& body) {
    from.name("StateLoad", "Either values or entries.");
    from.add_optional("values", body.values, {.min = 1, .max = kStateSpreadCellsMax});
    from.add_objects("entries", body.entries, {.min = 1, .max = kStateSpreadCellsMax});
    from.add_optional("dry_run", body.is_dry_run,
                      {.about = "Only check keys, types and elements."});
    from.add_optional("consul_flags", body.consul_flags,
                      {.about = "By key of this request: its flags in Consul's API, in decimal.",
                       .max = kStateSpreadCellsMax});
}

/// The version that a key must have; zero if it must not exist.
Outcome<std::optional<Stamp>> parse_version(const std::optional<std::string>& text) {
    if (!text) return std::nullopt;
    if (text->empty()) return Stamp{};
    const auto number = parse_number<std::uint64_t>(*text, 16);
    if (number && text->size() == 16) return Stamp(*number);
    return refuse(
        Refusal::Code::invalid, "that is not a valid version of a key",
        "give it as it was read: 16 hexadecimal digits; empty for a key that must not exist",
        "version");
}

Outcome<control::StateEntryView> view_of_loaded(LoadedEntry entry) {
    const std::string field = "entries." + entry.key;
    const int kinds =
        int{entry.has_value} + int{entry.count.has_value()} + int{entry.elements.has_value()};
    if (kinds != 1 || (entry.expires_at_ms && !entry.has_value)) {
        return refuse(
            Refusal::Code::invalid, kinds == 1 ? "only values have an end" : "is not of one type",
            "give one of value (with expires_at_ms if wanted), value_base64, count and elements",
            field);
    }
    if (entry.count && std::trunc(*entry.count) != *entry.count) {
        return refuse(Refusal::Code::invalid, "the count has a fraction", "give a whole number",
                      field);
    }
    control::StateEntryView view;
    view.key = std::move(entry.key);
    view.type = entry.has_value ? StateType::value
                : entry.count   ? StateType::counter
                                : StateType::set;
    view.value = as_text(entry.value);
    view.expires_at_ms = static_cast<std::int64_t>(entry.expires_at_ms.value_or(0));
    view.count = static_cast<std::int64_t>(entry.count.value_or(0));
    if (entry.elements) view.elements = *std::move(entry.elements);
    return view;
}

/// How an answer gives the bytes of values.
enum class ValueForm : std::uint8_t {
    json,  ///< As text or base64.
    raw,   ///< After the line of JSON, which has their lengths.
    none,
};

void add_entry(AnswerFields& to, const control::StateEntryView& entry, ValueForm form) {
    const bool is_value = entry.type == StateType::value;
    const bool is_set = entry.type == StateType::set;
    to.name("StateEntry", "One key of the key-value store, as this daemon has it.");
    to.add("key", entry.key);
    to.add("type", entry.type, {.one_of = {"value", "counter", "set"}});
    to.add("version", entry.version, {"Two versions are equal or not. They have no order."});
    to.add_bytes_if(is_value && form == ValueForm::json, "value", entry.value);
    to.add_if(is_value && form == ValueForm::raw, "value_bytes", entry.value.size(),
              {"With `raw`: the length of the value."});
    to.add_if(is_value, "writer", entry.writer, {"The id of the member that wrote the value."});
    to.add_if(is_value && entry.expires_at_ms != 0, "expires_at_ms", entry.expires_at_ms,
              {"Since 1970. Absent: the value does not expire."});
    to.add_if(entry.type == StateType::counter, "count", entry.count);
    to.add_if(is_set, "elements", entry.elements,
              {"Sorted; at most 1024 of them, except in followed keys."});
    to.add_if(is_set, "element_count", entry.element_count);
}

void append_entry(std::string& line, const control::StateEntryView& entry, ValueForm form) {
    AnswerFields fields(line += '{');
    add_entry(fields, entry, form);
    line += '}';
}

std::optional<std::string> next_of(const control::StatePage& page) {
    return page.next.empty() ? std::nullopt : std::optional(page.next);
}

}  // namespace

Outcome<StateChange> decode_state_change(std::string_view json) {
    ChangeFields body = GV_TRY(decode<ChangeFields>(json));
    const bool is_set = body.added || body.removed;
    const int kinds = int{body.has_value} + int{body.add.has_value()} +
                      int{body.subtract.has_value()} + int{is_set};
    if (kinds != 1 || (body.ttl_ms && !body.has_value)) {
        return refuse(Refusal::Code::invalid,
                      kinds == 1 ? "only values have a lifetime" : "is not one change",
                      "give one of value (with ttl_ms if wanted), value_base64, add, subtract, and "
                      "elements_add with elements_remove",
                      "value");
    }
    if (body.request_id && (is_set || body.has_value || body.request_id->empty())) {
        return refuse(Refusal::Code::invalid, "is empty, or is not for a counter",
                      "give one with add or subtract, or leave it out", "request_id");
    }
    GV_TRY_VOID(check_size("request_id", body.request_id.value_or("").size(), kRequestIdBytesMax));
    using Texts = std::vector<std::string>;
    if (is_set) {
        return StateChange{StateChange::Elements{std::move(body.added).value_or(Texts()),
                                                 std::move(body.removed).value_or(Texts())}};
    }
    if (body.has_value) {
        return StateChange{StateChange::Value{std::string(as_text(body.value)), body.ttl_ms}};
    }
    const auto step = static_cast<std::int64_t>(body.add ? *body.add : *body.subtract);
    return StateChange{StateChange::Add{body.add ? step : -step, body.request_id.value_or("")}};
}

Outcome<control::LoadState> decode_state_load(std::string_view json) {
    LoadBody body = GV_TRY(decode<LoadBody>(json));
    if (body.values.empty() == body.entries.empty()) {
        return refuse(
            Refusal::Code::invalid,
            body.values.empty() ? "is missing or empty" : "does not go together with entries",
            "give either {\"values\": {\"key\": \"value\"}} or entries", "values");
    }
    control::LoadState load{{}, body.is_dry_run};
    for (auto& [key, value] : body.values) {
        GV_TRY_VOID(check_size("values." + key, value.size(), kStateValueBytesMax));
        control::StateEntryView& entry = load.entries.emplace_back();
        entry.key = std::move(key);
        entry.type = StateType::value;
        entry.value = std::move(value);
    }
    for (LoadedEntry& entry : body.entries)
        load.entries.push_back(GV_TRY(view_of_loaded(std::move(entry))));
    for (const auto& [key, text] : body.consul_flags) {
        const auto flags = parse_number<std::uint64_t>(text);
        if (!flags || std::ranges::count(load.entries, key, &control::StateEntryView::key) == 0) {
            return refuse(Refusal::Code::invalid, "these are not the flags of a loaded value",
                          "give a key of this request, and a whole number as text", "consul_flags");
        }
        load.flags.emplace_back(key, *flags);
    }
    return load;
}

void add_fields(AnswerFields& to, const control::StateEntryView& entry) {
    add_entry(to, entry, ValueForm::json);
}

void add_fields(AnswerFields& to, const control::KeyVersion& version) {
    to.name("KeyVersion");
    to.add("at_ms", version.at_ms, {"When it was written, since 1970."});
    to.add("is_deleted", version.is_deleted, {"The key was deleted, or has expired."});
    to.add("type", version.type, {.one_of = {"value", "counter", "set"}});
    to.add_bytes("value", version.value,
                 {"Of a counter its digits, and of a set its elements with blanks between them."});
    to.add("is_cut", version.is_cut, {"This is only the beginning of the value."});
    to.add_optional("is_after_gap", version.is_after_gap,
                    {"Versions directly before it may be missing: they were dropped, or this "
                     "daemon was away."});
    to.add_if(version.writer != kNobody, "writer", version.writer, {"The id of a member."});
    to.add_optional("host", version.host, {"The name of that member, if it is known."});
}

void add_fields(AnswerFields& to, const control::KeyHistoryView& history) {
    to.name("KeyHistory");
    to.add("key", history.key);
    to.add("versions", history.versions, {"At most ten, the newest first."});
}

void add_fields(AnswerFields& to, const control::StatePage& page) {
    to.name("StatePage");
    to.add("entries", page.entries);
    to.add("next", next_of(page),
           {"The `after` of the next request. Null: this is the last page."});
}

namespace {

constexpr std::size_t kLimitDefault = 100;
constexpr std::string_view kReserved = ".grapevine/";

std::string tag_of(const control::StateEntryView& entry) {
    return fmt::format("\"{}\"", control::version_text(entry.version));
}

Outcome<ValueForm> form_of(const Call& call) {
    if (GV_TRY(call.query_truth("raw", false))) return ValueForm::raw;
    return GV_TRY(call.query_truth("with_value", true)) ? ValueForm::json : ValueForm::none;
}

/// `line` is the JSON of `entries` in this form.
void reply_entries(const Call& call, std::string line,
                   std::span<const control::StateEntryView> entries, ValueForm form,
                   Headers headers) {
    if (form != ValueForm::raw) return call.reply(std::move(line), std::move(headers));
    std::size_t size = line.size() + 1;
    for (const control::StateEntryView& entry : entries) size += entry.value.size();
    line.reserve(size);
    line += '\n';
    for (const control::StateEntryView& entry : entries) line += entry.value;
    headers.emplace_back("cache-control", "no-store");
    headers.emplace_back("content-type", "application/octet-stream");
    call.exchange->reply({200, std::move(headers), std::move(line)});
}

/// The handler has checked `form_of`.
void reply_entry(const Call& call, const control::StateEntryView& entry) {
    const ValueForm form = form_of(call).value();
    std::string line;
    append_entry(line, entry, form);
    reply_entries(call, std::move(line), {&entry, 1}, form, {{"etag", tag_of(entry)}});
}

void reply_state_page(const Call& call, const control::StatePage& page) {
    const ValueForm form = form_of(call).value();
    std::string line = R"({"entries":[)";
    for (const control::StateEntryView& entry : page.entries) {
        if (&entry != page.entries.data()) line += ',';
        append_entry(line, entry, form);
    }
    AnswerFields(line += ']').add("next", next_of(page));
    reply_entries(call, std::move(line += '}'), page.entries, form, {});
}

Refusal tag_differs() {
    return {Refusal::Code::conflict, "the key is missing here, or has another version",
            "read it again, and send its ETag with the quotes", "if-match"};
}

void reply_entry_if_wanted(const Call& call, const control::StateEntryView& entry) {
    const std::string tag = tag_of(entry);
    const auto result = Preconditions(call.request).evaluate(tag);
    if (result == Preconditions::Result::if_match_failed) return call.refuse(tag_differs());
    // An older change of a counter or set can arrive late, and need not change the version.
    if (result == Preconditions::Result::met || entry.type != StateType::value)
        return reply_entry(call, entry);
    call.exchange->reply({304, {{"etag", tag}, {"cache-control", "no-store"}}, ""});
}

/// In the same question as the write, so that no other write is between the two.
Outcome<void> check_preconditions(const Preconditions& wanted, control::OverlayMap& map,
                                  const std::string& key) {
    if (wanted.given().empty()) return {};
    const auto entry = map.state(key, {});
    if (!entry && entry.error().code != Refusal::Code::not_found)
        return std::unexpected(entry.error());
    const auto result = entry ? wanted.evaluate(tag_of(*entry)) : wanted.evaluate(std::nullopt);
    if (result == Preconditions::Result::met) return {};
    if (result == Preconditions::Result::if_match_failed) return std::unexpected(tag_differs());
    return refuse(Refusal::Code::conflict, "the key exists, and the header excludes its version",
                  "choose another key, or leave the header out", "if-none-match");
}

/// A JSON object with "value", or one that is a valid change.
bool looks_like_change(std::string_view body) {
    body = without_byte_order_mark(body);
    boost::system::error_code failure;
    const boost::json::value document = boost::json::parse(body, failure);
    if (failure || !document.is_object()) return false;
    return document.get_object().contains("value") || decode_state_change(body).has_value();
}

/// Refuses two mistakes that would overwrite the key. curl states the type of a form unless it is
/// given another one, so that type says as little as none.
Checked<void> check_intent(const Call& call) {
    const std::string type = call.body_type();
    if (type.empty() && call.request.body.empty()) {
        return std::unexpected(
            Problem{.detail = "the request has neither a body nor a content type",
                    .cure = "send the value as the body; for an empty value send \"Content-Type: "
                            "text/plain\"; to remove the key use DELETE",
                    .field = "body"});
    }
    const bool is_unstated = type.empty() || type == "application/x-www-form-urlencoded";
    if (!is_unstated || !looks_like_change(call.request.body)) return {};
    return std::unexpected(Problem{
        .kind = ProblemKind::unsupported_media_type,
        .detail = "the body looks like a change in JSON, but its content type is not JSON",
        .cure = "send \"Content-Type: application/json\" (curl: --json) to make the change, or "
                "\"Content-Type: text/plain\" to store this text itself",
        .field = "content-type"});
}

/// What the daemon itself keeps in the map has commands of its own.
Outcome<void> check_key(const Call& call, const std::string& key) {
    GV_TRY_VOID(call.caller.limits().permit_key(key));
    if (!call.caller.may(Scope::admin, call.path_value("overlay")))
        GV_TRY_VOID(control::check_open_to_applications(key));
    if (!key.starts_with(kReserved)) return {};
    return refuse(Refusal::Code::invalid,
                  fmt::format("keys that begin with \"{}\" are the daemon's own", kReserved),
                  "choose another key", "key");
}

/// What a PUT of `key` changes, from the body and the query.
Outcome<StateChange> read_change(const Call& call) {
    GV_TRY_VOID(check_key(call, call.path_value("key")));
    const bool is_json = call.body_type() == "application/json";
    if (is_json && call.query_value("ttl_ms")) {
        return refuse(Refusal::Code::invalid, "a JSON body cannot be combined with this parameter",
                      "put \"ttl_ms\" into the JSON", "ttl_ms");
    }
    if (!is_json) {
        return StateChange{
            StateChange::Value{call.request.body, GV_TRY(call.query_number("ttl_ms"))}};
    }
    StateChange change = GV_TRY(decode_state_change(call.request.body));
    if (call.query_value("version") && !std::holds_alternative<StateChange::Value>(change.what)) {
        return refuse(Refusal::Code::invalid, "only values are written against a version",
                      "counters and sets merge: leave \"version\" out", "version");
    }
    const std::string_view header = Preconditions(call.request).given();
    if (!header.empty() && !std::holds_alternative<StateChange::Value>(change.what)) {
        return refuse(Refusal::Code::conflict, "only values are written against a version",
                      "counters and sets merge: leave the header out", header);
    }
    return change;
}

bool has_partial_view(Service& service, const Call& call) {
    const auto services = service.control().services(call.path_value("overlay"));
    return services && (*services)->lookup().is_partial();
}

void get_state(Service& service, const CallPointer& call) {
    service.control().read_key(call->path_value("overlay"), call->path_value("key"),
                               call->query_value("elements_after").value_or(""),
                               answer(call, reply_entry_if_wanted));
}

void handle_get_state(Service& service, const CallPointer& call) {
    if (const auto form = form_of(*call); !form) return call->refuse(form.error());
    if (!has_partial_view(service, *call)) return get_state(service, call);
    // A key that is here can be read. That one is missing is only known with the whole map.
    service.control().on(
        call->path_value("overlay"),
        [key = call->path_value("key")](control::OverlayMap& map) { return map.state(key, ""); },
        [weak = service.weak_from_this(), call](const Outcome<control::StateEntryView>& entry) {
            const auto api = weak.lock();
            if (!api) return call->refuse(control::partial_view());
            if (entry || entry.error().code != Refusal::Code::not_found)
                return get_state(*api, call);
            read_lists(*api, call,
                       [&owner = *api, call](const control::Services&) { get_state(owner, call); });
        });
}

void handle_key_history(Service& service, const CallPointer& call) {
    ask(service, call,
        [key = call->path_value("key")](control::OverlayMap& map) { return map.key_history(key); });
}

void list_state(Service& service, const CallPointer& call) {
    const auto limit = call->query_number("limit");
    if (!limit) return call->refuse(limit.error());
    ask(
        service, call,
        [list = control::ListState{call->query_value("prefix").value_or(""),
                                   call->query_value("after").value_or(""),
                                   to_size(limit->value_or(kLimitDefault))}](
            control::OverlayMap& overlay, control::Reply<control::StatePage> reply) {
            overlay.list_state(list, std::move(reply));
        },
        reply_state_page);
}

void handle_list_state(Service& service, const CallPointer& call) {
    if (const auto form = form_of(*call); !form) return call->refuse(form.error());
    if (!has_partial_view(service, *call)) return list_state(service, call);
    read_lists(service, call,
               [&service, call](const control::Services&) { list_state(service, call); });
}

/// Such a change can have been made in part when the disk fails.
template <typename Question, typename Then>
void change_in_steps(Service& service, const CallPointer& call, Question question, Then then) {
    service.control().on(call->path_value("overlay"), std::move(question),
                         [reply = answer(call, then)]<typename T>(Outcome<T> outcome) {
                             if (!outcome && outcome.error().code == Refusal::Code::unavailable)
                                 return reply.doubt(outcome.error());
                             reply(std::move(outcome));
                         });
}

void handle_load_state(Service& service, const CallPointer& call) {
    auto load = decode_state_load(call->request.body);
    if (!load) return call->refuse(load.error());
    for (const control::StateEntryView& entry : load->entries) {
        if (const auto checked = check_key(*call, entry.key); !checked)
            return call->refuse(checked.error());
    }
    change_in_steps(
        service, call,
        [wanted = *std::move(load)](control::OverlayMap& overlay,
                                    control::Reply<void> reply) mutable {
            overlay.load_state(std::move(wanted), std::move(reply));
        },
        AsJson());
}

/// A repeated change with a condition would be refused because of its own first attempt.
Repetition repetition_of(const Call& call) {
    const bool has_condition =
        call.query_value("version") || !Preconditions(call.request).given().empty();
    return has_condition ? Repetition::harmful : Repetition::harmless;
}

void count_state(Service& service, const CallPointer& call, const control::CountState& wanted) {
    const auto count = [&control = service.control(), call, wanted](Repetition repetition) {
        control.on(
            call->path_value("overlay"),
            [wanted](control::OverlayMap& map) { return map.count_state(wanted); },
            Answering<decltype(&reply_entry)>{call, reply_entry, repetition});
    };
    if (!wanted.request_id.empty()) return count(Repetition::harmless);
    ask(
        service, call,
        [](control::OverlayMap& map, control::Reply<void> reply) {
            map.await_disk(std::move(reply));
        },
        [count](const Call& /*call*/) { count(Repetition::harmful); });
}

void handle_put_state(Service& service, const CallPointer& call) {
    if (const auto form = form_of(*call); !form) return call->refuse(form.error());
    if (const auto checked = check_intent(*call); !checked) return call->refuse(checked.error());
    auto change = read_change(*call);
    if (!change) return call->refuse(change.error());
    const std::string& key = call->path_value("key");
    if (auto* value = std::get_if<StateChange::Value>(&change->what)) {
        return service.control().on(
            call->path_value("overlay"),
            [wanted = control::PutState{key, std::move(value->bytes), value->lifetime_ms},
             version = call->query_value("version"), conditions = Preconditions(call->request)](
                control::OverlayMap& map) mutable -> Outcome<control::StateEntryView> {
                wanted.expected = GV_TRY(parse_version(version));
                GV_TRY_VOID(check_preconditions(conditions, map, wanted.key));
                return map.put_state(wanted);
            },
            Answering<decltype(&reply_entry)>{call, reply_entry, repetition_of(*call)});
    }
    if (const auto* add = std::get_if<StateChange::Add>(&change->what))
        return count_state(service, call, {key, add->change, add->request_id});
    auto& elements = std::get<StateChange::Elements>(change->what);
    change_in_steps(
        service, call,
        [wanted =
             control::ChangeStateSet{key, std::move(elements.added), std::move(elements.removed)}](
            control::OverlayMap& map, control::Reply<control::StateEntryView> reply) mutable {
            map.change_state_set(std::move(wanted), std::move(reply));
        },
        reply_entry);
}

void handle_erase_state(Service& service, const CallPointer& call) {
    const std::string& key = call->path_value("key");
    if (const auto checked = check_key(*call, key); !checked) return call->refuse(checked.error());
    service.control().on(
        call->path_value("overlay"),
        [key, version = call->query_value("version"),
         conditions = Preconditions(call->request)](control::OverlayMap& map) -> Outcome<void> {
            GV_TRY_VOID(check_preconditions(conditions, map, key));
            return map.erase_state(key, GV_TRY(parse_version(version)));
        },
        Answering<AsJson>{call, {}, repetition_of(*call)});
}

}  // namespace

Routes state_routes() {
    constexpr std::string_view kVersion =
        "The version that the key must have, or nothing (`?version=`) if it must not exist. This "
        "daemon compares it with what it has. It does not see a write on another member that has "
        "not arrived yet; of the two the later one wins.";
    constexpr std::string_view kRaw =
        "1: the JSON is one line with `value_bytes` for each value, and the values follow that "
        "line as they are.";
    const SchemaSource raw_schema = [](Schemas&) { return boost::json::object(); };
    return {
        Route("GET /v1/overlays/{overlay}/state", "listState", handle_list_state)
            .about("List the key-value store",
                   "By key. This daemon lists what it has; changes reach all members within "
                   "moments.")
            .key("prefix", "Only keys that begin with this.")
            .key("after", "Only keys after this one: `next` of the previous page.")
            .number("limit", 1, kPageItemsMax, "Maximum length of the page; 100 when not given.")
            .flag("raw", kRaw)
            .answers<control::StatePage>()
            .answers_as("application/octet-stream", raw_schema),
        Route("POST /v1/overlays/{overlay}/state", "loadState", Access::publish, handle_load_state)
            .about("Write many values of the key-value store",
                   "At most 1024 texts, or entries of any type. All are checked before the first "
                   "is written. Readers can see some before the others.")
            .takes<LoadBody>(),
        Route("GET /v1/overlays/{overlay}/state/{key}", "getState", handle_get_state)
            .about("Show one key of the key-value store",
                   "A value, a counter or a set. Write a slash in the key as %2F.")
            .key("elements_after", "Of a set, list the elements after this one.")
            .flag("raw", kRaw)
            .compares_tags()
            .answers<control::StateEntryView>()
            .answers_as("application/octet-stream", raw_schema),
        Route("GET /v1/overlays/{overlay}/state/{key}/history", "getStateHistory",
              handle_key_history)
            .about("Show the last values of a key",
                   "Those that this daemon has seen, if the key is below its history_prefixes.")
            .answers<control::KeyHistoryView>(),
        Route("PUT /v1/overlays/{overlay}/state/{key}", "putState", Access::publish,
              handle_put_state)
            .about("Write one key of the key-value store",
                   "JSON sets a value, adds to a counter, or adds and removes elements of a set. "
                   "A body of another type is the value itself, at most 64 KiB. A value is only "
                   "written if the key meets If-Match and If-None-Match.")
            .number("ttl_ms", 1, kStateLifetimeMaxMs,
                    "All members delete the key after this time. For a body that is the value.")
            .key("version", kVersion)
            .flag("with_value", "0: the answer does not repeat the value.")
            .compares_tags()
            .takes<ChangeFields>(Body::value)
            .answers<control::StateEntryView>(),
        Route("DELETE /v1/overlays/{overlay}/state/{key}", "eraseState", Access::publish,
              handle_erase_state)
            .about("Delete one key of the key-value store",
                   "On all members, also on those that are away now.")
            .key("version", kVersion)
            .compares_tags(),
    };
}

}  // namespace grapevine::api
