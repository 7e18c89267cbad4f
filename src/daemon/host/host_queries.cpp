// Queries to members, and the applications that answer them. See host.hpp.

#include <algorithm>
#include <utility>

#include "api/json/encode.hpp"
#include "base/query_names.hpp"
#include "daemon/host/host.hpp"

namespace grapevine::daemon {

std::shared_ptr<client::QueryDesk> Host::make_desk(const std::string& name) {
    return std::make_shared<client::QueryDesk>(
        [this, self = self_, name](MemberId to, std::uint64_t number,
                                   client::QueryDesk::Verdict verdict, Bytes payload) {
            if (*self == nullptr) return;
            const auto found = entries_.find(name);
            if (found == entries_.end() || found->second.pump == nullptr) return;
            found->second.worker->post_yielding([pump = found->second.pump, to, number, verdict,
                                                 payload = std::move(payload)]() mutable {
                pump->answer_query(to, number, verdict, std::move(payload));
            });
        });
}

std::function<void(client::QueryDesk::Query)> Host::query_sink(const std::string& name) {
    return [this, self = self_, &loop = loop_, name,
            entrance = entrance_](client::QueryDesk::Query query) {
        if (!entrance->enter()) return;
        loop.post([this, self, name, entrance, query = std::move(query)]() mutable {
            entrance->leave();
            if (*self == nullptr) return;
            const auto found = entries_.find(name);
            if (found == entries_.end()) return;
            if (query.name == kServiceQuery) return answer_about_service(found->second, query);
            found->second.desk->asked(loop_.now(), std::move(query));
        });
    };
}

void Host::answer_about_service(const Entry& entry, const client::QueryDesk::Query& query) {
    if (entry.pump == nullptr || !entry.services) return;
    auto service = entry.services->find_own(std::string(as_text(query.payload)));
    // An answer has 64 KiB.
    constexpr std::size_t kOutputBytes = 1024;
    constexpr std::size_t kPastOutputBytes = 128;
    std::vector<control::CheckView> none;
    for (control::CheckView& view : service ? service->checks : none) {
        view.output.resize(std::min(view.output.size(), kOutputBytes));
        for (control::CheckChange& change : view.history) {
            change.output.resize(std::min(change.output.size(), kPastOutputBytes));
        }
    }
    const std::string text = service ? api::encode(*service) : "";
    const ByteView bytes = as_bytes(text);
    entry.worker->post_yielding([pump = entry.pump, to = query.from, number = query.number,
                                 answer = Bytes(bytes.begin(), bytes.end())]() mutable {
        pump->answer_query(to, number, client::QueryDesk::Verdict::answered, std::move(answer));
    });
}

Outcome<std::shared_ptr<void>> Host::serve(const std::string& overlay, const std::string& name,
                                           control::CallTaker take) {
    Entry* const entry = GV_TRY(find_running(overlay));
    GV_TRY_VOID(find_native(overlay));
    return entry->desk->serve(name, std::move(take));
}

Outcome<void> Host::answer_query(const std::string& overlay, const std::string& id, Bytes payload) {
    Entry* const entry = GV_TRY(find_running(overlay));
    return entry->desk->answer(loop_.now(), id, std::move(payload));
}

std::shared_ptr<void> Host::query(const std::string& overlay, control::AskQuery wanted,
                                  control::QueryTaker take) {
    const auto entry = find_running(overlay);
    if (!entry) {
        take(std::unexpected(entry.error()));
        return nullptr;
    }
    const std::uint64_t ticket = next_ticket_++;
    queries_.emplace(ticket, std::make_shared<control::QueryTaker>(std::move(take)));
    const auto told = [this, self = self_, &loop = loop_,
                       ticket](Outcome<control::QueryItem> item) {
        loop.post([this, self, ticket, item = std::move(item)]() mutable {
            if (*self != nullptr) tell_query(ticket, std::move(item));
        });
    };
    (*entry)->worker->post_yielding(
        [pump = (*entry)->pump, ticket, wanted = std::move(wanted), told]() mutable {
            pump->query(ticket, std::move(wanted), told);
        });
    return {nullptr, [this, self = self_, overlay, ticket](void*) {
                if (*self != nullptr) end_query(overlay, ticket);
            }};
}

void Host::tell_query(std::uint64_t ticket, Outcome<control::QueryItem> item) {
    const auto found = queries_.find(ticket);
    if (found == queries_.end()) return;
    // The callback may end the query.
    const auto take = found->second;
    if (!item || std::holds_alternative<control::QueryEnd>(*item)) queries_.erase(found);
    (*take)(std::move(item));
}

void Host::end_query(const std::string& overlay, std::uint64_t ticket) {
    const auto found = queries_.find(ticket);
    if (found == queries_.end()) return;
    // Keep the callback past the erase: destroying its captures may end another query.
    const auto take = found->second;
    queries_.erase(found);
    const auto entry = entries_.find(overlay);
    if (entry == entries_.end() || entry->second.pump == nullptr) return;
    entry->second.worker->post_yielding(
        [pump = entry->second.pump, ticket] { pump->end_query(ticket); });
}

}  // namespace grapevine::daemon
