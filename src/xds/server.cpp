#include "xds/server.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/text.hpp"
#include "xds/limits.hpp"

namespace grapevine::xds {
namespace {

std::size_t place_of(Type type) {
    return static_cast<std::size_t>(type);
}

/// Clients choose these texts, and they reach logs and terminals.
std::string shown(std::string_view text, std::size_t bytes_max) {
    std::string plain(text.substr(0, bytes_max));
    std::ranges::replace_if(
        plain, [](unsigned char letter) { return letter < ' ' || letter > '~'; }, '?');
    return plain;
}

/// "xDS client shop (gRPC Go)"
std::string name_of_client(const Request& request, const Endpoint& from) {
    constexpr std::size_t kAgentBytes = 40;
    std::string who = "xDS client " + shown(request.node_id, kServiceNameBytesMax);
    if (!from.is_loopback()) who += " at " + ip_to_string(from);
    if (!request.user_agent.empty()) who += " (" + shown(request.user_agent, kAgentBytes) + ')';
    return who;
}

}  // namespace

void Server::open(Stream stream, const Endpoint& from) {
    clients_.emplace(stream, Client{from});
}

void Server::close(Stream stream) {
    for (const Type type : {Type::listener, Type::cluster, Type::assignment})
        unsubscribe(stream, type, {});
    clients_.erase(stream);
}

void Server::receive(Instant now, Stream stream, std::string_view message) {
    const std::optional<Request> request = read_request(message);
    if (!request) {
        ++counters_.malformed;
        return outbox_.push(Refuse{stream});
    }
    Client& client = clients_.at(stream);
    // Only the first request needs to name its node.
    if (client.who.empty()) client.who = name_of_client(*request, client.from);
    if (!request->type) return;
    Subscriptions& wanted = client.wanted.at(place_of(*request->type));
    take_answer(wanted, *request);
    unsubscribe(stream, *request->type, request->names);
    const bool has_new_names = subscribe(now, stream, *request);
    if (request->type == Type::assignment) {
        for (const auto& [name, subscription] : wanted) serve(stream, name);
    } else if (has_new_names) {
        send_all(stream, *request->type);
    }
}

void Server::take_answer(Subscriptions& wanted, const Request& request) {
    // A client may answer only the last of several responses, and repeats that nonce later.
    const auto nonce = parse_number<std::uint64_t>(request.nonce).value_or(0);
    bool is_new = false;
    for (auto& [name, subscription] : wanted) {
        if (subscription.awaited == 0 || subscription.awaited > nonce) continue;
        is_new = true;
        subscription.awaited = 0;
        subscription.rejection =
            request.rejection ? "it says: " + shown(*request.rejection, kXdsRejectionBytesMax) : "";
    }
    if (is_new && request.rejection) ++counters_.rejections;
}

void Server::unsubscribe(Stream stream, Type type, std::vector<std::string_view> kept) {
    std::ranges::sort(kept);
    subscriptions_ -=
        std::erase_if(clients_.at(stream).wanted.at(place_of(type)), [&](const auto& entry) {
            if (std::ranges::binary_search(kept, std::string_view(entry.first))) return false;
            if (type != Type::assignment) return true;
            const auto followed = targets_.find(entry.first);
            followed->second.streams.erase(stream);
            if (followed->second.streams.empty()) {
                changed_.erase(entry.first);
                targets_.erase(followed);
            }
            return true;
        });
}

bool Server::subscribe(Instant now, Stream stream, const Request& request) {
    Client& client = clients_.at(stream);
    Subscriptions& wanted = client.wanted.at(place_of(*request.type));
    bool& is_over_limit = client.is_over_limit.at(place_of(*request.type));
    is_over_limit = false;
    const std::size_t before = wanted.size();
    for (const std::string_view text : request.names) {
        if (wanted.contains(text)) continue;
        const bool is_new_target = request.type == Type::assignment && !targets_.contains(text);
        if (text.size() > kXdsNameBytesMax || wanted.size() == kXdsStreamNamesMax ||
            subscriptions_ == kXdsSubscriptionsMax ||
            (is_new_target && targets_.size() == kXdsTargetsMax)) {
            is_over_limit = true;
            continue;
        }
        const std::string name(text);
        wanted.try_emplace(name);
        ++subscriptions_;
        if (is_new_target) {
            Target target(name, options_.domains, [this, name] {
                changed_.insert(name);
                options_.wake();
            });
            target.refresh(now, options_.source);
            targets_.emplace(name, Followed{std::move(target)});
            look_at_ = std::min(look_at_, now + kWaitingLookPause);
        }
        if (request.type == Type::assignment) targets_.at(name).streams.insert(stream);
    }
    return wanted.size() > before;
}

void Server::send_all(Stream stream, Type type) {
    // Clients take a listener or cluster that a response leaves out as deleted.
    Client& client = clients_.at(stream);
    std::string resources;
    for (auto& [name, subscription] : client.wanted.at(place_of(type))) {
        resources += type == Type::listener ? listener_resource(name) : cluster_resource(name);
        subscription.awaited = client.nonce + 1;
    }
    send(stream, type, resources);
}

void Server::serve(Stream stream, const std::string& name) {
    Client& client = clients_.at(stream);
    Subscription& own = client.wanted.at(place_of(Type::assignment)).at(name);
    const Target& target = targets_.at(name).target;
    const auto services = target.services();
    if (std::exchange(own.generation, target.generation()) != target.generation()) {
        own.sent_index = 0;
        own.reader = {};
        // Each list is reported without a demand, as soon as the client has it.
        if (services) {
            own.reader = services->readers().attach({control::ReaderKind::session,
                                                     client.who,
                                                     {target.service()},
                                                     "it has not acknowledged the list",
                                                     {},
                                                     target.wish()},
                                                    [](const control::ListDemand&) {});
        }
    }
    if (own.sent == target.resource()) own.sent_index = target.index();
    if (own.awaited != 0) return;
    if (services && own.sent_index != 0) {
        services->readers().has_list(own.reader.number, target.service(), own.sent_index,
                                     own.rejection);
    }
    if (own.sent == target.resource()) return;
    own.sent = target.resource();
    own.sent_index = target.index();
    own.awaited = client.nonce + 1;
    send(stream, Type::assignment, *own.sent);
}

void Server::send(Stream stream, Type type, std::string_view resources) {
    ++counters_.responses;
    outbox_.push(Send{stream, response_head(type, ++clients_.at(stream).nonce).append(resources)});
}

void Server::advance(Instant now) {
    const auto look = [&](const std::string& name, Followed& followed) {
        if (followed.target.refresh(now, options_.source)) {
            for (const Stream stream : followed.streams) serve(stream, name);
        }
        const bool is_waiting = followed.target.is_waiting(now);
        look_at_ = std::min(look_at_, now + (is_waiting ? kWaitingLookPause : kLookPause));
    };
    if (now >= look_at_) {
        look_at_ = kNever;
        for (auto& [name, followed] : targets_) look(name, followed);
    }
    for (const std::string& name : std::exchange(changed_, {})) look(name, targets_.at(name));
}

void Server::add_conditions(std::vector<control::Condition>& found) const {
    std::map<std::string, std::set<std::string>> subjects;  // By the name of the condition.
    const auto add = [&](control::Condition condition) {
        std::set<std::string>& listed = subjects[condition.name];
        condition.subject = shown(condition.subject, kServiceNameBytesMax);
        if (listed.size() < kXdsConditionsMax && listed.insert(condition.subject).second)
            found.push_back(std::move(condition));
    };
    for (const auto& [name, followed] : targets_) {
        if (const std::string& failure = followed.target.failure(); !failure.empty()) {
            add({control::ConditionKind::xds_name_unresolved,
                 {.item = name},
                 "a gRPC client asks for this name, but " + failure,
                 "compare it with 'grapevine service list': a target is xds:///NAME, without a "
                 "port"});
        }
        if (!followed.target.unfit().empty()) {
            add({control::ConditionKind::xds_instance_unfit,
                 {.item = name},
                 followed.target.unfit(),
                 "register it with an IP address and a port of its own, and a weight above 0"});
        }
    }
    for (const auto& [stream, client] : clients_) {
        if (std::ranges::count(client.is_over_limit, true) > 0) {
            add({control::ConditionKind::xds_limit_reached,
                 {.item = "names"},
                 client.who + " gets no answer for a name that is too long, or one too many",
                 fmt::format("use names of at most {} bytes, {} in one client and {} on this host",
                             kXdsNameBytesMax, kXdsStreamNamesMax, kXdsTargetsMax)});
        }
        for (const Subscriptions& wanted : client.wanted) {
            for (const auto& [name, subscription] : wanted) {
                if (subscription.rejection.empty()) continue;
                add({control::ConditionKind::xds_update_rejected,
                     {.item = name},
                     fmt::format("{} has rejected an update; {}", client.who,
                                 subscription.rejection),
                     "correct what the client names, or upgrade its gRPC library"});
            }
        }
    }
}

}  // namespace grapevine::xds
