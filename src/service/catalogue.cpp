#include "service/catalogue.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <tuple>
#include <utility>

#include "base/endpoint.hpp"

namespace grapevine::service {
namespace {

bool is_here(std::string_view status) {
    return status == "alive" || status == "suspect";
}

/// The part before the port.
std::string host_of(const control::MemberView& member) {
    return member.addresses.empty() ? std::string() : ip_to_string(member.addresses.front());
}

std::string reason_of(std::string_view host_status, Status status) {
    if (host_status.empty()) return "its host is not known here";
    if (host_status == "left") return "its host has left the overlay";
    if (!is_here(host_status)) return fmt::format("its host is {}", host_status);
    switch (status) {
        case Status::passing:
        case Status::warning:
            return {};
        case Status::critical:
            return "its checks fail";
        case Status::starting:
            return "its checks have no result yet";
        case Status::flapping:
            return "it changed too often, and must work for a while first";
        case Status::maintenance:
            return "an operator has taken it out";
    }
    return {};
}

}  // namespace

Catalogue::Catalogue(WallTime started)
    : index_(static_cast<std::uint64_t>(std::max<std::int64_t>(started.unix_ms, 1)) * 1000),
      dropped_index_(index_) {}

Catalogue::Name& Catalogue::wake(const std::string& name) {
    Name& entry = names_[name];
    if (entry.index == 0) labels_.emplace(control::dns_label(name), name);
    entry.index = ++index_;
    if (!std::exchange(entry.is_woken, true)) outbox_.push(Woken{name});
    return entry;
}

std::optional<Catalogue::Action> Catalogue::poll() {
    auto action = outbox_.pop();
    if (!action) return action;
    const auto* const woken = std::get_if<Woken>(&*action);
    if (woken == nullptr) return action;
    const auto found = names_.find(woken->name);
    found->second.is_woken = false;
    if (found->second.instances.empty()) {
        dropped_index_ = std::max(dropped_index_, found->second.index);
        labels_.erase({control::dns_label(found->first), found->first});
        names_.erase(found);
    }
    return action;
}

// -- Entries --

void Catalogue::take_entry(Moment moment, const EntryName& name, std::optional<ByteView> value,
                           std::int64_t written_ms) {
    if (name.id.empty()) {
        take_statuses(moment, name.host, value, written_ms);
    } else {
        take_instance(moment, name.host, name.id, value, written_ms);
    }
}

void Catalogue::take_statuses(Moment moment, MemberId host, std::optional<ByteView> value,
                              std::int64_t written_ms) {
    auto published = value ? decode_statuses(*value) : Result<PublishedStatuses>();
    const auto found = hosts_.find(host);
    if (!published || !value) {
        if (found == hosts_.end()) return;
        published = PublishedStatuses();
    }
    Host& target = found == hosts_.end() ? hosts_[host] : found->second;
    if (target.status.empty() && !target.unknown_since) target.unknown_since = moment.now;
    target.published = *std::move(published);
    target.published_ms = written_ms;
    target.is_loaded = true;
    std::ranges::sort(target.published.exceptions);
    // That it has left travels as a rumor, which can overtake the announcement of its restart.
    if (target.published.is_restarting && target.gone_at &&
        moment.now < *target.gone_at + kRestartGrace) {
        target.grace_until = *target.gone_at + kRestartGrace;
        if (in_grace_.insert(host).second) host_changed(host, target, target.name);
    }
    judge_all(moment, host, target);
}

void Catalogue::take_instance(Moment moment, MemberId host, const std::string& id,
                              std::optional<ByteView> value, std::int64_t written_ms) {
    const auto published = value ? decode_instance(*value) : Result<PublishedInstance>();
    if (!published || !value) {
        const auto known = hosts_.find(host);
        if (known == hosts_.end()) return;
        const auto found = known->second.instances.find(id);
        if (found == known->second.instances.end()) return;
        remove(host, known->second, found);
        return drop_if_empty(known);
    }
    Host& target = hosts_[host];
    if (target.status.empty() && !target.unknown_since) target.unknown_since = moment.now;
    const auto [found, is_new] = target.instances.try_emplace(id);
    Instance& instance = found->second;
    instance.is_loaded = true;
    const bool is_same = !is_new && std::ranges::equal(instance.content, *value);
    if (is_same) return;
    if (!is_new && *instance.name != published->name) {
        // Another service under the same id: it leaves the list of its old name.
        remove(host, target, found);
        return take_instance(moment, host, id, value, written_ms);
    }
    if (is_new) {
        ++size_;
        wake(published->name).instances.emplace(host, found->first);
        instance.name = &names_.find(published->name)->first;
        instance.since_ms = written_ms;
    }
    registrations_index_ = ++index_;
    instance.content.assign(value->begin(), value->end());
    instance.content.shrink_to_fit();
    instance.number = published->number;
    // Its description has changed, so report it whatever its status.
    const bool was_available = instance.is_available;
    const Status before = instance.status;
    judge(moment, host, target, id, instance);
    if (instance.is_available != was_available || instance.status != before) return;
    wake(*instance.name);
    if (!is_loading_) {
        outbox_.push(Changed{view_of(host, target, id, instance, moment.unix_ms)});
    }
}

void Catalogue::remove(MemberId id, Host& host, std::map<std::string, Instance>::iterator found) {
    Instance& instance = found->second;
    outbox_.push(Removed{view_of(id, host, found->first, instance, instance.since_ms)});
    wake(*instance.name).instances.erase({id, found->first});
    registrations_index_ = index_;
    host.instances.erase(found);
    --size_;
}

void Catalogue::drop_if_empty(Hosts::iterator found) {
    const Host& host = found->second;
    if (!host.instances.empty() || !host.status.empty()) return;
    in_grace_.erase(found->first);
    hosts_.erase(found);
}

// -- Members --

void Catalogue::forget_member(Moment moment, MemberId member) {
    const auto found = hosts_.find(member);
    if (found == hosts_.end()) return;
    found->second.status.clear();
    found->second.unknown_since = moment.now;
    found->second.gone_at.reset();
    found->second.grace_until = {};
    in_grace_.erase(member);
    host_changed(member, found->second, found->second.name);
    judge_all(moment, member, found->second);
    drop_if_empty(found);
}

void Catalogue::take_member(Moment moment, const control::MemberView& member) {
    const MemberId id = member.id;
    Host& host = hosts_[id];
    const bool was_here = is_here(host.status);
    std::string address = host_of(member);
    const bool is_other =
        host.name != member.name || host.address != address || host.labels != member.labels;
    std::vector<Endpoint> addresses = member.addresses;
    const bool is_status_same =
        host.status == to_string(member.status) || (was_here && is_present(member.status));
    const bool is_changed = is_other || !is_status_same || host.addresses != addresses;
    const std::string old_name = std::exchange(host.name, member.name);
    host.addresses = std::move(addresses);
    host.address = std::move(address);
    host.labels = member.labels;
    host.status = to_string(member.status);
    host.unknown_since.reset();
    if (is_here(host.status)) {
        host.gone_at.reset();
        host.grace_until = {};
        in_grace_.erase(id);
    } else if (was_here) {
        host.gone_at = moment.now;
        const Duration grace = host.published.is_restarting ? kRestartGrace
                               : member.is_refused          ? kRefusedGrace
                                                            : Duration::zero();
        host.grace_until = moment.now + grace;
        if (grace > Duration::zero()) in_grace_.insert(id);
    }
    if (is_changed) host_changed(id, host, old_name);
    judge_all(moment, id, host);
    if (!is_other || is_loading_) return;
    // Readers see name, address and labels of the host.
    for (auto& [instance_id, instance] : host.instances) {
        outbox_.push(Changed{view_of(id, host, instance_id, instance, moment.unix_ms)});
    }
}

void Catalogue::judge_all(Moment moment, MemberId id, Host& host) {
    for (auto& [instance_id, instance] : host.instances) {
        judge(moment, id, host, instance_id, instance);
    }
}

void Catalogue::judge(Moment moment, MemberId host_id, const Host& host, const std::string& id,
                      Instance& instance) {
    const Status status = host.published.status_of(instance.number);
    const bool is_unwatched = !is_here(host.status) && moment.now < host.grace_until;
    const bool is_now = service::is_available(status) && (is_here(host.status) || is_unwatched);
    const bool is_same = status == instance.status && is_now == instance.is_available &&
                         is_unwatched == instance.is_unwatched;
    if (is_same) return;
    const bool is_quiet = is_loading_ && !instance.is_available;
    instance.status = status;
    instance.is_available = is_now;
    instance.is_unwatched = is_unwatched;
    instance.since_ms = is_loading_ ? host.published_ms : moment.unix_ms;
    wake(*instance.name);
    if (is_quiet) return;
    outbox_.push(Changed{view_of(host_id, host, id, instance, moment.unix_ms)});
}

// -- Loading --

void Catalogue::begin_load() {
    is_loading_ = true;
    for (auto& [id, host] : hosts_) {
        host.is_loaded = false;
        for (auto& [instance_id, instance] : host.instances) instance.is_loaded = false;
    }
}

void Catalogue::end_load(Moment moment) {
    for (auto next = hosts_.begin(); next != hosts_.end();) {
        const auto found = next++;
        Host& host = found->second;
        for (auto each = host.instances.begin(); each != host.instances.end();) {
            const auto gone = each++;
            if (!gone->second.is_loaded) remove(found->first, host, gone);
        }
        if (!host.is_loaded) {
            host.published = {};
            judge_all(moment, found->first, host);
        }
        drop_if_empty(found);
    }
    is_loading_ = false;
    is_loaded_ = true;
}

// -- Time --

void Catalogue::advance(Moment moment) {
    for (auto next = in_grace_.begin(); next != in_grace_.end();) {
        const MemberId id = *next;
        Host& host = hosts_.at(id);
        if (moment.now < host.grace_until) {
            ++next;
            continue;
        }
        next = in_grace_.erase(next);
        host_changed(id, host, host.name);
        judge_all(moment, id, host);
    }
}

Instant Catalogue::deadline() const {
    Instant earliest = kNever;
    for (const MemberId id : in_grace_) {
        earliest = std::min(earliest, hosts_.at(id).grace_until);
    }
    return earliest;
}

// -- Reading --

std::uint64_t Catalogue::index_of(const std::string& name) const {
    const auto found = names_.find(name);
    return found == names_.end() ? dropped_index_ : found->second.index;
}

std::vector<std::string> Catalogue::names_like(const std::string& label) const {
    std::vector<std::string> names;
    for (auto each = labels_.lower_bound({label, ""});
         each != labels_.end() && each->first == label; ++each) {
        names.push_back(each->second);
    }
    return names;
}

control::ServiceInstance Catalogue::view_of(MemberId host_id, const Host& host,
                                            const std::string& id, const Instance& instance,
                                            std::int64_t now_ms) const {
    control::ServiceInstance view;
    auto published = decode_instance(instance.content).value_or(PublishedInstance());
    view.id = id;
    view.name = std::move(published.name);
    view.has_own_address = !published.address.empty();
    view.address = published.address.empty() ? host.address : std::move(published.address);
    view.port = published.port;
    view.tags = std::move(published.tags);
    view.metadata = std::move(published.metadata);
    view.weight = published.weight;
    view.status = to_string(instance.status);
    view.status_age_ms = std::max<std::int64_t>(now_ms - instance.since_ms, 0);
    view.is_available = instance.is_available;
    view.is_unwatched = instance.is_unwatched;
    if (!view.is_available) view.reason = reason_of(host.status, instance.status);
    view.host_id = fmt::format("{:016x}", host_id.value());
    view.host = host.name;
    view.host_status = host.status.empty() ? "unknown" : host.status;
    view.labels = host.labels;
    view.is_own = host_id == self_;
    return view;
}

void Catalogue::visit(std::int64_t now_ms,
                      const std::function<void(const control::ServiceInstance&)>& visit) const {
    for (const auto& [host_id, host] : hosts_) {
        for (const auto& [id, instance] : host.instances) {
            visit(view_of(host_id, host, id, instance, now_ms));
        }
    }
}

std::vector<control::ServiceSummary> Catalogue::list() const {
    std::vector<control::ServiceSummary> list;
    for (const auto& [name, entry] : names_) {
        if (entry.instances.empty()) continue;
        control::ServiceSummary summary{name, entry.index, entry.instances.size(), 0, {}};
        std::set<std::string> tags;
        for (const auto& [host_id, id] : entry.instances) {
            const Instance& instance = hosts_.at(host_id).instances.find(id)->second;
            if (instance.is_available) ++summary.available;
            if (auto published = decode_instance(instance.content)) {
                tags.insert(published->tags.begin(), published->tags.end());
            }
        }
        summary.tags.assign(tags.begin(), tags.end());
        list.push_back(std::move(summary));
    }
    return list;
}

control::ServiceView Catalogue::find(const std::string& name, std::int64_t now_ms) const {
    control::ServiceView view{name, index_of(name), {}};
    const auto found = names_.find(name);
    if (found == names_.end()) return view;
    for (const auto& [host_id, id] : found->second.instances) {
        const Host& host = hosts_.at(host_id);
        const auto instance = host.instances.find(id);
        view.instances.push_back(view_of(host_id, host, instance->first, instance->second, now_ms));
    }
    std::ranges::sort(view.instances, {}, [](const control::ServiceInstance& instance) {
        return std::tie(instance.host, instance.host_id, instance.id);
    });
    return view;
}

std::vector<EntryName> Catalogue::abandoned(Instant now) const {
    const auto first = std::ranges::find_if(
        hosts_, [](const auto& entry) { return is_here(entry.second.status); });
    if (first == hosts_.end() || first->first != self_) return {};
    std::vector<EntryName> names;
    for (const auto& [id, host] : hosts_) {
        if (!host.unknown_since || now < *host.unknown_since + kAbandonedAge) continue;
        for (const auto& [instance, unused] : host.instances) names.push_back({id, instance});
        names.push_back({id, ""});
        if (names.size() >= kAbandonedMax) break;
    }
    if (names.size() > kAbandonedMax) names.resize(kAbandonedMax);
    return names;
}

std::map<std::string, Bytes> Catalogue::instances_of(MemberId host) const {
    std::map<std::string, Bytes> instances;
    const auto found = hosts_.find(host);
    if (found == hosts_.end()) return instances;
    for (const auto& [id, instance] : found->second.instances) instances[id] = instance.content;
    return instances;
}

PublishedStatuses Catalogue::statuses_of(MemberId host) const {
    const auto found = hosts_.find(host);
    return found == hosts_.end() ? PublishedStatuses() : found->second.published;
}

}  // namespace grapevine::service
