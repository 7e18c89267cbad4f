#include "service/testimony/rendered_lists.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/shell.hpp"
#include "control/limits.hpp"

namespace grapevine::service {
namespace {

/// The header with the id is optional.
const std::string& id_of(const control::AttachedReader& renderer) {
    return renderer.id.empty() ? renderer.who : renderer.id;
}

std::vector<std::uint32_t> first_of(std::vector<std::uint32_t> marks) {
    marks.resize(std::min(marks.size(), kRenderedInstancesMax));
    return marks;
}

}  // namespace

RenderedLists::RenderedLists(const Catalogue& catalogue, const OverlayTime& time,
                             const std::vector<RenderedList>& stored)
    : catalogue_(catalogue), time_(time) {
    for (const RenderedList& list : stored) lists_[{list.renderer, list.service}].confirmed = list;
}

RenderedLists::Marks RenderedLists::marks_of(const std::string& name) const {
    Marks marks;
    const auto list = catalogue_.find(name);
    for (const auto& row : list->rows()) {
        if (row->instance.is_available)
            marks.push_back(read_mark(control::address_of(row->instance)));
    }
    std::ranges::sort(marks);
    return marks;
}

void RenderedLists::add(ReaderBook::Number number, const control::AttachedReader& renderer,
                        const std::string& name) {
    auto found = lists_.find({id_of(renderer), name});
    if (found == lists_.end()) {
        // A renderer writes its files at its start, and may end before it can be asked.
        Marks marks = first_of(marks_of(name));
        if (marks.empty()) return;
        if (lists_.size() == kRenderedListsMax) {
            const auto ended = std::ranges::find_if(
                lists_, [](const auto& each) { return each.second.reader == 0; });
            if (ended == lists_.end()) return;
            lists_.erase(ended);
        }
        found = lists_.try_emplace({id_of(renderer), name}).first;
        found->second.confirmed = {id_of(renderer), name, {}, std::move(marks)};
    }
    Watched& watched = found->second;
    watched.confirmed.who = renderer.who;
    // A renderer can have two connections for a moment, and answers on the newer one.
    if (number <= watched.reader) return;
    watched.reader = number;
    watched.asked.reset();
}

std::vector<ReaderBook::Demand> RenderedLists::tick(
    Instant now, const std::map<ReaderBook::Number, const control::AttachedReader*>& renderers) {
    for (auto& [key, watched] : lists_) {
        if (!renderers.contains(watched.reader)) watched.reader = 0;
    }
    for (const auto& [number, renderer] : renderers) {
        const control::AttachedReader& reader = *renderer;
        std::erase_if(lists_, [&](const auto& each) {
            const auto& [id, name] = each.first;
            return id == id_of(reader) && std::ranges::count(reader.names, name) == 0;
        });
        for (const std::string& name : reader.names) add(number, reader, name);
    }
    std::vector<ReaderBook::Demand> demands;
    for (auto& [key, watched] : lists_) {
        const std::string& name = key.second;
        const std::uint64_t index = catalogue_.index_of(name);
        if (std::exchange(watched.index, index) != index) watched.present = marks_of(name);
        const bool is_behind = watched.confirmed.marks != first_of(watched.present);
        if (!is_behind) watched.refused_index = 0;
        const bool is_time_over = now >= watched.asked_at + kReloadTime;
        const bool may_ask = !watched.asked && (watched.refused_index != index || is_time_over);
        if (is_behind && watched.reader != 0 && may_ask) {
            watched.asked.emplace(index, first_of(watched.present));
            watched.asked_at = now;
            demands.push_back({watched.reader, {name, index}});
        }
        const bool is_stuck = watched.reader == 0 || watched.refused_index != 0 ||
                              (watched.asked && now >= watched.asked_at + kReloadTime);
        const auto is_present = [&present = watched.present](std::uint32_t mark) {
            return std::ranges::binary_search(present, mark);
        };
        const bool names_some = std::ranges::any_of(watched.confirmed.marks, is_present);
        const bool names_none = !watched.present.empty() && !names_some;
        if (watched.reader != 0) watched.connected_at = now;
        watched.has_missed_removal = now >= watched.connected_at + kReloadTime && names_some &&
                                     !std::ranges::all_of(watched.confirmed.marks, is_present);
        watched.outdated_since =
            is_stuck && names_none ? std::min(watched.outdated_since, now) : kNever;
    }
    return demands;
}

void RenderedLists::has_list(ReaderBook::Number reader, const std::string& name,
                             std::uint64_t index, const std::string& refusal) {
    for (auto& [key, watched] : lists_) {
        if (watched.reader != reader || key.second != name || !watched.asked ||
            index < watched.asked->first)
            continue;
        watched.refused_index = refusal.empty() ? 0 : watched.asked->first;
        if (refusal.empty()) watched.confirmed.marks = std::move(watched.asked->second);
        watched.asked.reset();
    }
}

void RenderedLists::forget(const std::string& name) {
    std::erase_if(lists_, [&](const auto& each) {
        return each.first.second == name &&
               (each.second.outdated_since != kNever || each.second.has_missed_removal);
    });
}

std::vector<Testimony> RenderedLists::testimonies() const {
    std::vector<Testimony> all;
    for (const auto& [key, watched] : lists_) {
        if (watched.outdated_since == kNever) continue;
        all.push_back({.service = key.second,
                       .cause = Testimony::Cause::outdated_file,
                       .renderer = watched.confirmed.who,
                       .since_ms = time_.ms_of(watched.outdated_since),
                       .is_insistent = true});
    }
    return all;
}

void RenderedLists::add_conditions(const std::string& overlay,
                                   std::vector<control::Condition>& found) const {
    std::map<std::string, std::vector<std::string>> renderers_by_service;
    for (const auto& [key, watched] : lists_) {
        if (watched.has_missed_removal)
            renderers_by_service[key.second].push_back(watched.confirmed.who);
    }
    for (const auto& [name, renderers] : renderers_by_service) {
        found.push_back(
            {control::ConditionKind::renderer_behind,
             {overlay, name},
             fmt::format("the renderer '{}' is not connected, and its files may still name a "
                         "removed instance of {}",
                         fmt::join(renderers, "', '"), name),
             fmt::format("start the renderer; if it is no longer used, run on its host: grapevine "
                         "dismiss {}",
                         shell_word("condition:renderer_behind:" + name))});
    }
}

std::vector<RenderedList> RenderedLists::stored() const {
    std::vector<RenderedList> all;
    all.reserve(lists_.size());
    for (const auto& [key, watched] : lists_) all.push_back(watched.confirmed);
    return all;
}

}  // namespace grapevine::service
