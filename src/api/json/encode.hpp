#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/auth/logins.hpp"
#include "api/auth/token_book.hpp"
#include "api/json/answer_fields.hpp"
#include "client/log_reader.hpp"
#include "control/control.hpp"

// What answers contain. `encode(view)` makes one line of JSON of whatever `add_fields` takes; the
// schemas of the OpenAPI document come from the same functions.
namespace grapevine::api {

void add_fields(AnswerFields& to, const control::InfoView& info);
void add_fields(AnswerFields& to, const control::Condition& condition);
void add_fields(AnswerFields& to, const control::OverlayView& overlay);
void add_fields(AnswerFields& to, const std::vector<control::OverlayView>& overlays);
void add_fields(AnswerFields& to, const control::OverlaySpec& spec);

void add_fields(AnswerFields& to, const control::MemberView& member);
void add_member_name(AnswerFields& to, std::string_view id, std::string_view name);
/// `matched` is larger than the list if a limit cut it.
void add_fields(AnswerFields& to, const std::vector<control::MemberView>& members,
                std::size_t matched);
void add_fields(AnswerFields& to, const control::RoundTripView& view);
void add_fields(AnswerFields& to, const control::ReachabilityView& view);
void add_fields(AnswerFields& to, const control::TopologyView& view);
void add_fields(AnswerFields& to, const control::RecordView& record);
void add_fields(AnswerFields& to, const control::KeyValue& item);

void add_fields(AnswerFields& to, const control::PublishReceipt& receipt);
void add_fields(AnswerFields& to, const control::TraceView& view);
void add_fields(AnswerFields& to, const control::StateEntryView& entry);
void add_fields(AnswerFields& to, const control::StatePage& page);

void add_fields(AnswerFields& to, const control::TableView& view);
void add_fields(AnswerFields& to, const control::AggregateSpec& spec);
void add_fields(AnswerFields& to, const control::AggregateView& view);
void add_fields(AnswerFields& to, const std::vector<control::AggregateView>& views);
void add_fields(AnswerFields& to, const control::EstimateView& view);
void add_fields(AnswerFields& to, const control::QueryMember& member);
void add_fields(AnswerFields& to, const control::QueryAnswer& answer);
void add_fields(AnswerFields& to, const control::QueryEnd& end);
void add_fields(AnswerFields& to, const std::vector<control::QueryAnswer>& answers,
                const control::QueryEnd& end);
void add_fields(AnswerFields& to, const control::QueryCall& call);
void add_fields(AnswerFields& to, const control::GroupView& group);
void add_fields(AnswerFields& to, const control::GroupView::Host& host);
void add_fields(AnswerFields& to, const control::JobView::Failure& failure);
void add_fields(AnswerFields& to, const control::JobView& job);
void add_fields(AnswerFields& to, const control::JobList& list);

void add_fields(AnswerFields& to, const control::KeysView& view);
void add_fields(AnswerFields& to, const control::WipeView& wipe);
void add_fields(AnswerFields& to, const std::vector<control::WipeView>& wipes);
void add_fields(AnswerFields& to, const control::DecisionView& decision);
void add_fields(AnswerFields& to, const std::vector<control::DecisionView>& decisions);
void add_fields(AnswerFields& to, const control::RolloutView& view);
void add_fields(AnswerFields& to, const control::SummaryView& view);

void add_fields(AnswerFields& to, const control::ServiceSpec& spec);
void add_fields(AnswerFields& to, const control::ServiceInstance& instance);
void add_fields(AnswerFields& to, const control::OwnService& service);

void add_fields(AnswerFields& to, const TokenEntry& entry);
/// With the token itself, which only the answer to its creation contains.
void add_fields(AnswerFields& to, const TokenEntry& entry, const std::string& token);
void add_fields(AnswerFields& to, const std::vector<TokenEntry>& entries);

struct LoginOffer {
    std::string code;
};
void add_fields(AnswerFields& to, const LoginOffer& offer);
void add_fields(AnswerFields& to, const Logins::Login& login);

// Rows of SQL have a number format of their own, so they are not made by `add_fields`.
[[nodiscard]] std::string encode(const control::TableView& view);
[[nodiscard]] std::string encode(const control::AggregateView& view);
[[nodiscard]] std::string encode(const std::vector<control::AggregateView>& views);

/// The id of an event, from what has its parts.
template <typename Event>
[[nodiscard]] std::string event_id(const Event& event) {
    return std::string(control::EventIdText(event).view());
}

// -- Streams --

/// One item of a stream. `json` is complete; `kind` and `cursor` are also in it.
struct StreamItem {
    std::string kind;    ///< event, gap, member, record, state, missed, ...
    std::string cursor;  ///< Where a reader continues after this item.
    std::string json;
};

/// Appends the JSON of an item to `text`. Names the `subscription` if there is one. Returns the
/// kind of the item, as a view into `text`.
std::string_view append_item(std::string& text, const control::LogItem& item,
                             std::string_view cursor, std::optional<std::string_view> subscription);

[[nodiscard]] StreamItem encode_missed(const client::Missed& missed, std::string_view cursor,
                                       std::optional<std::string_view> subscription);

/// {"items": [...], "next": cursor}
[[nodiscard]] std::string encode_page(const std::vector<StreamItem>& items,
                                      std::string_view next_cursor);

// Messages of a WebSocket, and the last item of a stream.
[[nodiscard]] std::string encode_ended(std::string_view reason);
[[nodiscard]] std::string encode_heartbeat();
[[nodiscard]] std::string encode_subscribed(std::string_view id, std::string_view cursor);
[[nodiscard]] std::string encode_unsubscribed(std::string_view id);
[[nodiscard]] std::string encode_published(std::string_view id,
                                           const control::PublishReceipt& receipt);
/// `problem` is JSON.
[[nodiscard]] std::string encode_error(std::string_view id, std::string_view problem);

}  // namespace grapevine::api
