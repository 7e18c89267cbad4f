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
    to.name("Client", "One stream, with all its subscriptions.");
    to.add("kind", kKinds.at(static_cast<std::size_t>(client.kind)), {.one_of = kKinds});
    to.add_optional("pid", program.pid, {"The process that opened the Unix socket, if visible."});
    to.add_optional("user", program.user, {"The id of its user. Only on the Unix socket."});
    to.add_optional("token", program.token, {"The name of its token."});
    to.add_optional("address", program.address, {"With the port. Only over TCP."});
    to.add("is_dashboard", program.is_dashboard, {"Its losses raise no warning."});
    to.add("topics", client.topics);
    to.add("prefixes", client.prefixes, {"Of the keys that it follows."});
    to.add("behind_items", client.behind_items,
           {"The items of the log that were not sent to it yet, whatever their topics. With "
            "reports_progress, also its events that were sent and are not read yet."});
    to.add("reports_progress", client.reports_progress,
           {"Otherwise it is unknown how many events wait in its socket and its library."});
    to.add("behind_ms", client.behind_ms, {"The age of the oldest such item."});
    to.add("missed_events", client.missed_events,
           {"The events of its topics that arrived after it subscribed, and left the log unread."});
    to.add_optional("ended_ms", client.ended_ms, {"How long ago the daemon has disconnected it."});
    to.add_if(client.ended_ms.has_value(), "reason", std::string_view("not_reading"),
              {.one_of = {"not_reading"}});
}

void add_fields(AnswerFields& to, const std::vector<control::ClientView>& clients) {
    to.name("Clients");
    to.add("clients", clients, {"First those that have missed most, or are furthest behind."});
}

namespace {

void measure_backlog(control::ClientView& client, const control::Log& log, Instant now) {
    Instant since = log.appended_at(std::min(client.offset, client.waiting_from)).value_or(now);
    // An event can still wait in a library when it has left the log.
    if (client.waiting_from < log.oldest()) since = std::min(since, client.moved_at);
    const std::uint64_t sent_to = std::clamp(client.offset, log.oldest(), log.next());
    client.behind_items = client.waiting_events + (log.next() - sent_to);
    client.behind_ms = std::max(now - since, Duration::zero()) / std::chrono::milliseconds(1);
}

void handle_list_clients(Service& service, const CallPointer& call) {
    const std::string& overlay = call->path_value("overlay");
    const auto log = service.control().log(overlay);
    if (!log) return call->refuse(no_overlay(overlay));
    std::vector<control::ClientView> clients = service.given_up().list(call->now, overlay);
    for (const auto& stream : service.streams()) {
        if (stream->is_closed() || stream->given_up_client() || stream->overlay() != overlay)
            continue;
        if (auto client = stream->client()) clients.push_back(*std::move(client));
    }
    for (control::ClientView& client : clients) {
        measure_backlog(client, *log, call->now);
        for (auto* const names : {&client.topics, &client.prefixes}) {
            std::ranges::sort(*names);
            names->erase(std::ranges::unique(*names).begin(), names->end());
        }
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
