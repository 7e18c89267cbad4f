#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "base/fields.hpp"
#include "base/limits.hpp"
#include "wire/gossiperl/messages.hpp"
#include "wire/gossiperl/thrift/gossiperl_types.h"
#include "wire/limits.hpp"

// Translates between the structs that thrift-compiler makes and ours. Only the codec includes it,
// so that libthrift stays in this folder. `fields` names the fields of each message once;
// `FromThrift` and `ToThrift` are the two directions.
namespace grapevine::wire::gossiperl {

/// In the order of `Message`, whose last alternative is no struct of ours.
using ThriftStructs =
    std::tuple<thrift::Digest, thrift::DigestAck, thrift::DigestSubscriptions, thrift::DigestExit,
               thrift::DigestSubscribe, thrift::DigestUnsubscribe, thrift::DigestSubscribeAck,
               thrift::DigestUnsubscribeAck, thrift::DigestEvent, thrift::DigestForwardedAck,
               thrift::DigestError>;

/// Takes the texts out of the Thrift struct. Notices a text longer than `kOldTextBytesMax`, a list
/// longer than `kOldListMax` and a port outside 1 to 65535.
class FromThrift {
public:
    void text(std::string_view field, std::string& theirs, std::string& ours) {
        require(field, theirs.size() <= kOldTextBytesMax, Error::Code::over_limit);
        ours = std::move(theirs);
    }
    void number(auto theirs, auto& ours) { ours = theirs; }
    void port(std::string_view field, std::int32_t theirs, std::int32_t& ours) {
        require(field, theirs >= 1 && theirs <= 65'535, Error::Code::malformed);
        ours = theirs;
    }
    /// `each` translates an item. The codec has refused longer lists before they were allocated;
    /// the check here is what callers rely on.
    template <typename Item>
    void list(std::string_view field, auto& theirs, std::vector<Item>& ours, auto each) {
        require(field, theirs.size() <= kOldListMax, Error::Code::over_limit);
        if (error_) return;
        ours.reserve(theirs.size());
        for (auto& item : theirs) each(item, ours.emplace_back());
    }

    [[nodiscard]] const std::optional<Error>& error() const { return error_; }

private:
    void require(std::string_view field, bool holds, Error::Code code) {
        if (!holds && !error_) error_ = Error{code, field, 0};
    }

    std::optional<Error> error_;
};

class ToThrift {
public:
    void text(std::string_view /*field*/, std::string& theirs, const std::string& ours) {
        theirs = ours;
    }
    void number(auto& theirs, auto ours) { theirs = ours; }
    void port(std::string_view /*field*/, std::int32_t& theirs, std::int32_t ours) {
        theirs = ours;
    }
    template <typename Item>
    void list(std::string_view /*field*/, std::vector<Item>& theirs, const auto& ours, auto each) {
        theirs.reserve(ours.size());
        for (const auto& item : ours) each(theirs.emplace_back(), item);
    }
};

void event_types(auto& way, std::string_view field, auto& theirs, auto& ours) {
    way.list(field, theirs.event_types, ours.event_types,
             [&](auto& from, auto& to) { way.text(field, from, to); });
}

void fields(auto& way, thrift::Digest& theirs, Of<Digest> auto& ours) {
    way.text("digest.name", theirs.name, ours.name);
    way.port("digest.port", theirs.port, ours.port);
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digest.id", theirs.id, ours.id);
    way.text("digest.secret", theirs.secret, ours.secret);
}

void fields(auto& way, thrift::DigestAck& theirs, Of<DigestAck> auto& ours) {
    way.text("digestAck.name", theirs.name, ours.name);
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digestAck.reply_id", theirs.reply_id, ours.reply_id);
    way.list("digestAck.membership", theirs.membership, ours.membership, [&](auto& from, auto& to) {
        way.text("digestAck.membership.member_name", from.member_name, to.member_name);
        way.text("digestAck.membership.member_ip", from.member_ip, to.member_ip);
        way.port("digestAck.membership.member_port", from.member_port, to.member_port);
        way.number(from.member_heartbeat, to.member_heartbeat);
    });
}

void fields(auto& way, thrift::DigestSubscriptions& theirs, Of<DigestSubscriptions> auto& ours) {
    way.text("digestSubscriptions.name", theirs.name, ours.name);
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digestSubscriptions.reply_id", theirs.reply_id, ours.reply_id);
    constexpr std::string_view kItem = "digestSubscriptions.subscriptions";
    way.list(kItem, theirs.subscriptions, ours.subscriptions, [&](auto& from, auto& to) {
        way.text(kItem, from.event_type, to.event_type);
        way.text(kItem, from.member_name, to.member_name);
        way.text(kItem, from.origin, to.origin);
        way.number(from.heartbeat, to.heartbeat);
    });
}

void fields(auto& way, thrift::DigestExit& theirs, Of<DigestExit> auto& ours) {
    way.text("digestExit.name", theirs.name, ours.name);
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digestExit.secret", theirs.secret, ours.secret);
}

void fields(auto& way, thrift::DigestSubscribe& theirs, Of<DigestSubscribe> auto& ours) {
    way.text("digestSubscribe.name", theirs.name, ours.name);
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digestSubscribe.id", theirs.id, ours.id);
    event_types(way, "digestSubscribe.event_types", theirs, ours);
    way.text("digestSubscribe.secret", theirs.secret, ours.secret);
}

void fields(auto& way, thrift::DigestUnsubscribe& theirs, Of<DigestUnsubscribe> auto& ours) {
    way.text("digestUnsubscribe.name", theirs.name, ours.name);
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digestUnsubscribe.id", theirs.id, ours.id);
    event_types(way, "digestUnsubscribe.event_types", theirs, ours);
    way.text("digestUnsubscribe.secret", theirs.secret, ours.secret);
}

void fields(auto& way, thrift::DigestSubscribeAck& theirs, Of<DigestSubscribeAck> auto& ours) {
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digestSubscribeAck.reply_id", theirs.reply_id, ours.reply_id);
    event_types(way, "digestSubscribeAck.event_types", theirs, ours);
}

void fields(auto& way, thrift::DigestUnsubscribeAck& theirs, Of<DigestUnsubscribeAck> auto& ours) {
    way.number(theirs.heartbeat, ours.heartbeat);
    way.text("digestUnsubscribeAck.reply_id", theirs.reply_id, ours.reply_id);
    event_types(way, "digestUnsubscribeAck.event_types", theirs, ours);
}

void fields(auto& way, thrift::DigestEvent& theirs, Of<DigestEvent> auto& ours) {
    way.text("digestEvent.event_type", theirs.event_type, ours.event_type);
    way.text("digestEvent.event_object", theirs.event_object, ours.event_object);
    way.number(theirs.heartbeat, ours.heartbeat);
}

void fields(auto& way, thrift::DigestForwardedAck& theirs, Of<DigestForwardedAck> auto& ours) {
    way.text("digestForwardedAck.name", theirs.name, ours.name);
    way.text("digestForwardedAck.reply_id", theirs.reply_id, ours.reply_id);
    way.text("digestForwardedAck.secret", theirs.secret, ours.secret);
}

void fields(auto& way, thrift::DigestError& theirs, Of<DigestError> auto& ours) {
    way.text("digestError.name", theirs.name, ours.name);
    way.number(theirs.heartbeat, ours.heartbeat);
    way.number(theirs.error_code, ours.error_code);
    way.text("digestError.error_entity", theirs.error_entity, ours.error_entity);
    way.text("digestError.error_entity_name", theirs.error_entity_name, ours.error_entity_name);
    way.text("digestError.error_message", theirs.error_message, ours.error_message);
    way.text("digestError.reply_id", theirs.reply_id, ours.reply_id);
}

}  // namespace grapevine::wire::gossiperl
