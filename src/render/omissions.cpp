#include "render/omissions.hpp"

#include <fmt/core.h>

#include "base/subnet.hpp"
#include "render/limits.hpp"
#include "render/model.hpp"

namespace grapevine::render {
namespace {

/// Whether `name` stands in `text`, and not as a part of a longer host name or of a path.
bool mentions(std::string_view text, std::string_view name) {
    constexpr std::string_view kBefore = " \t\n\"'[=";
    constexpr std::string_view kAfter = " \t\n\"']:,";
    for (auto at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1)) {
        const std::size_t end = at + name.size();
        if (at > 0 && kBefore.contains(text[at - 1]) &&
            (end == text.size() || kAfter.contains(text[end]))) {
            return true;
        }
    }
    return false;
}

}  // namespace

Faults Omissions::refused(const View& view) const {
    Faults faults;
    if (refused_names_.empty()) return faults;
    for (const json::value* row : view.rows(Kind::service)) {
        const auto found = refused_names_.find(string_at(*row, "address"));
        if (found != refused_names_.end())
            faults.emplace(id_of(Kind::service, *row), found->second);
    }
    return faults;
}

void Omissions::add(const View& view, const Selections& reads, const Faults& faults) {
    for (const auto& [id, why] : faults) {
        const json::value& row = view.find(Kind::service, id);
        if (!selects_instance(reads, row)) continue;
        left_out_.emplace(fmt::format("{} on {}", string_at(row, "id"), string_at(row, "host")),
                          why);
    }
}

bool Omissions::blame(const View& view, const Selections& reads, const Refusal& failure,
                      Instant now) {
    const std::size_t count = refused_names_.size();
    for (const json::value* row : view.rows(Kind::service)) {
        const std::string address = string_at(*row, "address");
        if (address.empty() || parse_address(address) || !mentions(failure.message, address) ||
            !selects_instance(reads, *row)) {
            continue;
        }
        refused_names_.emplace(address,
                               Refusal{.message = failure.message,
                                       .cure = fmt::format("make '{}' resolve on this host, or "
                                                           "register another address",
                                                           address)});
    }
    if (refused_names_.size() == count) return false;
    retry_at_ = now + kRefusedNameRetry;
    return true;
}

bool Omissions::is_retry_due(Moment& moment) {
    if (!moment.has_come(retry_at_)) return false;
    retry_at_ = kNever;
    refused_names_.clear();
    return true;
}

std::optional<Refusal> Omissions::summary() const {
    if (left_out_.empty()) return std::nullopt;
    std::string names;
    std::size_t count = 0;
    for (const auto& [name, why] : left_out_) {
        if (count++ < kCausesMax) names += (names.empty() ? "" : ", ") + name;
    }
    if (count > kCausesMax) names += fmt::format(" and {} more", count - kCausesMax);
    const Refusal& first = left_out_.begin()->second;
    return Refusal{.message = fmt::format("{} {} left out: {}", names, count == 1 ? "is" : "are",
                                          first.message),
                   .cure = first.cure};
}

}  // namespace grapevine::render
