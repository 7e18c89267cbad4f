#include "render/causes.hpp"

#include <fmt/core.h>
#include <utility>

#include "render/limits.hpp"

namespace grapevine::render {
namespace {

std::string changed_subject(const Change& change) {
    const json::value& row = change.after.is_null() ? change.before : change.after;
    if (change.kind == Kind::keys) return fmt::format("the key {}", string_at(row, "key"));
    if (change.kind == Kind::problems) return "the problems";
    if (change.choice && row.is_null())
        return fmt::format("the choice of {}", change.choice->service);
    if (change.kind == Kind::members) return string_at(row, "name");
    return fmt::format("{} on {}", string_at(row, "name"), string_at(row, "host"));
}

}  // namespace

void Causes::note(const Change& change) {
    // A number is assigned because a member has joined, so the member is the cause.
    if (string_at(change.after, "key").starts_with("render/numbers/")) return;
    const std::string subject = changed_subject(change);
    if (by_subject_.size() == kCausesMax && !by_subject_.contains(subject)) {
        ++unnamed_;
        return;
    }
    auto& [what, is_taken] = by_subject_[subject];
    is_taken = false;
    if (!change.record_key.empty()) {
        what = fmt::format("changed {}", change.record_key);
    } else if (value_at(change.before, "status") != value_at(change.after, "status")) {
        what = fmt::format("is {}",
                           change.after.is_null() ? "removed" : string_at(change.after, "status"));
    }
}

std::string Causes::take() {
    std::string all;
    for (auto& [subject, cause] : by_subject_) {
        all += fmt::format("{}{} {}", all.empty() ? "" : ", ", subject, cause.what);
        cause.is_taken = true;
    }
    unnamed_taken_ = unnamed_;
    if (unnamed_ > 0) all += all.empty() ? "more has changed" : ", and more";
    return all;
}

void Causes::forget_taken() {
    std::erase_if(by_subject_, [](const auto& entry) { return entry.second.is_taken; });
    unnamed_ -= std::exchange(unnamed_taken_, 0);
}

}  // namespace grapevine::render
