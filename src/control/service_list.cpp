#include "control/service_list.hpp"

#include <algorithm>
#include <tuple>

namespace grapevine::control {

MemberId ServiceHost::member() const {
    return member_id_of(id);
}

std::int64_t ServiceRow::age_ms(Instant now) const {
    return std::max<std::int64_t>((now - since) / std::chrono::milliseconds(1), 0);
}

ServiceInstance ServiceRow::at(Instant now) const {
    ServiceInstance aged = instance;
    aged.status_age_ms = age_ms(now);
    return aged;
}

ServiceList::ServiceList(std::string name, std::uint64_t index, ServiceRows rows)
    : name_(std::move(name)),
      index_(index),
      rows_(std::move(rows)),
      has_fallbacks_(std::ranges::any_of(rows_, [](const auto& row) {
          return !row->is_ordinary && row->fallback != Fallback::none;
      })) {}

ServiceList::Answer ServiceList::answer(Instant now, const std::string& question,
                                        const std::function<std::string()>& make) const {
    if (const auto kept = answers_.find(question); kept != answers_.end()) {
        Answer answer = kept->second.answer.lock();
        if (answer && now - kept->second.made <= kAnswerLife) return answer;
    }
    std::erase_if(answers_, [](const auto& kept) { return kept.second.answer.expired(); });
    Answer answer = std::make_shared<const std::string>(make());
    answers_[question] = {.answer = answer, .made = now};
    return answer;
}

std::shared_ptr<const ServiceList> ServiceList::part(
    const std::vector<std::string>& key,
    const std::function<std::vector<const ServiceRow*>()>& choose) const {
    std::erase_if(parts_, [](const auto& kept) { return kept.second.expired(); });
    if (auto kept = parts_[key].lock()) return kept;
    ServiceRows rows;
    auto next = rows_.begin();
    for (const ServiceRow* chosen : choose()) {
        while (next->get() != chosen && (*next)->stand_in.get() != chosen) ++next;
        rows.push_back(next->get() == chosen ? *next : (*next)->stand_in);
    }
    auto made = std::make_shared<const ServiceList>(name_, index_, std::move(rows));
    parts_[key] = made;
    return made;
}

const ServiceList::Difference& ServiceList::since(
    const std::shared_ptr<const ServiceList>& older) const {
    if (compared_.lock() == older) return difference_;
    compared_ = older;
    difference_ = {};
    const auto place = [](const std::shared_ptr<const ServiceRow>& row) {
        return std::tie(row->instance.host, row->instance.host_id, row->instance.id);
    };
    auto old_row = older->rows_.begin();
    auto new_row = rows_.begin();
    while (old_row != older->rows_.end() && new_row != rows_.end()) {
        if (*old_row == *new_row) {
            ++old_row;
            ++new_row;
        } else if (place(*old_row) <= place(*new_row)) {
            difference_.gone.push_back(*old_row++);
        } else {
            difference_.come.push_back(*new_row++);
        }
    }
    difference_.gone.insert(difference_.gone.end(), old_row, older->rows_.end());
    difference_.come.insert(difference_.come.end(), new_row, rows_.end());
    return difference_;
}

std::vector<ServiceInstance> ServiceView::instances() const {
    std::vector<ServiceInstance> all;
    all.reserve(list->rows().size());
    for (const auto& row : list->rows()) all.push_back(row->at(now));
    return all;
}

}  // namespace grapevine::control
