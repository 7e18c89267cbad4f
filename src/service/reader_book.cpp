#include "service/reader_book.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::service {
namespace {

using control::ReaderKind;
using control::ReaderState;
using control::ReaderView;

constexpr Duration kExpiryInterval = std::chrono::minutes(1);

bool is_reading(const control::AttachedReader& reader, const std::string& name) {
    return std::ranges::any_of(
        reader.names, [&](const std::string& each) { return each == name || each == "*"; });
}

bool can_confirm(ReaderKind kind) {
    return kind <= ReaderKind::query;
}

bool is_eviction(const Inquiry& inquiry) {
    return inquiry.purpose == control::ReaderQuestion::Purpose::evict;
}

/// Equal ones are counted. The worst are first, so that the limit leaves out only others.
std::vector<ReaderView> merged(std::vector<ReaderView> all) {
    const auto key = [](const ReaderView& one) { return std::tie(one.state, one.kind, one.who); };
    std::ranges::sort(all, std::ranges::greater(), key);
    std::vector<ReaderView> rows;
    for (ReaderView& one : all) {
        if (!rows.empty() && key(rows.back()) == key(one)) {
            rows.back().count += one.count;
        } else if (rows.size() < kReadersNamedMax) {
            rows.push_back(std::move(one));
        }
    }
    return rows;
}

}  // namespace

void ReaderBook::start(Instant now, std::vector<std::uint32_t> marks, Duration return_time) {
    for (const std::uint32_t each : marks) keep_mark(now, each);
    earlier_marks_ = std::move(marks);
    returned_at_ = now + return_time;
}

void ReaderBook::expect(Instant now, const StoredReaders& readers) {
    renderers_ = {readers.renderers.begin(), readers.renderers.end()};
    overdue_ = OverdueRenderers(readers.overdue);
    for (const StoredReader& reader : readers.holders) {
        const Duration time = reader.kind == ReaderKind::query ? kQueryReturnTime : kPassingLife;
        absent_[{reader.name, reader.kind, reader.who}] = {reader.count, now + time};
        mark(now, reader.name);
    }
}

void ReaderBook::note_return(const Key& key) {
    const auto found = absent_.find(key);
    if (found != absent_.end() && found->second.count-- <= 1) absent_.erase(found);
}

StoredReaders ReaderBook::stored(Instant now) const {
    // A client asks again right after each answer.
    constexpr Duration kBetweenRequests = std::chrono::seconds(2);
    std::map<Key, std::uint64_t> counts;
    for (const auto& [key, absent] : absent_) {
        if (now < absent.until) counts[key] = absent.count;
    }
    for (const auto& [number, attached] : attached_) {
        const control::AttachedReader& reader = attached.reader;
        if (!can_confirm(reader.kind)) continue;
        for (const std::string& name : reader.names) ++counts[{name, reader.kind, reader.who}];
    }
    for (const auto& [key, passing] : passing_) {
        const ReaderKind kind = std::get<ReaderKind>(key);
        const bool is_waiting = now < passing.until - kPassingLife + kBetweenRequests;
        if (kind == ReaderKind::renderer || (kind == ReaderKind::query && is_waiting))
            counts[key] = 1;
    }
    std::vector<StoredReader> all;
    for (const auto& [key, count] : counts) {
        const auto& [name, kind, who] = key;
        // A renderer can have two connections for a moment.
        if (all.size() < kPassingReadersMax)
            all.push_back({name, kind, who, kind == ReaderKind::renderer ? 1 : count});
    }
    return {std::move(all), {renderers_.begin(), renderers_.end()}, overdue_.all()};
}

bool ReaderBook::awaits_readers(Instant now, const std::string& name) const {
    if (returned_at_ == kNever) return true;
    return now < returned_at_ && std::ranges::any_of(
                                     earlier_marks_,
                                     [&](std::uint32_t each) {
                                         return each == read_mark(name) || each == read_mark("*");
                                     });
}

ReaderBook::Number ReaderBook::attach(Instant now, control::AttachedReader reader) {
    reader.who.resize(std::min(reader.who.size(), kServiceTextBytesMax));
    for (const std::string& name : reader.names) {
        mark(now, name);
        // It has returned.
        passing_.erase({name, reader.kind, reader.who});
        note_return({name, reader.kind, reader.who});
    }
    ++last_reader_;
    if (reader.kind == ReaderKind::renderer) note_renderer(last_reader_, reader);
    attached_.emplace(last_reader_, Attached{std::move(reader)});
    return last_reader_;
}

void ReaderBook::note_renderer(Number number, const control::AttachedReader& reader) {
    // With another configuration it has another name, and nobody returns under the old one.
    if (const auto known = renderers_.extract(reader.id)) {
        const auto has_old_name = [&](const auto& entry) {
            const auto& [name, kind, who] = entry.first;
            return kind == ReaderKind::renderer && who == known.mapped();
        };
        std::erase_if(passing_, has_old_name);
        std::erase_if(absent_, has_old_name);
        overdue_.rename(known.mapped(), reader.who);
    }
    if (renderers_.size() >= kReadersNamedMax) renderers_.erase(renderers_.begin());
    if (!reader.id.empty()) renderers_.emplace(reader.id, reader.who);
    for (const auto& [host, name] : overdue_.evictions_of(reader.who))
        outbox_.push(Demand{number, {name, 0, true, host}});
}

void ReaderBook::detach(Instant now, Number reader) {
    const auto ended = attached_.extract(reader);
    if (!ended || ended.mapped().reader.kind != ReaderKind::renderer) return;
    const control::AttachedReader& gone = ended.mapped().reader;
    // A renderer may open its next connection before the end of the last one is noticed.
    const bool has_returned = std::ranges::any_of(attached_, [&](const auto& other) {
        const control::AttachedReader& next = other.second.reader;
        return next.kind == gone.kind &&
               (next.who == gone.who || (!gone.id.empty() && next.id == gone.id));
    });
    if (has_returned) return;
    for (const std::string& name : gone.names)
        note(now, {gone.kind, gone.who, name, catalogue_.indexes().all});
}

void ReaderBook::has_list(Number reader, const std::string& name, std::uint64_t index,
                          const std::string& refusal) {
    const auto found = attached_.find(reader);
    if (found == attached_.end() || !is_reading(found->second.reader, name)) return;
    auto& lists = found->second.lists;
    // Only a reader of all names can have so many. It is asked again if one still matters.
    if (lists.size() >= kReadNamesMax && !lists.contains(name)) lists.clear();
    Progress& progress = lists[name];
    if (index >= progress.index) progress = {index, refusal.substr(0, kServiceValueBytesMax)};
}

void ReaderBook::has_dropped(Number reader, const std::string& name, MemberId evicted,
                             const std::string& refusal) {
    const auto found = attached_.find(reader);
    if (found == attached_.end()) return;
    overdue_.has_dropped(found->second.reader.who, evicted);
    for (Open& open : open_) {
        if (open.inquiry.name == name && open.inquiry.host == evicted)
            open.dropped[reader] = {open.index, refusal.substr(0, kServiceValueBytesMax)};
    }
}

void ReaderBook::note(Instant now, const control::PassingReader& reader) {
    mark(now, reader.name);
    const auto key_of = [&](std::string_view who) {
        return std::tuple(reader.name, reader.kind, who.substr(0, kServiceTextBytesMax));
    };
    if (!absent_.empty() && reader.kind == ReaderKind::query) note_return(Key(key_of(reader.who)));
    auto found = passing_.find(key_of(reader.who));
    if (found == passing_.end()) {
        // At the limit, one nameless poller of all services stands for the further readers.
        const bool is_full = passing_.size() >= kPassingReadersMax;
        const auto [name, kind, who] = key_of(reader.who);
        found = is_full ? passing_.try_emplace({"*", ReaderKind::poller, ""}).first
                        : passing_.try_emplace({std::string(name), kind, std::string(who)}).first;
    }
    Passing& passing = found->second;
    passing.read_at = now;
    passing.unanswered_until = now + (reader.index == 0 ? reader.waits : Duration());
    passing.index = std::max(passing.index, reader.index);
    passing.until = std::max(passing.until, now + reader.waits + kPassingLife);
}

void ReaderBook::mark(Instant now, std::string_view name) {
    keep_mark(now, read_mark(name));
}

void ReaderBook::keep_mark(Instant now, std::uint32_t mark) {
    if (marks_.size() >= kReadNamesMax && !marks_.contains(mark)) mark = read_mark("*");
    if (marks_.insert_or_assign(mark, now + kPassingLife).second) ++version_;
    expire_at_ = std::min(expire_at_, now + kExpiryInterval);
}

void ReaderBook::expire(Instant now) {
    std::erase_if(passing_, [&](const auto& entry) { return entry.second.until <= now; });
    std::erase_if(absent_, [&](const auto& entry) { return entry.second.until <= now; });
    overdue_.expire(now);
    const auto keep = [&](std::string_view name) {
        const auto found = marks_.find(read_mark(name));
        if (found == marks_.end()) return mark(now, name);
        found->second = std::max(found->second, now + kExpiryInterval);
    };
    for (const auto& [key, passing] : passing_) keep(std::get<0>(key));
    for (const auto& [number, attached] : attached_) {
        for (const std::string& name : attached.reader.names) keep(name);
    }
    if (std::erase_if(marks_, [&](const auto& entry) { return entry.second <= now; }) > 0)
        ++version_;
    expire_at_ = marks_.empty() ? kNever : now + kExpiryInterval;
}

std::vector<std::uint32_t> ReaderBook::marks() const {
    if (marks_.contains(read_mark("*"))) return {read_mark("*")};
    std::vector<std::uint32_t> all;
    all.reserve(marks_.size());
    for (const auto& [each, until] : marks_) all.push_back(each);
    return all;
}

std::map<std::string, Instant> ReaderBook::last_reads(
    Instant now, const std::function<bool(const std::string&)>& is_awaited) const {
    std::map<std::string, Instant> reads;
    for (const auto& [key, passing] : passing_) {
        const auto& [name, kind, who] = key;
        const bool is_waiting = now < passing.until - kPassingLife && is_awaited(name);
        reads[name] = std::max(reads[name], is_waiting ? now : passing.read_at);
    }
    for (const auto& [number, attached] : attached_) {
        for (const std::string& name : attached.reader.names) reads[name] = now;
    }
    return reads;
}

std::map<ReaderBook::Number, const control::AttachedReader*> ReaderBook::attached() const {
    std::map<Number, const control::AttachedReader*> all;
    for (const auto& [number, attached] : attached_)
        all.emplace_hint(all.end(), number, &attached.reader);
    return all;
}

void ReaderBook::note_eviction(Instant now, MemberId host) {
    for (const auto& [number, attached] : attached_) {
        const control::AttachedReader& reader = attached.reader;
        if (reader.kind != ReaderKind::renderer || reader.names.empty()) continue;
        overdue_.add(now, reader.who, {host, reader.names.front()}, kDropTime);
        outbox_.push(Demand{number, {reader.names.front(), 0, true, host}});
    }
    const auto add_unconnected = [&](const auto& readers) {
        for (const auto& [key, reader] : readers) {
            const auto& [name, kind, who] = key;
            if (kind == ReaderKind::renderer && now < reader.until)
                overdue_.add(now, who, {host, name}, kDropTime);
        }
    };
    add_unconnected(passing_);
    add_unconnected(absent_);
}

// -- Inquiries --

void ReaderBook::inquire(MemberId from, std::uint64_t number, Inquiry inquiry, Instant until,
                         Duration delay) {
    if (open_.size() >= kInquiriesMax) {
        return outbox_.push(Answer{
            from,
            number,
            {{ReaderKind::daemon, "", ReaderState::behind, "too many drains wait for this host"}}});
    }
    open_.push_back({from, number, std::move(inquiry), until, delay});
}

void ReaderBook::compare(Instant now, Open& open) const {
    const Inquiry& inquiry = open.inquiry;
    const std::uint64_t index = catalogue_.index_of(inquiry.name);
    if (std::exchange(open.compared, index) == index) return;
    const auto list = catalogue_.find(inquiry.name);
    if (fingerprint_of(*list, inquiry.host) != inquiry.fingerprint ||
        fingerprint_of_failing(*list, inquiry.host) != inquiry.failing)
        return;
    open.index = index;
    open.assumed_at = now + open.delay;
}

void ReaderBook::demand(Open& open) {
    const Inquiry& inquiry = open.inquiry;
    const bool is_urgent = inquiry.purpose >= control::ReaderQuestion::Purpose::drain;
    const MemberId evicted = is_eviction(inquiry) ? inquiry.host : kNobody;
    for (auto& [number, attached] : attached_) {
        if (!can_confirm(attached.reader.kind) || !is_reading(attached.reader, inquiry.name) ||
            !open.demanded.insert(number).second)
            continue;
        // What it has refused before, it may have taken since.
        const auto list = attached.lists.find(inquiry.name);
        if (list != attached.lists.end() && !list->second.refusal.empty())
            attached.lists.erase(list);
        outbox_.push(Demand{number, {inquiry.name, open.index, is_urgent, evicted}});
    }
}

bool ReaderBook::may_have_had(std::uint64_t index, const Inquiry& inquiry) const {
    return !catalogue_.host_table().are_all_instances(
        inquiry.host, inquiry.name,
        [&](const InstanceRecord& instance) { return instance.first_index > index; });
}

ReaderBook::Progress ReaderBook::progress_of(const Open& open, Number number,
                                             const Attached& attached) {
    if (is_eviction(open.inquiry) && attached.reader.kind == ReaderKind::renderer)
        return open.dropped.contains(number) ? open.dropped.at(number) : Progress();
    const auto list = attached.lists.find(open.inquiry.name);
    return list == attached.lists.end() ? Progress() : list->second;
}

Instant ReaderBook::assumed_at(const Open& open, const Passing& query) {
    return query.unanswered_until + open.delay;
}

std::vector<ReaderView> ReaderBook::readers_of(Instant now, const Open& open) const {
    const std::string& name = open.inquiry.name;
    const bool is_listing = open.inquiry.purpose == control::ReaderQuestion::Purpose::list;
    std::vector<ReaderView> all;
    if (!is_listing && awaits_readers(now, name))
        all.push_back({ReaderKind::daemon, "", ReaderState::behind, "it has just started"});
    const auto add = [&](ReaderKind kind, const std::string& who, const Progress& progress,
                         const control::AttachedReader* connected, const Passing* passing) {
        const bool is_connected = connected != nullptr;
        ReaderView& view = all.emplace_back(ReaderView{kind, who});
        const bool is_missing = kind == ReaderKind::renderer && !is_connected;
        if (is_missing) view.reason = "it is not connected";
        if (is_listing) return;
        view.state = ReaderState::behind;
        if (is_missing) return;
        if (open.index == 0) {
            view.reason = "its host has another list";
        } else if (can_confirm(kind) && progress.index >= open.index) {
            view.state = progress.refusal.empty() ? ReaderState::confirmed : ReaderState::refused;
            view.reason = progress.refusal;
        } else if (is_connected && !connected->why_behind.empty()) {
            view.reason = connected->why_behind;
        } else if (is_connected && can_confirm(kind)) {
            view.reason = kind == ReaderKind::renderer ? "it has not reloaded; see its log"
                                                       : "it does not read its connection";
        } else if (passing != nullptr && kind == ReaderKind::query &&
                   now < assumed_at(open, *passing)) {
            view.reason = "its answer is being made, or it has not asked again";
        } else {
            if (now >= open.assumed_at) view.state = ReaderState::assumed;
            view.reason = can_confirm(kind) ? "it is not connected" : "it cannot confirm";
        }
    };
    for (const auto& [number, attached] : attached_) {
        if (!is_reading(attached.reader, name)) continue;
        add(attached.reader.kind, attached.reader.who, progress_of(open, number, attached),
            &attached.reader, nullptr);
    }
    for (const auto& [key, passing] : passing_) {
        const auto& [read, kind, who] = key;
        if (read != name && read != "*") continue;
        if (kind != ReaderKind::renderer || may_have_had(passing.index, open.inquiry))
            add(kind, who, {passing.index}, nullptr, &passing);
    }
    for (const auto& [key, absent] : absent_) {
        const auto& [read, kind, who] = key;
        if ((read != name && read != "*") || now >= absent.until) continue;
        all.push_back({kind, who, is_listing ? ReaderState::reading : ReaderState::behind,
                       "it has not returned since its daemon started", absent.count});
    }
    return merged(std::move(all));
}

void ReaderBook::note_overdue(Instant now, const Open& open,
                              const std::vector<ReaderView>& readers) {
    // Without an index nobody was asked, so nobody would answer later.
    if (!is_eviction(open.inquiry) || open.index == 0) return;
    for (const ReaderView& reader : readers) {
        if (reader.kind == ReaderKind::renderer && reader.state == ReaderState::behind)
            overdue_.add(now, reader.who, {open.inquiry.host, open.inquiry.name});
    }
}

void ReaderBook::advance(Instant now) {
    if (now >= expire_at_) expire(now);
    deadline_ = expire_at_;
    for (auto open = open_.begin(); open != open_.end();) {
        const bool is_waiting = open->inquiry.purpose != control::ReaderQuestion::Purpose::list;
        if (is_waiting && open->index == 0) compare(now, *open);
        if (open->index != 0) demand(*open);
        std::vector<ReaderView> readers = readers_of(now, *open);
        const bool is_behind =
            std::ranges::count(readers, ReaderState::behind, &ReaderView::state) > 0;
        if (!is_behind || now >= open->until) {
            note_overdue(now, *open, readers);
            outbox_.push(Answer{open->from, open->number, std::move(readers)});
            open = open_.erase(open);
            continue;
        }
        deadline_ = std::min(deadline_, open->until);
        for (const Instant at : {open->assumed_at, returned_at_}) {
            if (at > now) deadline_ = std::min(deadline_, at);
        }
        for (const auto& [key, passing] : passing_) {
            const Instant at = assumed_at(*open, passing);
            if (std::get<ReaderKind>(key) == ReaderKind::query && at > now)
                deadline_ = std::min(deadline_, at);
        }
        ++open;
    }
}

}  // namespace grapevine::service
