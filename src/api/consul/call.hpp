#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/auth/write_limits.hpp"
#include "api/consul/failure.hpp"
#include "api/consul/filter.hpp"
#include "api/consul/key_indexes.hpp"
#include "api/consul/recent_events.hpp"
#include "api/http.hpp"
#include "api/json/long_list.hpp"
#include "control/choice/choice.hpp"
#include "control/control.hpp"
#include "control/services_lookup.hpp"

// Routes of Consul's API, and what their handlers get.
namespace grapevine::api::consul {
namespace json = boost::json;

struct Call;

/// The changes that raise the index of an answer, and end a blocking query for it.
enum class Follows : std::uint8_t {
    nothing,
    service,  ///< The one in the path.
    hosts,    ///< This and the next two: control::ServiceIndexes.
    registrations,
    all,
    keys,         ///< The key or prefix in the path.
    own_service,  ///< The one in the path. Its readers wait on its hash, and not on an index.
    events,
};

struct Route {
    std::string_view method;
    /// Below /v1/. One that ends with a slash takes the rest of the path as its argument.
    std::string_view path;
    /// Either fails, or answers `Call::reply` once, now or later.
    Attempt<void> (*handler)(const Call&);
    Follows follows = Follows::nothing;
    /// An entry of the answer, if the route takes a filter.
    json::value (*sample)() = nullptr;
};

std::span<const Route> agent_routes();
std::span<const Route> catalog_routes();
std::span<const Route> kv_routes();
std::span<const Route> event_routes();
std::span<const Route> coordinate_routes();

/// What method and target of a request ask for. Unknown keys are ignored, as Consul does it.
struct Query {
    /// Refuses unknown routes, invalid values, and what Grapevine does not support.
    static Attempt<Query> read(const Request& request);

    [[nodiscard]] bool has(std::string_view key) const;
    /// The first one; empty if there is none.
    [[nodiscard]] std::string value(std::string_view key) const;
    /// Those that are not empty.
    [[nodiscard]] std::vector<std::string> values(std::string_view key) const;
    /// True for a key without a value.
    [[nodiscard]] Attempt<bool> truth(std::string_view key) const;
    [[nodiscard]] bool is_read() const { return route->method == "GET"; }
    /// Equal for reads with equal answers.
    [[nodiscard]] std::string subject() const;
    /// The argument is the beginning of keys.
    [[nodiscard]] bool is_prefix() const { return has("recurse") || has("keys"); }
    /// The client has an answer, and waits for another one.
    [[nodiscard]] bool is_blocking() const {
        return route->follows == Follows::own_service ? !value("hash").empty() : index != 0;
    }

    const Route* route = nullptr;
    std::string argument;
    Headers parameters;
    std::uint64_t index = 0;  ///< Of the answer that the client has; 0: none.
    Duration wait{};
    Filter filter;
};

/// The methods that the path of the request takes: "GET, PUT".
[[nodiscard]] Attempt<std::string> methods_of(const Request& request);

/// The names of the services that equal `name` without regard to case. If no service matches, the
/// result is `name` itself.
[[nodiscard]] std::vector<std::string> spellings_of(const control::ServiceLookup& lookup,
                                                    const std::string& name);

/// Valid UTF-8, although other members choose names and metadata.
[[nodiscard]] std::string text_of(const json::value& value);

/// Answers one request, or several equal ones. May be kept after the handler has returned.
struct Reply {
    void document(const json::value& value, int status = 200) const;
    /// JSON that other requests get too.
    void shared(std::shared_ptr<const std::string> json) const;
    /// The same with a LongList of entries in brackets.
    void list(control::LongTasks& tasks, LongList::Fill fill) const;
    void text(std::string body, int status = 200) const;
    void refuse(const Failure& failure) const;
    /// An empty answer, or the refusal.
    void operator()(const Outcome<void>& done) const;
    /// Adds the index and the headers.
    void send(Response response) const;

    std::uint64_t index = 0;  ///< 0 for an answer that has none.
    Headers headers{};
    std::function<void(Response)> deliver{};
    std::function<void(const Failure&)> count{};
};

/// What a request sees as datacenters.
struct Datacenters {
    std::string overlay;
    std::string zone_label{};  ///< Empty: the overlay is the only one.
    std::string asked{};       ///< The one that the request is about; empty: all.

    /// Hosts without a zone are in the datacenter of the overlay's name.
    [[nodiscard]] std::string of(const control::ServiceHost& host) const {
        const std::string_view zone = control::zone_of(host.labels, zone_label);
        return zone.empty() ? overlay : std::string(zone);
    }
    [[nodiscard]] bool has(const control::ServiceHost& host) const {
        return asked.empty() || of(host) == asked;
    }
};

/// One request, while its handler runs.
struct Call {
    [[nodiscard]] const control::ServiceLookup& lookup() const { return services->lookup(); }
    [[nodiscard]] Attempt<control::ServiceHost> own_host() const;

    const Query& query;
    const std::string& body;
    control::Control& control;
    const std::string& overlay;
    std::shared_ptr<control::Services> services;
    std::shared_ptr<const KeyIndexes> keys;
    const RecentEvents& events;
    const control::Registrar& by;
    const WriteLimits& limits;
    std::uint64_t index = 0;  ///< Of the answer.
    Reply reply;
    Datacenters datacenters{};
    std::weak_ptr<control::LongTasks> tasks{};  ///< They end with the API.

    /// A copy for the later steps of an answer, which must run as one of `tasks`.
    [[nodiscard]] std::shared_ptr<const Call> kept() const;
};

}  // namespace grapevine::api::consul
