#pragma once

#include "render/context.hpp"

namespace grapevine::render {

/// Whether lists drop the instances that this host has lost while it is isolated.
enum class Losses : std::uint8_t { shown, hidden };

/// After `busy`.
inline constexpr Duration kModelRetry = std::chrono::milliseconds(250);

/// The sorted lists that `reads` select, by their names. `slots` has the owner of each slot by the
/// name of the list, and is updated. The instances of `left_out` are in no list.
///
/// Refuses as `conflict` if a list is shorter than its minimum or longer than its maximum, and as
/// `busy` while numbers are being assigned. A list that `left_out` empties counts as too short.
Outcome<json::object> lists_of(Context& context, const Selections& reads, json::object& slots,
                               const Faults& left_out = {}, Losses losses = Losses::shown);

/// Gives a list of this template, for which no `minimum` is written, its rule for being empty.
void choose_when_empty(const TemplateSpec& spec, Selection& read);

/// What the template sees: these lists, `self` and `env`.
json::value model_of(const TemplateSpec& spec, json::object lists, const View& view);

/// Whether each tag of the template has a name that its model can have. Needs no daemon.
Outcome<void> check_tags(const TemplateSpec& spec);

/// Whether one of these lists has the instance `row`.
bool selects_instance(const Selections& reads, const json::value& row);

/// Whether `change` can alter one of these lists.
bool concerns(const Change& change, const Selections& reads);

}  // namespace grapevine::render
