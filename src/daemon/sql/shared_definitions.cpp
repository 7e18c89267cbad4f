#include "daemon/sql/shared_definitions.hpp"

#include <utility>

#include "api/limits.hpp"

namespace grapevine::daemon {
namespace {

std::string key_of(const std::string& name) {
    return std::string(SharedDefinitions::kPrefix) + name;
}

}  // namespace

SharedDefinitions::SharedDefinitions(control::Control& control, std::string overlay,
                                     std::shared_ptr<control::Log> log)
    : control_(control), overlay_(std::move(overlay)), log_(std::move(log)) {
    offset_ = log_->next();
    waking_ = log_->on_append([this] { follow(); });
}

void SharedDefinitions::on_change(std::function<void()> changed) {
    changed_ = std::move(changed);
    is_reading_ = true;
    read("", {});
}

void SharedDefinitions::follow() {
    static const control::Log::Filter kDefinitions{.state_prefixes = {std::string(kPrefix)}};
    const auto page = log_->read(offset_, kDefinitions, 1, kPageBytesMax);
    offset_ = log_->next();
    if (page.items.empty() && page.missed == 0 && !is_unread_) return;
    if (is_reading_) {
        is_stale_ = true;
        return;
    }
    is_reading_ = true;
    read("", {});
}

/// Page by page, then all at once.
void SharedDefinitions::read(std::string after, std::map<std::string, std::string> found) {
    control_.on(
        overlay_,
        [list = control::ListState{std::string(kPrefix), std::move(after), kPageItemsMax}](
            control::OverlayMap& overlay, control::Reply<control::StatePage> listed) {
            overlay.list_state(list, std::move(listed));
        },
        lifetime_.guard([this, found = std::move(found)](const Outcome<control::StatePage>& page) {
            auto all = found;
            if (page) {
                for (const control::StateEntryView& entry : page->entries) {
                    all[entry.key.substr(kPrefix.size())] = entry.value;
                }
                if (!page->next.empty()) return read(page->next, std::move(all));
            }
            is_reading_ = false;
            // Refused: the overlay does not run yet, or not any more. The log reports when it runs.
            is_unread_ = !page;
            if (is_unread_) return;
            const bool is_other = all != texts_;
            texts_ = std::move(all);
            if (is_other && changed_) changed_();
            if (!std::exchange(is_stale_, false)) return;
            is_reading_ = true;
            read("", {});
        }));
}

void SharedDefinitions::put(const std::string& name, std::string text, Done done) {
    control_.on(
        overlay_,
        [put = control::PutState{key_of(name), text}](control::OverlayMap& overlay) {
            return overlay.put_state(put);
        },
        lifetime_.guard([this, name, text,
                         done = std::move(done)](const Outcome<control::StateEntryView>& entry) {
            if (!entry) return done(std::unexpected(entry.error()));
            texts_[name] = text;
            done({});
            if (changed_) changed_();
        }));
}

void SharedDefinitions::erase(const std::string& name, Done done) {
    control_.on(
        overlay_,
        [key = key_of(name)](control::OverlayMap& overlay) {
            return overlay.erase_state(key, std::nullopt);
        },
        lifetime_.guard([this, name, done = std::move(done)](const Outcome<void>& erased) {
            const bool is_gone = erased || erased.error().code == Refusal::Code::not_found;
            if (!is_gone) return done(erased);
            texts_.erase(name);
            done({});
            if (changed_) changed_();
        }));
}

}  // namespace grapevine::daemon
