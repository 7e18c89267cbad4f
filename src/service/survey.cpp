#include "service/survey.hpp"

#include <algorithm>
#include <tuple>

namespace grapevine::service {

Survey::Survey(Instant now, const Catalogue& catalogue, MemberId self,
               control::ReaderQuestion question, Duration delay)
    : catalogue_(catalogue),
      self_(self),
      inquiry_{std::move(question.name), question.purpose,
               question.purpose == control::ReaderQuestion::Purpose::drain ? self : kNobody},
      until_(now + question.patience),
      delay_(delay) {}

void Survey::begin(Instant now) {
    hosts_.clear();
    for (HostTable::Reading& reading : catalogue_.host_table().hosts_reading(inquiry_.name))
        hosts_.emplace(reading.host, Host{std::move(reading.name), reading.is_older});
    // What this host has published of its own readers may be a moment old.
    if (const auto own = catalogue_.host(self_)) hosts_[self_] = {own->name};
    ask_at_ = now;
    assumed_at_ = now + delay_;
}

void Survey::answered(Instant now, MemberId host, std::vector<control::ReaderView> readers) {
    const auto found = hosts_.find(host);
    if (found == hosts_.end()) return;
    if (std::ranges::count(readers, control::ReaderState::confirmed, &control::ReaderView::state) >
        0)
        arrived_at_ = now + kUnderWay;
    found->second.readers = std::move(readers);
}

void Survey::not_served(MemberId host) {
    if (const auto found = hosts_.find(host); found != hosts_.end()) found->second.is_older = true;
}

void Survey::ended(Instant now) {
    ask_at_ = now + kRetryPause;
}

void Survey::advance(Instant now) {
    if (result_) return;
    if (const std::uint64_t index = catalogue_.index_of(inquiry_.name); index != index_) {
        const bool is_first = std::exchange(index_, index) == 0;
        const std::uint64_t present =
            is_listing() ? 0 : fingerprint_of(*catalogue_.find(inquiry_.name), inquiry_.host);
        if (std::exchange(inquiry_.fingerprint, present) != present || is_first) begin(now);
    }
    std::erase_if(hosts_,
                  [&](const auto& entry) { return !catalogue_.host_table().is_up(entry.first); });
    std::vector<MemberId> awaited;
    Instant done_at = arrived_at_;
    for (const auto& [id, host] : hosts_) {
        if (host.is_older && !is_listing()) done_at = std::max(done_at, assumed_at_);
        if (!host.is_older && !host.readers) awaited.push_back(id);
    }
    deadline_ = awaited.empty() ? std::min(until_, done_at) : until_;
    if (now >= deadline_) return finish(now);
    if (awaited.empty()) return;
    if (now >= ask_at_) {
        ask_ = Ask{std::move(awaited), inquiry_, until_ - now};
        ask_at_ = kNever;
    }
    deadline_ = std::min(deadline_, ask_at_);
}

void Survey::finish(Instant now) {
    using enum control::ReaderState;
    control::ReadersView view{inquiry_.name};
    for (auto& [id, host] : hosts_) {
        if (host.is_older) {
            const auto state = is_listing() ? reading : now >= assumed_at_ ? assumed : behind;
            host.readers = {{control::ReaderKind::daemon, "", state,
                             "its release is older, and does not name its readers"}};
        } else if (!host.readers) {
            host.readers = {{control::ReaderKind::daemon, "", behind, "it does not answer"}};
        }
        for (control::ReaderView& reader : *host.readers)
            view.readers.emplace_back(std::move(reader)).host = host.name;
    }
    std::ranges::sort(view.readers, {}, [](const control::ReaderView& one) {
        return std::tie(one.host, one.kind, one.who, one.state);
    });
    result_ = std::move(view);
    deadline_ = kNever;
}

}  // namespace grapevine::service
