#include "api/consul/api.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <map>
#include <set>
#include <utility>

#include "api/auth/access.hpp"
#include "api/consul/call.hpp"
#include "api/consul/documents.hpp"
#include "api/consul/route_pauses.hpp"
#include "api/headers.hpp"
#include "api/reading.hpp"
#include "api/text.hpp"
#include "base/lifetime.hpp"
#include "base/random.hpp"
#include "base/text.hpp"
#include "control/consul/flags.hpp"
#include "control/service_readers.hpp"

namespace grapevine::api::consul {
namespace {

/// How long a read without an index waits for an overlay that starts. That takes 5 seconds at most,
/// unless it fails.
constexpr Duration kStartPatience = std::chrono::seconds(15);

/// The sender of a request.
struct Sender {
    std::string token;
    bool is_on_this_host = false;
    std::string address{};
    bool had_valid_token = false;
    std::optional<std::string> reader{};
};

std::unexpected<Failure> denied(std::string_view cause, std::string_view cure) {
    return fail(403, fmt::format("Permission denied: {}; {}", cause, cure));
}

Attempt<Sender> sender_of(const Request& request, const Query& query, const Options& options) {
    if (const auto site = check_site(request, Access::read); !site) {
        return denied(site.error().detail, site.error().cure);
    }
    // In Consul's order. Older clients can send it only in the target, which this daemon never
    // logs.
    Sender sender{query.value("token"), is_from_this_host(request, options.allowed_hosts),
                  sender_address(request)};
    using Place = std::pair<std::string_view, std::string_view>;
    for (const auto& [name, scheme] :
         {Place("x-consul-token", ""), Place("authorization", "bearer ")}) {
        const auto header = single_header(request, name);
        if (!header) return denied(header.error().detail, header.error().cure);
        const std::string_view text = header->value_or("");
        if (sender.token.empty() && to_lower(text).starts_with(scheme))
            sender.token = text.substr(scheme.size());
    }
    return sender;
}

/// The lowest setting that allows a request without a token, and its spelling.
std::pair<Anonymous, std::string_view> anonymous_level_of(const Query& query) {
    if (!query.is_read()) return {Anonymous::publish, "publish"};
    const Follows follows = query.route->follows;
    if (follows == Follows::keys || follows == Follows::events) return {Anonymous::read, "read"};
    return {Anonymous::services, "services"};
}

std::optional<AuditLog::Kind> audit_kind_of(const Route& route) {
    if (route.method == "DELETE") return AuditLog::Kind::key_deletion;
    if (route.path.contains("/deregister")) return AuditLog::Kind::deregistration;
    if (route.path.contains("/maintenance")) return AuditLog::Kind::drain;
    return std::nullopt;
}

/// Not the target as it was sent, which can hold a token.
std::string audit_action_of(const Query& query, std::string_view overlay) {
    std::string what = fmt::format("consul {} {} overlay={}", query.route->method,
                                   audit_text(std::string(query.route->path) + query.argument),
                                   audit_text(overlay));
    if (query.has("recurse")) what += " recurse";
    if (query.has("enable"))
        what += fmt::format(" enable={}", query.truth("enable").value_or(false));
    return what;
}

using Exchanges = std::vector<std::shared_ptr<Exchange>>;

}  // namespace

struct Api::State {
    /// A request from its arrival to its answer.
    struct Pending {
        Query query;
        Sender sender;
        std::shared_ptr<Exchange> exchange;
        Instant until{};
        std::shared_ptr<void> subscription{};
    };
    /// What a request finds now.
    struct Situation {
        std::string overlay;
        std::shared_ptr<control::Services> services;
        control::Registrar by;
        std::uint64_t index = 0;
        bool must_wait = false;
        bool is_paused = false;  ///< See RoutePauses.
        Datacenters datacenters{};
        WriteLimits limits{};  ///< Only of writes, which never wait.
    };

    /// An answer, until it is sent.
    struct Making {
        std::vector<Pending> requests;
        std::optional<std::uint64_t> first_step{};  ///< Of all tasks, if its route pauses.
        bool is_done = false;
    };

    // -- One request --

    [[nodiscard]] Attempt<control::Registrar> authorize(const Pending& pending,
                                                        const std::string& overlay) const {
        const Scope scope = pending.query.is_read() ? Scope::read : Scope::publish;
        const Sender& sender = pending.sender;
        const TokenEntry* const token =
            sender.token.empty() ? nullptr : tokens.recognise(sender.token);
        const auto [level, setting] = anonymous_level_of(pending.query);
        // Programs keep sending their token of Consul. One that was valid when the request began
        // has been deleted since.
        if (token == nullptr && !sender.had_valid_token && sender.is_on_this_host &&
            options.anonymous >= level)
            return control::Registrar();
        if (sender.token.empty()) {
            return denied(
                fmt::format("this needs a token of Grapevine with the scope {}", to_string(scope)),
                sender.is_on_this_host
                    ? fmt::format("set CONSUL_HTTP_TOKEN, or consul.anonymous = \"{}\"", setting)
                    : "set CONSUL_HTTP_TOKEN, or ask at 127.0.0.1 without a proxy");
        }
        if (token == nullptr)
            return denied("the token is not known here",
                          sender.is_on_this_host && !sender.had_valid_token
                              ? fmt::format("use a token of this daemon, not one of Consul, or set "
                                            "consul.anonymous = \"{}\"",
                                            setting)
                              : "use a token of this daemon, not one of Consul");
        if (token->has_scope(scope) && token->reaches(overlay))
            return control::Registrar{.is_admin = token->has_scope(Scope::admin),
                                      .applicant = {.token = token->id},
                                      .names = token->limits.services,
                                      .address = sender.address};
        return denied(
            fmt::format("the token does not have the scope {} on this overlay", to_string(scope)),
            "create one that has it");
    }

    [[nodiscard]] Attempt<Datacenters> datacenters_of(const Query& query,
                                                      const Situation& found) const {
        const control::ServiceLookup& lookup = found.services->lookup();
        Datacenters all{found.overlay, options.are_zones_datacenters ? lookup.zone_label() : ""};
        // Clients that are set to another datacenter send it with every request.
        const std::string dc =
            query.route->path.starts_with("agent/") ? "" : to_lower(query.value("dc"));
        if (!all.zone_label.empty()) {
            const auto own = lookup.own_host();
            if (dc.empty() && own) all.asked = all.of(*own);
            for (const std::string& zone : lookup.zones()) {
                if (to_lower(zone) == dc) all.asked = zone;
            }
            // The zone may only not have been found yet, and the request waits for that.
            if (!all.asked.empty() || !lookup.is_settled()) return all;
        }
        if (dc.empty() || dc == found.overlay) return all;
        const bool is_zone = std::ranges::count(lookup.zones(), dc, to_lower) > 0;
        return fail(500,
                    fmt::format("No path to datacenter \"{}\"; {}", dc,
                                is_zone ? "set consul.datacenters = \"zones\" for this daemon"
                                        : fmt::format("leave it out, or name the overlay \"{}\"",
                                                      found.overlay)));
    }

    Attempt<Situation> look(Instant now, const Pending& pending) {
        const Query& query = pending.query;
        Situation found;
        found.overlay = GV_TRY(options.overlay());
        found.by = GV_TRY(authorize(pending, found.overlay));
        auto services = control.services(found.overlay);
        // Never 404, which clients take for a key that was deleted.
        if (!services) return fail(503, describe(services.error()));
        found.services = *std::move(services);
        found.datacenters = GV_TRY(datacenters_of(query, found));
        if (!query.is_read()) return found;
        follow_services(found.services);
        if (query.route->follows == Follows::keys) follow_keys(control.log(found.overlay));
        const control::ServiceLookup& lookup = found.services->lookup();
        if (const auto obstacle = lookup.obstacle()) return fail(503, describe(*obstacle));
        // Consul answers 500 while it knows no server, also with `stale`.
        if (lookup.is_settled() && !is_known_here(query, lookup))
            return fail(500, describe(control::partial_view()));
        // A change of the choice must end the wait, so the paths are watched from now on.
        if (lookup.is_settled() && query.route->follows == Follows::service &&
            query.has("passing")) {
            for (const std::string& name : spellings_of(lookup, query.argument))
                (void)found.services->outlook(name);
        }
        if (lookup.is_settled() && query.route->follows == Follows::events)
            events.catch_up(control.log(found.overlay), *found.services);
        found.index = index_of(query, lookup);
        const bool is_current = has_answer(query, found);
        found.is_paused = !is_current && query.is_blocking() && pauses.has(query.route);
        found.must_wait =
            now < pending.until && (is_current || found.is_paused || !lookup.is_settled());
        const Duration waits = found.must_wait ? pending.until - now : Duration();
        if (lookup.is_settled()) note_caller(pending, found, waits);
        if (lookup.is_settled() && found.must_wait)
            note_reader(pending, *found.services, is_current ? found.index : 0, waits);
        if (found.must_wait || lookup.is_settled()) return found;
        return fail(503, "the overlay has not started yet; ask again, or see 'grapevine info'");
    }

    static bool is_known_here(const Query& query, const control::ServiceLookup& lookup) {
        const Follows follows = query.route->follows;
        if (follows == Follows::nothing || follows == Follows::own_service) return true;
        if (follows != Follows::service) return !lookup.is_partial();
        return std::ranges::any_of(spellings_of(lookup, query.argument),
                                   [&](const std::string& name) { return lookup.knows(name); });
    }

    /// The client has what it would get now.
    static bool has_answer(const Query& query, const Situation& found) {
        if (query.route->follows != Follows::own_service)
            return query.route->follows != Follows::nothing && query.index == found.index;
        if (!query.is_blocking()) return false;
        const auto own = found.services->find_own(query.argument);
        return own && content_hash_of(*own) == query.value("hash");
    }

    static bool waits_for_any_key(const Query& query) {
        return query.is_prefix() && KeyIndexes::is_of_empty_prefix(query.index);
    }

    /// `index`: of the list that the client has; 0 if that is not the present one.
    static void note_reader(const Pending& pending, control::Services& services,
                            std::uint64_t index, Duration waits = {}) {
        const Query& query = pending.query;
        const Follows follows = query.route->follows;
        if (!pending.sender.reader || (follows != Follows::service && follows != Follows::all))
            return;
        const std::vector<std::string> names = follows == Follows::service
                                                   ? spellings_of(services.lookup(), query.argument)
                                                   : std::vector<std::string>{"*"};
        for (const std::string& name : names) {
            services.readers().note(
                {query.index == 0 ? control::ReaderKind::poller : control::ReaderKind::query,
                 *pending.sender.reader, name, index, waits});
        }
    }

    static void note_caller(const Pending& pending, const Situation& found, Duration waits) {
        const Query& query = pending.query;
        // Discovery for monitoring, such as that of Prometheus, reads failing instances too.
        if (!pending.sender.reader || query.route->follows != Follows::service ||
            !query.truth("passing").value_or(false))
            return;
        for (const std::string& name : spellings_of(found.services->lookup(), query.argument)) {
            found.services->readers().note_caller(
                name, {query.values("tag"), !found.datacenters.asked.empty()},
                query.index == 0 ? control::Asking::once : control::Asking::standing, waits);
        }
    }

    [[nodiscard]] std::uint64_t index_of(const Query& query,
                                         const control::ServiceLookup& lookup) const {
        switch (query.route->follows) {
            case Follows::service: {
                std::uint64_t highest = 0;
                for (const std::string& name : spellings_of(lookup, query.argument))
                    highest = std::max(highest, lookup.index_of(name));
                return highest;
            }
            case Follows::events:
                return events.index_of(query.value("name"));
            case Follows::hosts:
                return lookup.indexes().hosts;
            case Follows::registrations:
                return lookup.indexes().registrations;
            case Follows::keys:
                if (waits_for_any_key(query)) return keys->of_empty_prefix();
                return query.is_prefix() ? keys->of_prefix(query.argument)
                                         : keys->of_key(query.argument);
            case Follows::nothing:
            case Follows::own_service:
            case Follows::all:
                break;
        }
        return lookup.indexes().all;
    }

    Attempt<std::optional<Ticket>> begin(Instant now, const Request& request,
                                         const std::shared_ptr<Exchange>& exchange) {
        // Health checks and people ask for this.
        if (request.target == "/") {
            reply_to({exchange}, 0).text("Grapevine's API for clients of Consul\n");
            return std::nullopt;
        }
        if (request.method == "OPTIONS") {
            const std::string methods = GV_TRY(methods_of(request));
            // With 200, as in Consul.
            reply_to({exchange}, 0).send({200, options_response(methods).headers, ""});
            return std::nullopt;
        }
        if (const auto checked = check_unconditional(request); !checked) {
            return fail(412, fmt::format("{}; {}", checked.error().detail, checked.error().cure));
        }
        Pending pending;
        pending.query = GV_TRY(Query::read(request));
        pending.sender = GV_TRY(sender_of(request, pending.query, options));
        const std::string& token = pending.sender.token;
        const TokenEntry* const known = token.empty() ? nullptr : tokens.recognise(token);
        pending.sender.had_valid_token = known != nullptr;
        pending.sender.reader = reader_of(request, known);
        pending.exchange = exchange;
        // Clients that were answered together do not all return together.
        const Duration wait = pending.query.wait;
        const Duration jitter(random.below(static_cast<std::uint64_t>(wait.count()) / 16));
        pending.until = now + (pending.query.is_blocking() ? wait + jitter : kStartPatience);
        Situation found = GV_TRY(look(now, pending));
        if (known != nullptr && !pending.query.is_read()) found.limits = known->limits;
        if (const auto kind = audit_kind_of(*pending.query.route)) {
            pending.exchange =
                audit->watch(exchange, now, *kind, audit_action_of(pending.query, found.overlay),
                             audit_caller(request, known));
        }
        if (!found.must_wait) {
            std::vector<Pending> one;
            one.push_back(std::move(pending));
            answer(std::move(one), request.body, found);
            return std::nullopt;
        }
        if (waiting.size() < options.waiting_max) return park(std::move(pending), found);
        return fail(
            429,
            fmt::format("{} requests are waiting already; ask again later, or watch fewer services",
                        waiting.size()));
    }

    /// `requests` have the same subject.
    void answer(std::vector<Pending> requests, const std::string& body, const Situation& found) {
        Exchanges exchanges;
        for (Pending& each : requests) exchanges.push_back(std::move(each.exchange));
        const auto making = std::make_shared<Making>(Making{std::move(requests)});
        const Query& query = making->requests.front().query;
        Reply reply = reply_to(exchanges, found.index);
        // Each daemon answers from its own copy, which is kept up to date.
        if (query.has("cached")) reply.headers = {{"x-cache", "HIT"}, {"age", "0"}};
        const Follows follows = query.route->follows;
        const bool is_about_all = follows >= Follows::hosts && follows <= Follows::all;
        if (is_about_all || follows == Follows::service) {
            const auto made = lifetime.guard(
                [this, making, found](int status) { end_making(*making, found, status); });
            reply.deliver = [deliver = reply.deliver, made](Response response) {
                const int status = response.status;
                deliver(std::move(response));
                made(status);
            };
        }
        const auto handled = query.route->handler(
            {query, body, control, found.overlay, found.services, keys, events, found.by,
             found.limits, found.index, reply, found.datacenters, tasks});
        if (!handled) reply.refuse(handled.error());
        if (making->is_done) return;
        // A drain must wait for a list that is still being made.
        for (const Pending& each : making->requests)
            note_reader(each, *found.services, 0, query.is_blocking() ? query.wait : Duration());
        if (!is_about_all) return;
        making->first_step = tasks->steps();
        pauses.begin(query.route);
    }

    void end_making(Making& making, const Situation& found, int status) {
        making.is_done = true;
        // After a refusal, a client keeps its old list.
        for (const Pending& each : making.requests)
            note_reader(each, *found.services, status == 200 ? found.index : 0);
        if (!making.first_step) return;
        pauses.end(making.requests.front().query.route, tasks->steps() - *making.first_step);
        options.on_due();
    }

    void refuse(const std::shared_ptr<Exchange>& exchange, const Failure& failure) {
        reply_to({exchange}, 0).refuse(failure);
    }

    /// `index`: 0 for an answer that has none.
    Reply reply_to(const Exchanges& exchanges, std::uint64_t index) {
        Reply reply{.index = index};
        reply.count = [kept = counters, requests = exchanges.size()](const Failure& failure) {
            (failure.status == Failure::kUnsupported ? kept->unsupported : kept->refused) +=
                requests;
        };
        reply.deliver = [exchanges](Response response) {
            if (exchanges.size() > 1 && !response.shared_body) {
                response.shared_body =
                    std::make_shared<const std::string>(std::exchange(response.body, {}));
            }
            for (const auto& exchange : exchanges) exchange->reply(response);
        };
        return reply;
    }

    // -- Waiting --

    Ticket park(Pending pending, const Situation& found) {
        const Ticket ticket = ++last_ticket;
        if (found.is_paused) paused.insert(ticket);
        subscribe(ticket, pending, found);
        deadlines.emplace(pending.until, ticket);
        waiting.emplace(ticket, std::move(pending));
        return ticket;
    }

    void subscribe(Ticket ticket, Pending& pending, const Situation& found) {
        const Follows follows = pending.query.route->follows;
        if (follows == Follows::keys) {
            waiting_for_keys.insert(ticket);
            return;
        }
        const auto wake_it = [this, ticket] { wake(ticket); };
        pending.subscription =
            follows == Follows::events
                ? control.log(found.overlay)->on_append(wake_it)
                : found.services->on_change(
                      follows == Follows::service ? pending.query.argument : "", wake_it);
    }

    Pending take(Ticket ticket) {
        Pending pending = std::move(waiting.extract(ticket).mapped());
        pending.subscription.reset();
        deadlines.erase({pending.until, ticket});
        waiting_for_keys.erase(ticket);
        woken.erase(ticket);
        // Otherwise drains would wait for a client that has gone.
        if (const auto services = followed_services.lock(); paused.erase(ticket) > 0 && services)
            note_reader(pending, *services, 0);
        return pending;
    }

    /// The answer is made later, so that changes that arrive together are seen together.
    void wake(Ticket ticket) {
        if (woken.empty()) options.on_due();
        woken.insert(ticket);
    }

    void wake_all() {
        for (const auto& [ticket, unused] : waiting) wake(ticket);
    }

    /// All requests are concerned when the overlay settles or ends.
    void follow_services(const std::shared_ptr<control::Services>& services) {
        if (followed_services.lock() == services) return;
        followed_services = services;
        wake_all();
        services_subscription = services->on_change(
            "", [this, was_settled = services->lookup().is_settled()]() mutable {
                const auto present = followed_services.lock();
                const bool is_settled = present && present->lookup().is_settled();
                if (!std::exchange(was_settled, is_settled) || !is_settled) wake_all();
            });
    }

    void follow_keys(const std::shared_ptr<control::Log>& log) {
        if (followed_log.lock() == log) return;
        followed_log = log;
        keys->change_all();
        log_subscription = log->on_append([this, &read = *log, offset = log->next()]() mutable {
            static const control::Log::Filter kAllKeys{.state_prefixes = {""}};
            while (offset < read.next()) {
                const auto page = read.read(offset, kAllKeys, kPageItemsMax, kPageBytesMax);
                offset = page.next;
                if (page.missed > 0) note_key(nullptr);
                for (const auto& item : page.items)
                    note_key(std::get_if<control::LogItem::State>(&item->what));
            }
        });
    }

    /// Null: any key may have changed.
    void note_key(const control::LogItem::State* changed) {
        const bool is_named =
            changed != nullptr && !changed->key.starts_with(control::kHashedFlagsPrefix);
        std::string key = is_named ? changed->key : "";
        // The flags of a key arrive after its value.
        if (key.starts_with(control::kFlagsPrefix)) key.erase(0, control::kFlagsPrefix.size());
        if (!is_named) keys->change_all();
        const bool is_one = is_named && keys->change(key);
        for (const Ticket ticket : waiting_for_keys) {
            const Query& query = waiting.at(ticket).query;
            if (!is_one || key.starts_with(query.argument) || waits_for_any_key(query))
                wake(ticket);
        }
    }

    void advance(Instant now) {
        for (auto each = deadlines.begin(); each != deadlines.end() && each->first <= now; ++each) {
            woken.insert(each->second);
        }
        if (pauses.advance(now)) woken.merge(std::exchange(paused, {}));
        // A thousand clients that wait for the same thing cost one answer.
        struct Group {
            std::vector<Pending> requests;
            Situation found;
        };
        std::map<std::string, Group> groups;
        for (const Ticket ticket : std::exchange(woken, {})) {
            auto found = look(now, waiting.at(ticket));
            if (found && found->is_paused) paused.insert(ticket);
            if (found && found->must_wait) continue;
            Pending pending = take(ticket);
            if (!found) {
                refuse(pending.exchange, found.error());
                continue;
            }
            Group& group = groups[pending.query.subject()];
            group.found = *std::move(found);
            group.requests.push_back(std::move(pending));
        }
        for (auto& [subject, group] : groups) answer(std::move(group.requests), {}, group.found);
    }

    control::Control& control;
    const TokenBook& tokens;
    Options options;
    Random random{options.seed};
    std::shared_ptr<KeyIndexes> keys = std::make_shared<KeyIndexes>(options.started);
    std::shared_ptr<Counters> counters = std::make_shared<Counters>();  ///< Replies outlive us.
    RecentEvents events{options.started};
    std::shared_ptr<AuditLog> audit = std::make_shared<AuditLog>(options.audit);

    Ticket last_ticket = 0;
    std::map<Ticket, Pending> waiting{};
    std::set<std::pair<Instant, Ticket>> deadlines{};
    std::set<Ticket> waiting_for_keys{};
    std::set<Ticket> woken{};
    RoutePauses pauses{};
    std::set<Ticket> paused{};  ///< They would have been answered without a pause.

    // Weak, so that they end with their overlay.
    std::weak_ptr<control::Services> followed_services{};
    std::weak_ptr<control::Log> followed_log{};
    std::shared_ptr<void> services_subscription{};
    std::shared_ptr<void> log_subscription{};

    std::shared_ptr<control::LongTasks> tasks =
        std::make_shared<control::LongTasks>(options.defer, kLongAnswersMax);
    Lifetime lifetime{};
};

Api::Api(control::Control& control, const TokenBook& tokens, Options options)
    : state_(new State{control, tokens, std::move(options)}) {}

Api::~Api() = default;

std::optional<Api::Ticket> Api::handle(Instant now, Request request,
                                       std::shared_ptr<Exchange> exchange) {
    ++state_->counters->requests;
    const auto begun = state_->begin(now, request, exchange);
    if (begun) return *begun;
    state_->refuse(exchange, begun.error());
    return std::nullopt;
}

void Api::abandon(Ticket ticket) {
    if (state_->waiting.contains(ticket)) state_->take(ticket);
}

void Api::advance(Instant now) {
    state_->advance(now);
}

Instant Api::deadline() const {
    if (!state_->woken.empty()) return Instant();
    return std::min(state_->pauses.deadline(),
                    state_->deadlines.empty() ? kNever : state_->deadlines.begin()->first);
}

void Api::check_tokens() {
    state_->wake_all();
}

void Api::close() {
    // 500 is the only status that the Go package counts as worth another try.
    const Failure ending(500, "the daemon is shutting down; ask again when it has been started");
    while (!state_->waiting.empty())
        state_->refuse(state_->take(state_->waiting.begin()->first).exchange, ending);
}

Counters Api::counters() const {
    Counters counters = *state_->counters;
    counters.waiting = state_->waiting.size();
    return counters;
}

}  // namespace grapevine::api::consul
