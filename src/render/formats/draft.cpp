#include "render/formats/draft.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "render/values.hpp"

namespace grapevine::render {

Draft::Draft(Format format, Frame frame, Findings& findings)
    : format_(format), frame_(std::move(frame)), findings_(findings), outline_(frame_.before) {}

void Draft::add_text(std::string_view text) {
    text_ += text;
    outline_ += text;
}

void Draft::add_value(const Tag& tag, std::string value) {
    const auto written = escaped(value, format_);
    if (!written) return refuse_value(tag, value, written.error());
    text_ += *written;
    const std::size_t begin = outline_.size();
    if (is_plain_word(value)) {
        outline_ += value;
    } else {
        outline_ += value.empty() && format_ == Format::haproxy ? kEmptyPlaceholder : kPlaceholder;
    }
    values_.push_back({tag, std::move(value), begin, outline_.size()});
}

void Draft::add_fault(const Tag& tag, std::string_view what, std::string cure) {
    const std::string key = tag.key.empty() ? "" : fmt::format(", for the key {}", tag.key);
    const Refusal why{.message = fmt::format("line {}{}: {}", tag.line, key, what),
                      .cure = std::move(cure)};
    if (!tag.instance.empty()) findings_.faults.emplace(tag.instance, why);
    if (outcome_) outcome_ = std::unexpected(why);
}

void Draft::refuse_value(const Tag& tag, std::string_view value, const Refusal& why) {
    add_fault(tag,
              fmt::format("the value of '{}' {}: {:.60}", tag.name, why.message,
                          to_json(json::string(value))),
              why.cure);
}

void Draft::check_places() {
    const auto places = places_of(outline_, format_);
    if (!places) {
        outcome_ = std::unexpected(places.error());
        return;
    }
    const auto unread = std::ranges::find(*places, Place::unread) - places->begin();
    const auto unread_line = 1 + std::count(outline_.begin(), outline_.begin() + unread, '\n');
    bool has_syntax = false;
    for (const Value& value : values_) {
        Place place = (*places)[value.begin];
        for (std::size_t at = value.begin; at < value.end; ++at) {
            if ((*places)[at] == Place::syntax) place = Place::syntax;
        }
        // A word that is syntax changes the places of later values, which are not at fault.
        has_syntax |= place == Place::syntax;
        if (has_syntax && place != Place::syntax) continue;
        auto stays = check_place(value.text, format_, place);
        if (!stays && place == Place::unread) {
            stays.error().cure = fmt::format(
                "the renderer cannot tell how a shell reads on after line {} of the result; set a "
                "variable with NAME=\"{{{{tag}}}}\" above that line, and use it here",
                unread_line);
        }
        if (!stays) refuse_value(value.tag, value.text, stays.error());
    }
}

void Draft::find_lines() {
    std::size_t line = 1;
    std::size_t at = 0;
    for (const Value& value : values_) {
        for (; at < value.begin; ++at) line += outline_[at] == '\n' ? 1 : 0;
        if (!value.tag.instance.empty()) findings_.lines[line].emplace(value.tag.instance);
    }
}

Outcome<std::string> Draft::finish() {
    const bool is_block = !frame_.before.empty();
    const std::string_view line_end = is_block && !text_.ends_with('\n') ? "\n" : "";
    outline_.append(line_end).append(frame_.after);
    if (outcome_) check_places();
    GV_TRY_VOID(outcome_);
    find_lines();
    // The markers of a block are not JSON, so that file has a format of which we have no parser.
    if (is_block && format_ == Format::json) return std::move(text_);
    GV_TRY_VOID(check_syntax(fmt::format("{}{}{}{}", frame_.before, text_, line_end, frame_.after),
                             format_));
    return std::move(text_);
}

}  // namespace grapevine::render
