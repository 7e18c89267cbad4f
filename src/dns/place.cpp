#include "dns/place.hpp"

#include <algorithm>
#include <utility>

#include "control/services_lookup.hpp"

namespace grapevine::dns {
namespace {

/// For a name whose first label behind the form is no overlay, but may be a zone.
std::expected<Place, Code> place_in_zone(const Source& source, Subject subject,
                                         std::size_t labels) {
    const std::string& label = subject.suffix.front();
    subject.suffix = subject.suffix.subspan(1);
    subject.overlay = to_text(subject.suffix.first(subject.suffix.size() - labels));
    auto services = source(subject.overlay);
    if (!services && services.error().code == Refusal::Code::unavailable)
        return std::unexpected(Code::server_failure);
    if (!services || (*services)->lookup().zone_label().empty())
        return std::unexpected(Code::no_such_name);
    const control::ServiceLookup& lookup = (*services)->lookup();
    if (!lookup.is_settled()) return std::unexpected(Code::server_failure);
    const auto zone = std::ranges::find(lookup.zones(), label, control::dns_label);
    if (zone == lookup.zones().end())
        return std::unexpected(lookup.is_partial() ? Code::server_failure : Code::no_such_name);
    subject.policy = control::Policy::of_zone(*zone);
    return Place{std::move(subject), *std::move(services)};
}

}  // namespace

std::expected<Place, Code> overlay_of(const Source& source, const Name& name, std::size_t labels) {
    const auto in_its_overlay = [&](Subject subject) -> std::expected<Place, Code> {
        auto services = source(subject.overlay);
        if (services) return Place{std::move(subject), *std::move(services)};
        const bool may_exist =
            subject.overlay.empty() || services.error().code == Refusal::Code::unavailable;
        return std::unexpected(may_exist ? Code::server_failure : Code::no_such_name);
    };
    const auto is_decided = [](const auto& place) {
        return place || place.error() != Code::no_such_name;
    };
    // An overlay wins over a zone or a word of the same name, as before these had a meaning.
    const Subject subject = subject_of(name, labels);
    if (auto place = in_its_overlay(subject); is_decided(place)) return place;
    auto in_zone = place_in_zone(source, subject, labels);
    if (in_zone) return in_zone;
    const auto with_policy = subject_with_policy(name, labels);
    auto place = with_policy ? in_its_overlay(*with_policy) : std::move(in_zone);
    // In web.service.one, "one" is an overlay or a zone, even if this host has none of that name.
    const bool has_other_form = subject.kind != Subject::Kind::parent ||
                                (with_policy && with_policy->kind != Subject::Kind::parent);
    if (place || has_other_form) return place;
    const auto drawn = drawn_subject(name, labels);
    return drawn ? in_its_overlay(*drawn) : place;
}

}  // namespace grapevine::dns
