#include "client/query_desk.hpp"

#include <fmt/core.h>
#include <iterator>
#include <utility>
#include <vector>

#include "base/limits.hpp"
#include "base/query_names.hpp"
#include "client/limits.hpp"

namespace grapevine::client {
namespace {

Outcome<void> check_served_name(const std::string& name) {
    if (!is_query_name(name)) {
        return refuse(
            Refusal::Code::invalid, fmt::format("\"{}\" is not a valid name of a query", name),
            fmt::format("use 1 to {} letters, digits and -._", kQueryNameBytesMax), "name");
    }
    if (!is_built_in_query(name)) return {};
    return refuse(Refusal::Code::conflict,
                  fmt::format("\"{}\" is answered by the daemon itself", name),
                  "choose another name", "name");
}

}  // namespace

Outcome<std::shared_ptr<void>> QueryDesk::serve(const std::string& name, control::CallTaker take) {
    GV_TRY_VOID(check_served_name(name));
    if (servers_.size() >= kQueryServersMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} applications serve queries here", servers_.size()),
                      "end one of them");
    }
    const ServerId id = next_server_++;
    servers_.emplace(id, Server{name, std::move(take)});
    return std::shared_ptr<void>(nullptr, [weak = weak_from_this(), id](void*) {
        if (const auto desk = weak.lock()) desk->detach(id);
    });
}

void QueryDesk::asked(Instant now, Query query) {
    forget_late(now);
    std::vector<ServerId> servers;
    for (const auto& [id, server] : servers_) {
        if (server.name == query.name) servers.push_back(id);
    }
    if (servers.empty()) return reply_(query.from, query.number, Verdict::not_served, {});
    const std::string key = fmt::format("{:016x}-{:016x}", query.from.value(), query.number);
    // The question layer delivers each question once. One that it had to forget arrives as new.
    if (open_.contains(key)) return;
    if (open_.size() >= kQueriesOpenMax) {
        return reply_(query.from, query.number, Verdict::busy, {});
    }
    open_.emplace(
        key,
        Open{query.from, query.number, now + query.patience, {servers.begin(), servers.end()}});
    const control::QueryCall call{
        key,
        std::move(query.name),
        std::move(query.payload),
        {fmt::format("{:016x}", query.from.value()), std::move(query.from_name)},
        std::chrono::duration_cast<std::chrono::milliseconds>(query.patience).count()};
    for (const ServerId id : servers) {
        // The call may detach any of the applications.
        const auto server = servers_.find(id);
        if (server == servers_.end()) continue;
        const control::CallTaker take = server->second.take;
        take(call);
    }
}

Outcome<void> QueryDesk::answer(Instant now, const std::string& id, Bytes payload) {
    forget_late(now);
    const auto open = open_.extract(id);
    if (!open) {
        return refuse(Refusal::Code::not_found, "no query with this id waits for an answer here",
                      "it has been answered already, or its sender has stopped waiting", "id");
    }
    reply_(open.mapped().from, open.mapped().number, Verdict::answered, std::move(payload));
    return {};
}

void QueryDesk::detach(ServerId server) {
    servers_.erase(server);
    std::vector<Open> abandoned;
    for (auto at = open_.begin(); at != open_.end();) {
        Open& open = at->second;
        const bool is_abandoned = open.holders.erase(server) > 0 && open.holders.empty();
        if (is_abandoned) abandoned.push_back(open);
        at = is_abandoned ? open_.erase(at) : std::next(at);
    }
    for (const Open& open : abandoned) reply_(open.from, open.number, Verdict::abandoned, {});
}

void QueryDesk::forget_late(Instant now) {
    std::erase_if(open_, [now](const auto& entry) { return entry.second.deadline <= now; });
}

}  // namespace grapevine::client
