#include <cstdlib>

#include "base/reader.hpp"
#include "service/catalogue.hpp"
#include "service/expectations.hpp"
#include "service/inquiry.hpp"

// Whatever hosts publish of their services, in any order with whatever members say of these hosts:
// the catalogue stays consistent.
using namespace grapevine;

namespace {

void expect(bool holds) {
    if (!holds) std::abort();
}

control::MemberView member_of(std::uint8_t host, std::uint8_t what) {
    control::MemberView view;
    view.id = MemberId(host);
    view.name = "host-" + std::to_string(host);
    view.status = static_cast<control::MemberStatus>(what % 4);
    view.is_refused = what % 8 > 3;
    if (what > 128) view.labels = {{"rack", std::to_string(what)}};
    return view;
}

void check(service::Catalogue& catalogue) {
    while (catalogue.poll()) {
    }
    std::size_t count = 0;
    for (const control::ServiceSummary& summary : catalogue.list()) {
        const auto list = catalogue.find(summary.name);
        expect(list->index() == summary.index && list->index() > 0);
        expect(list->rows().size() == summary.instances);
        count += list->rows().size();
    }
    expect(count == catalogue.size());
    for (const auto& [id, host] : catalogue.host_table().records())
        count -= catalogue.lists().merged(*catalogue.host_table().facts_of(id)).instances.size();
    expect(count == 0);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    // What other hosts ask about readers, and what they answer.
    const ByteView bytes_in(data, size);
    if (const auto expected = service::decode_expected(bytes_in))
        expect(service::decode_expected(service::encode(*expected)) == *expected);
    if (const auto retirement = service::decode_retirement(bytes_in))
        expect(service::decode_retirement(service::encode(*retirement)) == *retirement);
    if (const auto relayed = service::decode_relayed(bytes_in))
        expect(service::decode_relayed(service::encode(*relayed).value()) == *relayed);
    if (const auto inquiry = service::decode_inquiry(bytes_in))
        expect(service::decode_inquiry(service::encode(*inquiry).value()) == *inquiry);
    if (const auto readers = service::decode_readers(bytes_in))
        expect(service::decode_readers(service::encode(*readers).value()) == *readers);
    if (const auto note = service::decode_note(bytes_in))
        expect(service::decode_note(service::encode(*note).value()) == *note);
    if (const auto bulletin = service::decode_bulletin(bytes_in))
        expect(service::decode_bulletin(service::encode(*bulletin).value()) == *bulletin);
    Reader reader(bytes_in);
    service::Catalogue catalogue(WallTime{1000});
    Instant moment{std::chrono::seconds(1)};
    while (const auto step = reader.integer<std::uint8_t>("step")) {
        const auto host = static_cast<std::uint8_t>(1 + (*step >> 3) % 4);
        const auto what = reader.integer<std::uint8_t>("what").value_or(0);
        const std::string id =
            *step % 8 < 2 ? "" : std::string(1, static_cast<char>('a' + what % 3));
        const auto kind = *step % 8 == 0   ? service::EntryKind::statuses
                          : *step % 8 == 1 ? service::EntryKind::host
                                           : service::EntryKind::instance;
        const service::EntryName name{MemberId(host), kind, id};
        switch (*step % 8) {
            case 0:
            case 1:
            case 2: {
                const auto bytes = reader.sized_bytes(512, "entry");
                const auto value = bytes ? std::optional(*bytes) : std::nullopt;
                catalogue.take_entry(moment,
                                     {name, value, Stamp(what), std::chrono::seconds(what)});
                break;
            }
            case 3: {
                // Valid ones too, which random bytes rarely are.
                const service::PublishedInstance instance{
                    what, "s" + std::to_string(what % 4), "", 80, 1, {}, {}, 0, "", what > 128};
                catalogue.take_entry(moment, {name, encode(instance).value()});
                break;
            }
            case 4:
                catalogue.take_member(moment, member_of(host, what));
                break;
            case 5:
                catalogue.forget_member(moment, MemberId(host));
                break;
            case 6:
                moment += std::chrono::milliseconds(what * 200);
                catalogue.advance(moment);
                break;
            default:
                if (what % 3 == 0) catalogue.settle(moment);
                if (what % 5 == 0) catalogue.keep_members(moment, {MemberId(host)});
                catalogue.begin_load();
                if (what % 2 == 0) catalogue.end_load(moment);
        }
        check(catalogue);
    }
    return 0;
}
