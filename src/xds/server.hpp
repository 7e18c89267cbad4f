#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "control/conditions.hpp"
#include "control/service_readers.hpp"
#include "xds/messages.hpp"
#include "xds/target.hpp"

namespace grapevine::xds {

/// Keeps the lists of gRPC clients current, by the protocol of xDS (gRFC A27).
///
/// A client has one stream. Each request lists all names that it wants of one type of resource,
/// and acknowledges or rejects the last response by its nonce. Listeners and clusters only repeat
/// their name, so every name gets them at once. An assignment has the addresses of a Target.
///
/// Each assignment travels in a response of its own, so a rejection concerns one name. It is sent
/// when it has changed and the client has answered the one before, so a slow client skips lists
/// and has at most one waiting for each name. Each client is a reader of its services, and its
/// acknowledgements confirm their lists.
///
/// Deviation: a request without names wants nothing. In Envoy's protocol it can want everything.
///
/// A machine (protocol/machine.hpp), without randomness. Its limits are in xds/limits.hpp.
class Server {
public:
    using Stream = std::uint64_t;
    /// Between two looks at all names, for new overlays, zones and spellings. Changes of a service
    /// do not wait for it.
    static constexpr Duration kLookPause = std::chrono::seconds(1);
    /// The same while a name waits for its overlay.
    static constexpr Duration kWaitingLookPause = std::chrono::milliseconds(100);

    struct Options {
        dns::Source source;
        std::vector<dns::Name> domains{};  ///< Of DNS. A name may end with one.
        /// A service has changed between two inputs: call `advance` soon, but not from within.
        std::function<void()> wake = [] {};
    };
    struct Send {
        Stream stream = 0;
        std::string message;
    };
    /// The client has sent something that is no request: end its stream.
    struct Refuse {
        Stream stream = 0;
    };
    using Action = std::variant<Send, Refuse>;
    struct Counters {
        std::uint64_t responses = 0;
        std::uint64_t rejections = 0;
        std::uint64_t malformed = 0;
    };

    explicit Server(Options options) : options_(std::move(options)) {}
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    void open(Stream stream, const Endpoint& from);
    /// These two only for a stream that is open.
    void receive(Instant now, Stream stream, std::string_view message);
    void close(Stream stream);

    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return look_at_; }
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

    void add_conditions(std::vector<control::Condition>& found) const;
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::size_t streams() const { return clients_.size(); }
    [[nodiscard]] std::size_t targets() const { return targets_.size(); }

private:
    /// One name of one type on one stream.
    struct Subscription {
        std::uint64_t awaited = 0;  ///< The nonce that the client has not answered yet.
        std::string rejection{};    ///< Of the last response that it has answered.
        // For assignments:
        std::shared_ptr<const std::string> sent{};
        std::uint64_t sent_index = 0;
        control::ServiceReaders::Attachment reader{};
        std::uint64_t generation = 0;  ///< Of the target, when `reader` was attached.
    };
    using Subscriptions = std::map<std::string, Subscription, std::less<>>;
    struct Client {
        Endpoint from;
        std::string who{};  ///< Empty until the first request.
        std::uint64_t nonce = 0;
        std::array<Subscriptions, kTypeUrls.size()> wanted{};
        std::array<bool, kTypeUrls.size()> is_over_limit{};
    };
    struct Followed {
        Target target;
        std::set<Stream> streams{};
    };

    void take_answer(Subscriptions& wanted, const Request& request);
    /// These follow the names of a request. True if one is new.
    bool subscribe(Instant now, Stream stream, const Request& request);
    void unsubscribe(Stream stream, Type type, std::vector<std::string_view> kept);
    void send_all(Stream stream, Type type);
    /// Reports what the client has, and sends what it lacks.
    void serve(Stream stream, const std::string& name);
    void send(Stream stream, Type type, std::string_view resources);

    Options options_;
    std::map<std::string, Followed, std::less<>> targets_;
    std::set<std::string> changed_;  ///< Names of targets.
    std::map<Stream, Client> clients_;
    std::size_t subscriptions_ = 0;
    Instant look_at_ = kNever;
    Counters counters_;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::xds
