#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <ranges>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/json/openapi.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"
#include "base/nearest.hpp"

// The records of members: small replicated values.
namespace grapevine::api {

void add_fields(BodyFields& from, RecordValue& body) {
    from.name("RecordValue");
    from.add("value", body.value, {.max = kRecordValueBytesMax, .example = R"("blue")"});
}

void add_fields(AnswerFields& to, const control::KeyValue& item) {
    to.name("KeyValue", "With value_base64 if another member stored a value that is not UTF-8.");
    to.add("key", item.key);
    to.add_bytes("value", item.value);
    to.add("version", item.version);
}

void add_fields(AnswerFields& to, const control::RecordView& record) {
    to.name("Record");
    to.add("member", record.member);
    to.add("version", record.version);
    to.add("items", record.items);
}

Outcome<std::string> decode_record_value(std::string_view media_type, std::string_view body) {
    if (media_type == "application/json") return GV_TRY(decode<RecordValue>(body)).value;
    if (is_utf8(body)) return std::string(body);
    return refuse(Refusal::Code::invalid, "the body is not valid UTF-8",
                  "records hold text: encode other bytes as base64", "value");
}

namespace {

void handle_member_record(Service& service, const CallPointer& call) {
    ask(service, call,
        [member = call->path_value("member")](const control::NativeOverlay& overlay) {
            return overlay.record(member);
        });
}

void handle_own_record(Service& service, const CallPointer& call) {
    ask(service, call, [](const control::NativeOverlay& overlay) { return overlay.record(""); });
}

void handle_get_record_key(Service& service, const CallPointer& call) {
    ask(
        service, call, [](const control::NativeOverlay& overlay) { return overlay.record(""); },
        [](const Call& asked, const control::RecordView& record) {
            const std::string& key = asked.path_value("key");
            const auto item = std::ranges::find(record.items, key, &control::KeyValue::key);
            if (item != record.items.end()) return asked.reply(encode(*item));
            std::vector<std::string_view> known;
            for (const control::KeyValue& other : record.items) known.push_back(other.key);
            asked.refuse(Refusal{Refusal::Code::not_found,
                                 fmt::format("this member's record has no key \"{}\"", key),
                                 nearest_cure(key, known), "key"});
        });
}

void handle_set_record_key(Service& service, const CallPointer& call) {
    if (const auto allowed = call->caller.limits().permit_record_key(call->path_value("key"));
        !allowed)
        return call->refuse(allowed.error());
    auto value = decode_record_value(call->body_type(), call->request.body);
    if (!value) return call->refuse(value.error());
    ask(service, call,
        [key = call->path_value("key"), value = *std::move(value)](
            control::NativeOverlay& overlay) { return overlay.set_record(key, value); });
}

void handle_erase_record_key(Service& service, const CallPointer& call) {
    if (const auto allowed = call->caller.limits().permit_record_key(call->path_value("key"));
        !allowed)
        return call->refuse(allowed.error());
    ask(service, call, [key = call->path_value("key")](control::NativeOverlay& overlay) {
        return overlay.erase_record(key);
    });
}

}  // namespace

Routes record_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/members/{member}/record", "getMemberRecord",
              handle_member_record)
            .about("Show the record of a member",
                   "The keys and values that the member has set, as far as this daemon knows them.")
            .answers<control::RecordView>(),
        Route("GET /v1/overlays/{overlay}/record", "getRecord", handle_own_record)
            .about("Show the record of this daemon", "The keys and values of its own member.")
            .answers<control::RecordView>(),
        Route("GET /v1/overlays/{overlay}/record/{key}", "getRecordKey", handle_get_record_key)
            .about("Show one key of this daemon's record", "The value and its version.")
            .answers<control::KeyValue>(),
        Route("PUT /v1/overlays/{overlay}/record/{key}", "setRecordKey", Access::publish,
              handle_set_record_key)
            .about("Set a key of this daemon's record",
                   "All members receive it. The body is {\"value\": ...}, or the value itself as "
                   "text/plain.")
            .takes<RecordValue>(Body::record)
            .answers<control::KeyValue>(),
        Route("DELETE /v1/overlays/{overlay}/record/{key}", "eraseRecordKey", Access::publish,
              handle_erase_record_key)
            .about("Erase a key of this daemon's record",
                   "Keeps a tombstone until all members know."),
    };
}

}  // namespace grapevine::api
