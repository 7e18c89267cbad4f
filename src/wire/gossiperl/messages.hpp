#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"

// The messages of the old protocol as structs. FORMAT.md in this folder describes the fields and
// what a reader must tolerate. Heartbeats are Unix seconds of the sender's clock; secrets are text.
namespace grapevine::wire::gossiperl {

/// A daemon or a client announces itself.
struct Digest {
    std::string name;
    std::int32_t port = 0;  ///< Where answers go; 1 to 65535.
    std::int64_t heartbeat = 0;
    std::string id;
    std::string secret;
    friend bool operator==(const Digest&, const Digest&) = default;
};

struct DigestMember {
    std::string member_name;
    std::string member_ip;  ///< As text; "0.0.0.0" and "::": the datagram's source address.
    std::int32_t member_port = 0;
    std::int64_t member_heartbeat = 0;
    friend bool operator==(const DigestMember&, const DigestMember&) = default;
};

struct DigestAck {
    std::string name;
    std::int64_t heartbeat = 0;
    std::string reply_id;
    std::vector<DigestMember> membership;
    friend bool operator==(const DigestAck&, const DigestAck&) = default;
};

struct DigestSubscription {
    std::string event_type;
    std::string member_name;
    std::string origin;
    std::int64_t heartbeat = 0;
    friend bool operator==(const DigestSubscription&, const DigestSubscription&) = default;
};

struct DigestSubscriptions {
    std::string name;
    std::int64_t heartbeat = 0;
    std::string reply_id;
    std::vector<DigestSubscription> subscriptions;
    friend bool operator==(const DigestSubscriptions&, const DigestSubscriptions&) = default;
};

struct DigestExit {
    std::string name;
    std::int64_t heartbeat = 0;
    std::string secret;
    friend bool operator==(const DigestExit&, const DigestExit&) = default;
};

struct DigestSubscribe {
    std::string name;
    std::int64_t heartbeat = 0;
    std::string id;
    std::vector<std::string> event_types;
    std::string secret;
    friend bool operator==(const DigestSubscribe&, const DigestSubscribe&) = default;
};

struct DigestUnsubscribe {
    std::string name;
    std::int64_t heartbeat = 0;
    std::string id;
    std::vector<std::string> event_types;
    std::string secret;
    friend bool operator==(const DigestUnsubscribe&, const DigestUnsubscribe&) = default;
};

struct DigestSubscribeAck {
    std::int64_t heartbeat = 0;
    std::string reply_id;
    std::vector<std::string> event_types;
    friend bool operator==(const DigestSubscribeAck&, const DigestSubscribeAck&) = default;
};

struct DigestUnsubscribeAck {
    std::int64_t heartbeat = 0;
    std::string reply_id;
    std::vector<std::string> event_types;
    friend bool operator==(const DigestUnsubscribeAck&, const DigestUnsubscribeAck&) = default;
};

struct DigestEvent {
    std::string event_type;
    std::string event_object;
    std::int64_t heartbeat = 0;
    friend bool operator==(const DigestEvent&, const DigestEvent&) = default;
};

struct DigestForwardedAck {
    std::string name;
    std::string reply_id;
    std::string secret;
    friend bool operator==(const DigestForwardedAck&, const DigestForwardedAck&) = default;
};

/// No implementation sends it; defined so that it can be dropped by name.
struct DigestError {
    std::string name;
    std::int64_t heartbeat = 0;
    std::int32_t error_code = 0;
    std::string error_entity;
    std::string error_entity_name;
    std::string error_message;
    std::string reply_id;
    friend bool operator==(const DigestError&, const DigestError&) = default;
};

/// A message of an application: any other payload type. Daemons forward it unchanged, so it keeps
/// the received envelope.
struct Application {
    std::string type;
    /// The envelope struct up to and including its STOP byte, as it is forwarded.
    std::shared_ptr<const Bytes> envelope;
    /// The decoded `bin_payload`: the bytes of the application's struct.
    std::shared_ptr<const Bytes> payload;
};

using Message = std::variant<Digest, DigestAck, DigestSubscriptions, DigestExit, DigestSubscribe,
                             DigestUnsubscribe, DigestSubscribeAck, DigestUnsubscribeAck,
                             DigestEvent, DigestForwardedAck, DigestError, Application>;

/// The payload types that daemons and clients use among themselves, in the order of `Message`,
/// whose last alternative is everything else.
inline constexpr std::array<std::string_view, 11> kInternalTypes = {
    "digest",          "digestAck",          "digestSubscriptions", "digestExit",
    "digestSubscribe", "digestUnsubscribe",  "digestSubscribeAck",  "digestUnsubscribeAck",
    "digestEvent",     "digestForwardedAck", "digestError"};
static_assert(std::variant_size_v<Message> == kInternalTypes.size() + 1);
static_assert(std::is_same_v<std::variant_alternative_t<1, Message>, DigestAck>);
static_assert(std::is_same_v<std::variant_alternative_t<5, Message>, DigestUnsubscribe>);
static_assert(std::is_same_v<std::variant_alternative_t<10, Message>, DigestError>);

/// One envelope.
struct Letter {
    std::string id;  ///< Of the envelope: usually a UUID; not interpreted.
    Message message;
};

/// The payload type of a message: "digestAck", or the application's own.
std::string_view payload_type(const Message& message);

/// True for kInternalTypes.
bool is_internal_type(std::string_view payload_type);

/// True for member_in, member_quarantine, member_unreachable, member_drop, member_out and
/// member_rejoin. Clients may subscribe to these events; they are never sent to another daemon.
bool is_member_event(std::string_view event_type);

}  // namespace grapevine::wire::gossiperl
