/// What applications give to the client and get from it. Payloads and values are any bytes.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

namespace grapevine {

using Duration = std::chrono::milliseconds;
using Strings = std::vector<std::string>;
using StringMap = std::map<std::string, std::string>;

struct Error : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// The daemon has refused a request, which has changed nothing.
struct Refused : Error {
    using Error::Error;
    int status = 0;
    std::string detail, cure, field;
    Duration retry_after{};
};

/// No daemon has answered, or the daemon does not know the outcome.
struct Unavailable : Error {
    explicit Unavailable(const std::string& why, bool sent = false) : Error(why), was_sent(sent) {}
    bool was_sent;  ///< The request may have had its effect.
};

/// The application has closed the client, or this part of it.
struct Closed : Error {
    using Error::Error;
};

/// For Lookup::call: the request has not reached the instance, so another one may get it.
struct NotSent : Error {
    using Error::Error;
};

/// For Lookup::call: the instance has not answered. The request may have had its effect.
struct NoAnswer : Error {
    using Error::Error;
};

/// The list of the service is current, and empty.
struct NoInstance : Error {
    using Error::Error;
};

/// Events of a Publisher that have failed for one cause. It numbers its events from 0.
struct PublishFailure {
    std::uint64_t first = 0, last = 0;
    std::string cause{};
    bool was_sent = false;  ///< They may have been published.
    int status = 0;         ///< This and `field` are set if the daemon has refused them.
    std::string field{};
};

/// Has all failures of a Publisher since its last flush, in order.
struct PublishFailed : Error {
    PublishFailed(const std::string& why, std::vector<PublishFailure> all)
        : Error(why), failures(std::move(all)) {}
    std::vector<PublishFailure> failures;
};

/// What is empty comes from GRAPEVINE_URL, GRAPEVINE_TOKEN and so on, or from the daemon's files.
struct Options {
    std::string overlay{}, url{}, token{}, token_file{};
    std::string state{};       ///< The daemon's state folder; then only GRAPEVINE_OVERLAY is read.
    std::string ca{};          ///< A PEM file with the certificate authorities to trust.
    Duration timeout{30'000};  ///< How long a call waits for a daemon that is away or busy.
    /// Gets the failures in the background, in any thread. Without it they go to stderr.
    std::function<void(const std::string&)> on_error{};
};

/// What a subscription follows. If it names nothing, also with empty lists: all events.
struct Filter {
    Strings topics{};  ///< Patterns, such as "orders.*" or "orders.>".
    bool members = false, records = false;
    Strings keys{}, services{};  ///< Keys are prefixes.
    std::string cursor{};
    bool from_oldest = false;
};

/// A test that the daemon repeats. Empty and zero values select the daemon's defaults.
struct Check {
    std::string type{};  ///< http, tcp, ttl or process
    std::string target{}, name{}, method{};
    StringMap headers{};
    bool insecure = false;
    Duration interval{}, timeout{}, ttl{}, remove_after{};
    int rise = 0, fall = 0;
};

enum class Health : std::uint8_t { passing, warning, critical };

/// An instance to register. Only the name is required.
struct Service {
    std::string name{};
    int port = 0;
    std::string id{}, address{};
    Strings tags{};
    StringMap metadata{};
    int weight = 0;
    Health status = Health::passing;
    std::vector<Check> checks{};
    int needs = 0;
    std::string policy{};
    bool external = false;
};

struct Instance {
    std::string id, name, address, status, host, host_id;
    int port = 0, weight = 0;
    Strings tags;
    StringMap metadata, labels;
    bool is_available = false, is_avoided = false;
    std::optional<std::chrono::microseconds> rtt;
    std::string endpoint() const;  ///< Such as [fd00::7]:80. Without a port it is the address.
    std::string url() const;       ///< Such as http://[fd00::7]:80, without a path.
};

/// Programs on one host that use a service. The state is confirmed, assumed, behind or refused.
struct Reader {
    std::string host, kind, who, state, reason;
    int count = 0;
};

struct DrainResult {
    bool is_confirmed = false;
    std::vector<Reader> readers, behind;  ///< Those behind may still send requests.
};

struct Member {
    std::string id, name, status;
    Strings addresses;
    StringMap labels;
    bool is_self = false;
};

/// A key of the shared map. Its type is value, counter or set.
struct Entry {
    std::string key, type, version, value;
    /// Of a set: all its elements. Writes and subscriptions list only 1,024 of them.
    std::int64_t count = 0;
    Strings elements;
};

struct Event {
    std::string id, topic, payload, publisher;
    std::int64_t sequence = 0;
    std::chrono::sys_time<Duration> published_at;
};

/// These events of a publisher are lost. Their topics are unknown.
struct Gap {
    std::string publisher;
    std::int64_t first = 0, last = 0;
};

/// Items may be missing here: read members, records and keys again if you keep a copy.
struct Missed {
    std::string reason;
};

struct MemberChange {
    std::string kind;
    Member member;
};

struct RecordChange {
    std::string member;
    std::map<std::string, std::optional<std::string>> changes;  ///< No value: deleted.
};

struct KeyChange {
    std::string key;
    std::optional<Entry> entry;  ///< None: deleted.
};

struct ServiceChange {
    std::string kind;
    Instance instance;
};

using Item = std::variant<Event, Gap, Missed, MemberChange, RecordChange, KeyChange, ServiceChange>;

struct Query {
    std::string sender, payload;
    std::stop_token stop;  ///< Requested when the handler is closed.
};

struct Answer {
    std::string member, payload;
};

struct QueryResult {
    std::vector<Answer> answers;
    StringMap missing;  ///< The members that should have answered, each with the reason.
};

}  // namespace grapevine
