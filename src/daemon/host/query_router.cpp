#include "daemon/host/query_router.hpp"

#include <utility>

#include "base/query_names.hpp"
#include "daemon/services/remote_view.hpp"

namespace grapevine::daemon {
namespace {

void answer_about_service(const HostedOverlay& entry, const client::QueryDesk::Query& query) {
    if (entry.pump == nullptr || !entry.services) return;
    const std::string id(as_text(query.payload));
    auto service = entry.services->find_own(entry.services->ids_of(id).front());
    const std::string text = service ? remote_view_of(*std::move(service)) : "";
    const ByteView bytes = as_bytes(text);
    entry.post([to = query.from, number = query.number,
                answer = Bytes(bytes.begin(), bytes.end())](OverlayPump& pump) mutable {
        pump.answer_query(to, number, client::QueryDesk::Verdict::answered, std::move(answer));
    });
}

}  // namespace

// -- Queries of members --

std::shared_ptr<client::QueryDesk> QueryRouter::make_desk(const std::string& overlay) {
    return std::make_shared<client::QueryDesk>(
        lifetime_.guard([this, overlay](MemberId to, std::uint64_t number,
                                        client::QueryDesk::Verdict verdict, Bytes payload) {
            const HostedOverlay* const entry = overlays_.get(overlay);
            if (entry == nullptr) return;
            entry->post(
                [to, number, verdict, payload = std::move(payload)](OverlayPump& pump) mutable {
                    pump.answer_query(to, number, verdict, std::move(payload));
                });
        }));
}

std::function<void(client::QueryDesk::Query)> QueryRouter::make_sink(const std::string& overlay) {
    const auto deliver = lifetime_.guard(
        [this, overlay](client::QueryDesk::Query query) { dispatch(overlay, std::move(query)); });
    return [&loop = loop_, entrance = entrance_, deliver](client::QueryDesk::Query query) {
        if (!entrance->enter()) return;
        loop.post([entrance, deliver, query = std::move(query)]() mutable {
            entrance->leave();
            deliver(std::move(query));
        });
    };
}

void QueryRouter::dispatch(const std::string& overlay, client::QueryDesk::Query query) {
    const HostedOverlay* const entry = overlays_.get(overlay);
    if (entry == nullptr) return;
    if (query.name == kServiceQuery) return answer_about_service(*entry, query);
    if (query.name == kReadersQuery && entry->services)
        return entry->services->readers().asked(query.from, query.number, query.payload,
                                                query.patience);
    entry->desk->asked(loop_.now(), std::move(query));
}

Outcome<std::shared_ptr<void>> QueryRouter::serve(const std::string& overlay,
                                                  const std::string& name,
                                                  control::CallTaker take) {
    HostedOverlay* const entry = GV_TRY(overlays_.find_running(overlay));
    GV_TRY_VOID(overlays_.find_native(overlay));
    return entry->desk->serve(name, std::move(take));
}

Outcome<void> QueryRouter::answer_query(const std::string& overlay, const std::string& id,
                                        Bytes payload) {
    HostedOverlay* const entry = GV_TRY(overlays_.find_running(overlay));
    return entry->desk->answer(loop_.now(), id, std::move(payload));
}

// -- Queries of applications --

std::shared_ptr<void> QueryRouter::query(const std::string& overlay, control::AskQuery wanted,
                                         control::QueryTaker take) {
    const auto entry = overlays_.find_running(overlay);
    if (!entry) {
        take(std::unexpected(entry.error()));
        return nullptr;
    }
    const std::uint64_t ticket = next_ticket_++;
    queries_.emplace(ticket, std::make_shared<control::QueryTaker>(std::move(take)));
    const auto deliver = lifetime_.guard(
        [this, ticket](Outcome<control::QueryItem> item) { tell_query(ticket, std::move(item)); });
    const auto send_home = [&loop = loop_, deliver](Outcome<control::QueryItem> item) {
        loop.post([deliver, item = std::move(item)]() mutable { deliver(std::move(item)); });
    };
    (*entry)->post([ticket, wanted = std::move(wanted), send_home](OverlayPump& pump) mutable {
        pump.query(ticket, std::move(wanted), send_home);
    });
    return {nullptr,
            lifetime_.guard([this, overlay, ticket](void*) { end_query(overlay, ticket); })};
}

void QueryRouter::tell_query(std::uint64_t ticket, Outcome<control::QueryItem> item) {
    const auto found = queries_.find(ticket);
    if (found == queries_.end()) return;
    // The callback may end the query.
    const auto take = found->second;
    if (!item || std::holds_alternative<control::QueryEnd>(*item)) queries_.erase(found);
    (*take)(std::move(item));
}

void QueryRouter::end_query(const std::string& overlay, std::uint64_t ticket) {
    // Keep the callback past the removal: destroying its captures may end another query.
    const auto ended = queries_.extract(ticket);
    const HostedOverlay* const entry = overlays_.get(overlay);
    if (ended.empty() || entry == nullptr) return;
    entry->post([ticket](OverlayPump& pump) { pump.end_query(ticket); });
}

}  // namespace grapevine::daemon
