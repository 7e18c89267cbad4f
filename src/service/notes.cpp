#include "service/notes.hpp"

#include <algorithm>

#include "base/fields.hpp"
#include "base/text/shorten.hpp"
#include "control/reported_conditions.hpp"
#include "service/consul_fields.hpp"

namespace grapevine::service {
namespace {

constexpr std::uint8_t kNotesFormat = 1;

}  // namespace

void fields(auto& coder, Of<InstanceNote> auto& note) {
    coder.constant("note.format", kNotesFormat);
    coder.varint("note.number", note.number);
    coder.fixed("note.status", note.status);
    coder.fixed("note.kind", note.kind);
    coder.require("note.kind",
                  note.status <= Status::maintenance && note.kind <= NoteKind::standby);
    time_field(coder, note.since_ms);
    coder.sized("note.text", note.text, kDrainReasonBytesMax);
    if (!coder.has_rest(note.check.has_value())) return;
    control::ListedCheck check = note.check.value_or(control::ListedCheck());
    listed_fields(coder, check);
    coder.store(note.check, std::move(check));
}

void fields(auto& coder, Of<MaintenanceWindow> auto& window) {
    coder.varint("window.number", window.number);
    time_field(coder, window.until_ms);
    coder.sized("window.service", window.service, kServiceNameBytesMax);
    coder.sized("window.reason", window.reason, kNoteTextBytesMax);
}

void fields(auto& coder, Of<Testimony> auto& testimony) {
    coder.sized("testimony.service", testimony.service, kServiceNameBytesMax);
    coder.fixed("testimony.cause", testimony.cause);
    // A later release may know more causes.
    if (testimony.cause > Testimony::Cause::outdated_file)
        coder.store(testimony.cause, Testimony::Cause::no_instance);
    coder.list("testimony.tags", testimony.wish.tags, kWatchedTagsMax,
               [&](auto& tag) { coder.sized("testimony.tag", tag, kWatchedTagBytesMax); });
    coder.flag("testimony.ignores_policy", testimony.wish.ignores_policy);
    coder.sized("testimony.renderer", testimony.renderer, kServiceTextBytesMax);
    time_field(coder, testimony.since_ms);
    coder.flag("testimony.is_insistent", testimony.is_insistent);
}

void fields(auto& coder, Of<Bulletin> auto& bulletin) {
    coder.constant("bulletin.format", kNotesFormat);
    coder.long_list(
        "bulletin.conditions", bulletin.conditions, kBulletinConditionsMax, [&](auto& condition) {
            coder.sized("condition.name", condition.name, kServiceTextBytesMax);
            coder.store(condition.kind, control::condition_kind_of(condition.name));
            coder.sized("condition.subject", condition.subject, kServiceTextBytesMax);
            bool is_error = condition.severity == control::Severity::error;
            coder.flag("condition.is_error", is_error);
            coder.store(condition.severity,
                        is_error ? control::Severity::error : control::Severity::warning);
            for (auto* text : {&condition.text, &condition.cure})
                coder.sized("condition.text", *text, control::kConditionTextBytesMax);
            time_field(coder, condition.since_ms);
        });
    bool is_drained = bulletin.drain.has_value();
    coder.flag("bulletin.is_drained", is_drained);
    if (is_drained) {
        Bulletin::HostDrain drain = bulletin.drain.value_or(Bulletin::HostDrain());
        coder.sized("bulletin.reason", drain.reason, kDrainReasonBytesMax);
        time_field(coder, drain.since_ms);
        coder.store(bulletin.drain, std::move(drain));
    }
    coder.long_list("bulletin.dismissals", bulletin.dismissals, kDismissalsMax, [&](auto& each) {
        coder.fixed("dismissal.host", each.host);
        coder.sized("dismissal.instance", each.instance, kServiceTextBytesMax);
        time_field(coder, each.at_ms);
    });
    if (!coder.has_rest(!bulletin.windows.empty() || !bulletin.testimonies.empty())) return;
    coder.long_list("bulletin.windows", bulletin.windows, kServicesMax + kEndedInMaintenanceMax,
                    [&](auto& window) { fields(coder, window); });
    coder.long_list("bulletin.testimonies", bulletin.testimonies, kTestimoniesMax,
                    [&](auto& testimony) { fields(coder, testimony); });
}

std::string one_line(std::string_view text, std::size_t bytes_max) {
    std::string line;
    for (const char letter : text) {
        const bool is_blank = static_cast<unsigned char>(letter) <= ' ';
        if (!is_blank || (!line.empty() && line.back() != ' ')) line += is_blank ? ' ' : letter;
    }
    if (line.ends_with(' ')) line.pop_back();
    shorten(line, bytes_max);
    return line;
}

Result<Bytes> encode(const InstanceNote& note) {
    return try_encode_fields(note, kEntryContentBytes);
}
Result<Bytes> encode(const Bulletin& bulletin) {
    return try_encode_fields(bulletin, kEntryContentBytes);
}

Result<InstanceNote> decode_note(ByteView bytes) {
    return decode_beginning<InstanceNote>(bytes);
}
Result<Bulletin> decode_bulletin(ByteView bytes) {
    return decode_beginning<Bulletin>(bytes);
}

}  // namespace grapevine::service
