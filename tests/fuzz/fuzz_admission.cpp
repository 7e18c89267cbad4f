#include <cstdlib>

#include "admission/exchange.hpp"
#include "admission/introductions.hpp"
#include "admission/register.hpp"
#include "storage/checked.hpp"

// The decoders of admission never crash, what they accept encodes to the same bytes, and no
// message admits a host without the operator's signature.
using namespace grapevine;
using namespace grapevine::admission;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static const auto self = crypto::Identity::from_seed(PublicKey{1});
    const Bytes input(data, data + size);
    const std::string text = to_base64url(input);
    if (const auto ticket = parse_ticket(text); ticket && to_text(*ticket) != text) std::abort();
    if (const auto ruling = parse_ruling(text);
        ruling && (to_text(*ruling) != text || sentence_of(*ruling).empty()))
        std::abort();
    std::vector<storage::Entry> stored;
    for (const char* const row : {"ruling/", "pass/", "uses/", "enrolment/", "ticket/"})
        stored.push_back({row, *storage::checked_write("", row, input).value});
    Ledger ledger({"prod", {self.public_key()}}, stored);
    Introductions introductions(ledger, self, std::nullopt, stored);

    const auto messages = decode_messages(input);
    if (!messages) return 0;
    Bytes again;
    for (const Bytes& section : encode_sections(wire::native::SectionType::admission, *messages))
        Writer(again).bytes(Reader(ByteView(section).subspan(1)).sized_bytes(SIZE_MAX, "").value());
    if (again != input) std::abort();
    Exchange(ledger, {}).receive({}, MemberId(1), *messages);
    Register entries(ledger, stored);
    const std::size_t tickets = entries.tickets().size();
    (void)entries.receive({}, 0, *messages);
    if (entries.tickets().size() != tickets) std::abort();
    wire::native::DecodingIntern records;
    (void)introductions.hear(MemberId(1), *messages, records);
    storage::Batch batch;
    for (const Message& each : *messages) {
        if (const auto* const claim = std::get_if<Claim>(&each))
            (void)introductions.answer({}, *claim, {}, batch);
    }
    if (ledger.has_changes() || !batch.writes.empty()) std::abort();
    return 0;
}
