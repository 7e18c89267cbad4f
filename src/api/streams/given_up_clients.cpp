#include "api/streams/given_up_clients.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/limits.hpp"

namespace grapevine::api {

control::ClientView GivenUpClients::Entry::view() const {
    control::ClientView present = client.view;
    if (!client.backlogs.empty()) present.missed_events = 0;
    for (const auto& backlog : client.backlogs) present.missed_events += backlog->missed_events;
    return present;
}

void GivenUpClients::Entry::close() {
    client = {view()};
    client.view.offset = client.view.waiting_from = UINT64_MAX;
    client.view.waiting_events = 0;
}

void GivenUpClients::add(Instant now, std::string overlay, GivenUpClient client) {
    // Without its process, the daemon could not tell when to end a warning.
    if (client.view.program.pid == 0 || !client.view.reports_progress) client.backlogs.clear();
    if (entries_.size() == kGivenUpClientsMax) entries_.erase(entries_.begin());
    entries_.push_back({std::move(overlay), std::move(client), now});
}

void GivenUpClients::note_return(const std::string& overlay, std::int32_t pid) {
    const auto is_its = [&](const Entry& entry) {
        return pid != 0 && entry.client.view.program.pid == pid && entry.overlay == overlay;
    };
    for (Entry& entry : entries_) {
        if (is_its(entry)) entry.close();
    }
    std::erase_if(entries_, [&](const Entry& entry) {
        return is_its(entry) && entry.client.view.missed_events == 0;
    });
}

void GivenUpClients::advance(Instant now, const std::function<bool(std::int32_t pid)>& is_running) {
    for (Entry& entry : entries_) {
        if (!entry.client.backlogs.empty() && !is_running(entry.client.view.program.pid))
            entry.close();
    }
    std::erase_if(entries_, [&](const Entry& entry) {
        return entry.client.backlogs.empty() && now - entry.at >= kGivenUpTime;
    });
}

bool GivenUpClients::awaits_process() const {
    return std::ranges::any_of(entries_,
                               [](const Entry& entry) { return !entry.client.backlogs.empty(); });
}

std::vector<control::ClientView> GivenUpClients::list(Instant now,
                                                      const std::string& overlay) const {
    std::vector<control::ClientView> views;
    for (const Entry& entry : entries_) {
        if (entry.overlay != overlay ||
            (entry.client.backlogs.empty() && now - entry.at >= kGivenUpTime))
            continue;
        views.emplace_back(entry.view()).ended_ms = (now - entry.at) / std::chrono::milliseconds(1);
    }
    return views;
}

}  // namespace grapevine::api
