// Estimates that we begin or take part in. See node.hpp and aggregate/aggregates.hpp.

#include <cmath>

#include "base/overloaded.hpp"
#include "base/text.hpp"
#include "protocol/node.hpp"

namespace grapevine::protocol {

bool Node::settle_aggregates() {
    return drain(aggregates_,
                 Overloaded{
                     [&](Aggregates::Send& send) { post_to_peer(send.to, std::move(send.step)); },
                     [&](const Aggregates::Estimate& told) { outbox_.push(told); },
                 });
}

/// The value of this key in our own record, if it is only a number.
std::optional<double> Node::own_number(std::string_view key) const {
    const std::string* text = records_.value(membership_.self(), key);
    const auto number = text == nullptr ? std::nullopt : parse_number<double>(*text);
    return number && std::isfinite(*number) ? number : std::nullopt;
}

}  // namespace grapevine::protocol
