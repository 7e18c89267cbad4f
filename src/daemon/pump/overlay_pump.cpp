#include "daemon/pump/overlay_pump.hpp"

namespace grapevine::daemon {

void OverlayPump::snapshot(sql::TableSet, const sql::KeySelection&,
                           control::Reply<sql::Snapshot> reply) {
    reply(std::unexpected(control::other_protocol(*this)));
}

void OverlayPump::query(std::uint64_t, control::AskQuery, control::QueryTaker take) {
    take(std::unexpected(control::other_protocol(*this)));
}

Outcome<service::EntryPage> OverlayPump::read_services(const std::string&) {
    return std::unexpected(control::other_protocol(*this));
}

Outcome<void> OverlayPump::write_services(const service::EntryWrites&) {
    return std::unexpected(control::other_protocol(*this));
}

void OverlayPump::answer_query(MemberId, std::uint64_t, client::QueryDesk::Verdict, Bytes) {}

}  // namespace grapevine::daemon
