#include "api/sessions/key_reading.hpp"

#include <utility>

#include "api/json/encode.hpp"
#include "api/limits.hpp"
#include "api/sessions/limits.hpp"

namespace grapevine::api {

KeyReading KeyReading::of_prefix(std::string prefix) {
    KeyReading reading;
    reading.next_page_ = control::ListState{std::move(prefix), "", kPageItemsMax};
    return reading;
}

KeyReading KeyReading::of_keys(std::set<std::string> keys) {
    KeyReading reading;
    reading.unread_ = std::move(keys);
    return reading;
}

void KeyReading::ask(control::OverlayMap& map, const Question& question,
                     control::Reply<control::StatePage> reply) {
    if (const auto* const list = std::get_if<control::ListState>(&question))
        return map.list_state(*list, std::move(reply));
    const auto& one = std::get<OneKey>(question);
    auto entry = map.state(one.key, one.elements_after);
    if (!entry && entry.error().code != Refusal::Code::not_found)
        return reply(std::unexpected(entry.error()));
    control::StatePage page;
    if (entry) page.entries.push_back(*std::move(entry));
    reply(std::move(page));
}

std::optional<KeyReading::Question> KeyReading::question() const {
    if (is_over_limit()) return std::nullopt;
    if (!unread_.empty())
        return OneKey{*unread_.begin(), elements_.empty() ? "" : elements_.back()};
    if (next_page_) return *next_page_;
    return std::nullopt;
}

void KeyReading::take(control::StatePage answer) {
    if (!unread_.empty()) return take_key(std::move(answer));
    for (const control::StateEntryView& entry : answer.entries) {
        if (entry.elements.size() < entry.element_count) {
            unread_.insert(entry.key);
        } else {
            keep(entry);
        }
    }
    next_page_->after = std::move(answer.next);
    if (next_page_->after.empty()) next_page_.reset();
}

void KeyReading::take_key(control::StatePage answer) {
    if (answer.entries.empty()) {
        missing_.insert(*unread_.begin());
    } else {
        control::StateEntryView& entry = answer.entries.front();
        for (std::string& element : entry.elements) {
            element_bytes_ += element.size();
            elements_.push_back(std::move(element));
        }
        if (entry.elements.size() == kStateElementsMax) return;
        entry.element_count = elements_.size();
        entry.elements.swap(elements_);
        keep(entry);
    }
    unread_.erase(unread_.begin());
    elements_.clear();
    element_bytes_ = 0;
}

void KeyReading::keep(const control::StateEntryView& entry) {
    found_bytes_ += (found_[entry.key] = encode_entry(entry)).size();
}

bool KeyReading::is_over_limit() const {
    return found_.size() > kFollowedKeysMax || found_bytes_ + element_bytes_ > kFollowedBytesMax;
}

}  // namespace grapevine::api
