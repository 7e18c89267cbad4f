#include "api/json/long_list.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::api {

void LongList::add(std::string entries) {
    if (entries.empty()) return;
    bytes_ += entries.size() + 1;
    parts_.push_back(std::move(entries));
}

LongList::Progress LongList::join_some() {
    // Fresh memory is mapped at about a gigabyte a second.
    constexpr std::size_t kStepBytes = std::size_t{512} * 1024;
    const std::size_t end = text_.size() + kStepBytes;
    for (; !parts_.empty() && text_.size() < end; parts_.pop_front()) {
        if (std::exchange(has_entries_, true)) text_ += ',';
        text_ += parts_.front();
    }
    return parts_.empty() ? Progress::done : Progress::more;
}

void LongList::make(control::LongTasks& tasks, std::string head, std::string tail, Fill fill,
                    std::move_only_function<void(Outcome<Text>)> done) {
    const auto list = std::make_shared<LongList>();
    list->text_ = std::move(head);
    auto step = [list, fill = std::move(fill), more = tail.size()]() mutable -> Outcome<Progress> {
        if (fill) {
            if (GV_TRY(fill(*list)) == Progress::more) return Progress::more;
            fill = nullptr;
            list->text_.reserve(list->text_.size() + list->bytes_ + more);
        }
        return list->join_some();
    };
    tasks.run(std::move(step), [list, tail = std::move(tail),
                                done = std::move(done)](const Outcome<void>& made) mutable {
        if (!made) return done(std::unexpected(made.error()));
        list->text_ += tail;
        done(std::make_shared<const std::string>(std::move(list->text_)));
    });
}

LongList::Fill LongList::each_of(std::size_t count,
                                 std::move_only_function<std::string(std::size_t)> encode) {
    return [count, encode = std::move(encode), next = std::size_t{0}](LongList& list) mutable {
        for (const std::size_t end = std::min(count, next + kStepEntries); next < end; ++next)
            list.add(encode(next));
        return next == count ? Progress::done : Progress::more;
    };
}

}  // namespace grapevine::api
