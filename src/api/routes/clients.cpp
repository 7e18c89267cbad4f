#include <algorithm>
#include <array>
#include <chrono>
#include <fmt/core.h>
#include <functional>
#include <utility>

#include "api/asking.hpp"
#include "api/headers.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"

// The programs that are attached to this daemon.
namespace grapevine::api {

control::ClientProgram program_of(const Call& call) {
    const Request& request = call.request;
    control::ClientProgram program;
    if (request.local_peer) {
        program.pid = request.local_peer->pid;
        program.user = request.local_peer->uid;
    } else {
        const std::string& host = request.peer_address;
        program.address = host.contains(':') ? fmt::format("[{}]:{}", host, request.peer_port)
                                             : fmt::format("{}:{}", host, request.peer_port);
    }
    // Callers on the socket have an entry too, but no secret.
    if (call.caller.token && !call.caller.token->hash.empty())
        program.token = call.caller.token->name;
    program.is_dashboard = std::ranges::count(list_header(request, "sec-websocket-protocol"),
                                              "grapevine.dashboard") > 0;
    return program;
}

void add_fields(AnswerFields& to, const control::ClientView& client) {
    static constexpr std::array<std::string_view, 3> kKinds = {"session", "stream", "websocket"};
    const control::ClientProgram& program = client.program;
    to.name("Client", "One open stream, with all its subscriptions.");
    to.add("kind", kKinds.at(static_cast<std::size_t>(client.kind)), {.one_of = kKinds});
    to.add_optional("pid", program.pid, {"The process that opened the Unix socket, if visible."});
    to.add_optional("user", program.user, {"The id of its user. Only on the Unix socket."});
    to.add_optional("token", program.token, {"The name of its token."});
    to.add_optional("address", program.address, {"With the port. Only over TCP."});
    to.add("is_dashboard", program.is_dashboard, {"Its losses raise no warning."});
    to.add("topics", client.topics);
    to.add("prefixes", client.prefixes, {"Of the keys that it follows."});
    to.add("behind_items", client.behind_items,
           {"The items of the log that were not sent to it yet, whatever their topics."});
    to.add("behind_ms", client.behind_ms, {"The age of the oldest such item."});
    to.add("missed_events", client.missed_events,
           {"The events of its topics that arrived after it subscribed, and left the log unread."});
}

void add_fields(AnswerFields& to, const std::vector<control::ClientView>& clients) {
    to.name("Clients");
    to.add("clients", clients, {"First those that have missed most, or are furthest behind."});
}

namespace {

void measure_backlog(control::ClientView& client, const control::Log& log, Instant now) {
    const auto since = log.appended_at(client.offset);
    if (!since) return;
    client.behind_items = log.next() - std::max(client.offset, log.oldest());
    client.behind_ms = std::max(now - *since, Duration::zero()) / std::chrono::milliseconds(1);
}

void handle_list_clients(Service& service, const CallPointer& call) {
    const std::string& overlay = call->path_value("overlay");
    const auto log = service.control().log(overlay);
    if (!log) return call->refuse(no_overlay(overlay));
    std::vector<control::ClientView> clients;
    for (const auto& stream : service.streams()) {
        if (stream->is_closed() || stream->overlay() != overlay) continue;
        auto client = stream->client();
        if (!client) continue;
        measure_backlog(*client, *log, call->now);
        for (auto* const names : {&client->topics, &client->prefixes}) {
            std::ranges::sort(*names);
            names->erase(std::ranges::unique(*names).begin(), names->end());
        }
        clients.push_back(*std::move(client));
    }
    std::ranges::stable_sort(clients, std::greater(), [](const control::ClientView& client) {
        return std::pair(client.missed_events, client.behind_items);
    });
    call->reply(encode(clients));
}

}  // namespace

Routes client_routes() {
    return {
        Route("GET /v1/overlays/{overlay}/clients", "listClients", Access::admin,
              handle_list_clients)
            .about("List the programs that are attached to this daemon",
                   "Each session, event stream and WebSocket: what it follows, how far it is "
                   "behind, and what it has missed.")
            .answers<std::vector<control::ClientView>>(),
    };
}

}  // namespace grapevine::api
