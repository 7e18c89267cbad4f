#include "api/consul/offers.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "api/json/long_list.hpp"

namespace grapevine::api::consul {
namespace {

bool is_of_silent_daemon_or_failing(const std::shared_ptr<const control::ServiceRow>& row) {
    return row->fallback != control::Fallback::none || row->instance.is_unwatched;
}

/// Null if the list does not have that instance.
std::shared_ptr<const control::ServiceRow> row_like(const control::ServiceList& list,
                                                    const control::ServiceRow& wanted) {
    const auto place_of = [](const control::ServiceRow& row) {
        return std::tie(row.instance.host, row.instance.host_id, row.instance.id);
    };
    const auto found = std::ranges::lower_bound(list.rows(), place_of(wanted), {},
                                                [&](const auto& row) { return place_of(*row); });
    return found != list.rows().end() && place_of(**found) == place_of(wanted) ? *found : nullptr;
}

}  // namespace

bool may_differ_from_its_checks(const control::ServiceLookup& lookup,
                                const control::ServiceList& list) {
    return lookup.is_probing(list.name()) ||
           std::ranges::any_of(list.rows(), is_of_silent_daemon_or_failing);
}

control::ServiceRows with_stand_ins(const control::Outlook& outlook,
                                    const control::ServiceList& list,
                                    std::vector<const control::ServiceRow*> chosen) {
    std::ranges::sort(chosen);
    control::ServiceRows rows = list.rows();
    for (auto& row : rows) {
        if (std::ranges::binary_search(chosen, row->stand_in.get())) row = row->stand_in;
    }
    // Its probes from here fail, but its checks still say that it passes.
    std::erase_if(rows, [&](const auto& row) {
        const control::Rank rank = rank_of(outlook.evidence_of(*row));
        return row->instance.is_available && rank > control::Rank::reserve &&
               rank != control::Rank::unverified && !std::ranges::binary_search(chosen, row.get());
    });
    return rows;
}

control::ServiceRows with_stand_ins(const control::Outlook& outlook,
                                    const control::ServiceList& list) {
    std::vector<const control::ServiceRow*> rows;
    rows.reserve(list.rows().size());
    for (const auto& row : list.rows()) rows.push_back(row.get());
    return with_stand_ins(outlook, list, control::Choice(outlook, outlook.policy, rows).used());
}

Offers::List Offers::choose(const std::string& name) {
    const auto outlook = services_->outlook(name);
    const auto list = services_->find(name).list;
    List next = std::make_shared<control::ServiceList>(name, list->index(),
                                                       with_stand_ins(*outlook, *list));
    if (const List before = std::exchange(shown_[name], next)) {
        for (const auto& row : next->since(before).come) outdated_.insert(row->host_id);
    }
    return next;
}

Offers::OfHost Offers::on(MemberId host) {
    const control::ServiceLookup& lookup = services_->lookup();
    OfHost offered{lookup.host(host)};
    for (auto& row : lookup.find_on(host)) {
        const std::string& name = row->instance.name;
        if (is_of_silent_daemon_or_failing(row) || lookup.is_probing(name)) {
            const auto known = shown_.find(name);
            const bool has_row = known != shown_.end() && row->index <= known->second->index();
            row = row_like(*(has_row ? known->second : choose(name)), *row);
            if (row && row->instance.is_available && row->host) offered.host = *row->host;
        }
        if (row) offered.rows.push_back(std::move(row));
    }
    return offered;
}

std::optional<std::set<MemberId>> Offers::choose_again() {
    std::size_t work = 0;
    auto each = shown_.upper_bound(last_repeated_);
    if (each == shown_.end() && outdated_.empty()) return std::nullopt;
    for (; each != shown_.end() && work < kStepEntries; ++each) {
        last_repeated_ = each->first;
        if (services_->lookup().index_of(each->first) != each->second->index())
            work += choose(each->first)->rows().size();
    }
    return std::exchange(outdated_, {});
}

}  // namespace grapevine::api::consul
