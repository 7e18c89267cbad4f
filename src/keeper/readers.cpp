#include "keeper/readers.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <iterator>
#include <set>
#include <utility>

#include "base/overloaded.hpp"

namespace grapevine::keeper {
namespace {

/// Readers that are behind are named this long before the asker stops waiting.
constexpr Duration kAnswerTravel = std::chrono::milliseconds(500);

bool has_whole_lists(const service::Registry& registry) {
    return registry.follower().is_settled() && !registry.follower().is_partial();
}

service::Survey::UnmetHosts unmet_hosts(const service::Follower& follower) {
    using enum service::Survey::UnmetHosts;
    if (follower.is_partial()) return certain;
    return follower.may_miss_services() ? possible : none;
}

auto renderers_in(const service::ReaderBook& book) {
    auto readers = book.attached();
    std::erase_if(readers, [](const auto& each) {
        return each.second->kind != control::ReaderKind::renderer;
    });
    return readers;
}

}  // namespace

Readers::~Readers() {
    lifetime_.end();
    for (const Running& running : surveys_) {
        running.reply(refuse(Refusal::Code::unavailable, "the overlay has ended",
                             "ask again when it is running", "overlay"));
    }
}

// -- The readers of this host --

Readers::Attachment Readers::attach(control::AttachedReader reader,
                                    std::function<void(const control::ListDemand&)> demand) {
    const bool is_renderer = reader.kind == control::ReaderKind::renderer;
    const Number number = book_.attach(driver_.now(), std::move(reader));
    demands_.emplace(number, std::move(demand));
    advance_soon();
    const auto detach = [this, number, is_renderer](void*) {
        demands_.erase(number);
        // A renderer may have written its first files since the last tick, and they stay in use.
        if (is_renderer && !is_closed_ && has_whole_lists(registry_)) {
            for (const auto& each : rendered_.tick(driver_.now(), renderers_in(book_)))
                driver_.defer(lifetime_.guard([this, each] { perform(each); }));
        }
        if (!is_closed_) book_.detach(driver_.now(), number);
        advance_soon();
    };
    return {number, {nullptr, lifetime_.guard(detach)}};
}

void Readers::has_list(Number reader, const std::string& name, std::uint64_t index,
                       const std::string& refusal) {
    book_.has_list(reader, name, index, refusal);
    rendered_.has_list(reader, name, index, refusal);
    advance_soon();
}

void Readers::has_dropped(Number reader, const std::string& name, MemberId evicted,
                          const std::string& refusal) {
    book_.has_dropped(reader, name, evicted, refusal);
    advance_soon();
}

void Readers::add_conditions(const std::string& overlay,
                             std::vector<control::Condition>& found) const {
    slow_probes_.add_conditions(overlay, found);
    rendered_.add_conditions(overlay, found);
    for (const std::string& who : book_.overdue_renderers(driver_.now())) {
        found.push_back(
            {control::ConditionKind::eviction_unconfirmed,
             {overlay, who},
             fmt::format("the files of the renderer '{}' may still name an evicted host", who),
             "start or repair the renderer; if it is no longer used, this ends after a day"});
    }
}

void Readers::note_caller(const std::string& name, control::CallerWish wish, control::Asking asking,
                          Duration waits) {
    if (has_whole_lists(registry_))
        callers_.note(driver_.now(), name, std::move(wish), asking, waits);
    if (registry_.selector().has_news()) driver_.wake_at(driver_.now());
}

void Readers::tick(std::vector<std::string> absent,
                   const std::function<bool(const std::string&)>& is_awaited) {
    absent_.clear();
    for (const std::string& name : absent) absent_.emplace(control::dns_label(name), name);
    callers_.set_absent(std::move(absent));
    if (is_closed_ || !has_whole_lists(registry_)) return;
    const Instant now = driver_.now();
    std::set<std::pair<std::string_view, control::CallerWish>> subscriptions;
    for (const auto& [number, reader] : book_.attached()) {
        for (const std::string& name : reader->names) subscriptions.emplace(name, reader->wish);
    }
    for (const auto& [name, wish] : subscriptions)
        callers_.note(now, std::string(name), wish, control::Asking::standing, {});
    callers_.tick(now, is_awaited);
    for (service::ReaderBook::Demand& demand : rendered_.tick(now, renderers_in(book_)))
        perform(std::move(demand));
}

std::vector<service::Testimony> Readers::testimonies() const {
    std::vector<service::Testimony> all = callers_.testimonies();
    std::ranges::move(rendered_.testimonies(), std::back_inserter(all));
    std::ranges::stable_partition(all, &service::Testimony::is_insistent);
    std::set<std::string> named;
    std::erase_if(all, [&](const auto& each) { return !named.insert(each.service).second; });
    return all;
}

void Readers::withdraw_testimony(const std::string& name) {
    callers_.forget(name);
    rendered_.forget(name);
}

void Readers::check_invariants() const {
    callers_.check_invariants();
    assert(surveys_.size() <= kSurveysMax);
    for (const auto& [number, reader] : book_.attached())
        assert(demands_.contains(number) || is_closed_);
}

void Readers::note(const control::PassingReader& reader) {
    if (reader.is_unknown) {
        const auto found = absent_.find(reader.name);
        if (found == absent_.end()) return;
        note({.kind = reader.kind, .name = found->second});
        return note_caller(found->second, {}, control::Asking::once, {});
    }
    book_.note(driver_.now(), reader);
    advance_soon();
}

void Readers::save() {
    if (is_closed_) return;
    service::StoredReaders present = book_.stored(driver_.now());
    present.rendered = rendered_.stored();
    if (present == stored_) return;
    stored_ = std::move(present);
    registry_.remember(driver_.moment(), stored_);
}

void Readers::close() {
    save();
    is_closed_ = true;
}

void Readers::asked(MemberId from, std::uint64_t number, const Bytes& payload, Duration patience) {
    auto inquiry = service::decode_inquiry(payload);
    // Without an answer, the asker names this host as one that it knows nothing about.
    if (!inquiry || is_closed_) return;
    patience = std::min<Duration>(patience, std::chrono::milliseconds(kReaderWaitMsMax));
    patience -= std::min(patience / 2, kAnswerTravel);
    if (!inquiry->onward.empty())
        return relays_.pass_on(from, number, *std::move(inquiry), patience);
    book_.inquire(from, number, *std::move(inquiry), driver_.now() + patience,
                  driver_.reader_delay());
    advance_all_();
}

void Readers::perform(service::ReaderBook::Action action) {
    std::visit(Overloaded{
                   [&](const service::ReaderBook::Demand& demand) {
                       const auto found = demands_.find(demand.reader);
                       if (found == demands_.end()) return;
                       // A copy, because the reader may end in the call.
                       const auto call = found->second;
                       call(demand.list);
                   },
                   [&](const service::ReaderBook::Answer& answer) {
                       // Without an answer, the asker counts this host as not confirmed.
                       if (auto readers = service::encode(answer.readers))
                           driver_.answer_host(answer.to, answer.number, *std::move(readers));
                   },
               },
               action);
}

// -- Surveys --

void Readers::survey(control::ReaderQuestion question,
                     std::function<void(Outcome<control::ReadersView>)> reply) {
    if (surveys_.size() >= kSurveysMax) {
        return reply(refuse(Refusal::Code::busy,
                            fmt::format("{} requests wait for readers already", kSurveysMax),
                            "ask again when one of them has ended"));
    }
    const Instant now = driver_.now();
    const Instant until = now + question.patience;
    const service::Registry& registry = registry_;
    surveys_.push_back(
        {{now, registry.catalogue(), registry.self(), question, driver_.reader_delay()},
         std::move(reply),
         registry.local().version(),
         until,
         question.evicted});
    advance_all_();
}

void Readers::take(Running& running, MemberId host, const Bytes& answer) {
    if (auto readers = service::decode_readers(answer))
        running.survey.answered(driver_.now(), host, *std::move(readers));
    advance_soon();
}

void Readers::ask_through_others(Running& running, service::Survey::Ask ask) {
    const auto take_all = [this, &running](MemberId /*relay*/, const Bytes& answer) {
        // A host without a readable answer stays awaited.
        const auto relayed = service::decode_relayed(answer);
        for (const auto& [host, bytes] : relayed.value_or(service::RelayedAnswers())) {
            if (auto readers = service::decode_readers(bytes))
                running.survey.relayed(driver_.now(), host, *std::move(readers));
        }
        advance_soon();
    };
    running.relayed_query.reset();
    running.relayed_query = driver_.ask_hosts({.hosts = std::move(ask.hosts),
                                               .payload = service::encode(ask.inquiry).value(),
                                               .patience = ask.patience,
                                               .answered = take_all,
                                               .ended = [] {}});
}

std::optional<Outcome<control::ReadersView>> Readers::step(Running& running) {
    const Instant now = driver_.now();
    const auto published = registry_.publication_of(running.version);
    if (published && !*published) return std::unexpected(published->error());
    if (!published || !registry_.follower().is_settled()) {
        if (now < running.until) return std::nullopt;
        return refuse(Refusal::Code::unavailable, "the overlay has not started yet",
                      "ask again, or see 'grapevine info'", "overlay");
    }
    if (running.evicted != kNobody && !registry_.follower().is_evicted(running.evicted)) {
        if (now < running.until) return std::nullopt;
        return refuse(Refusal::Code::conflict, "this host has not seen an eviction of that host",
                      "'grapevine admission' lists the evicted hosts", "evicted");
    }
    running.survey.set_unmet_hosts(unmet_hosts(registry_.follower()));
    running.survey.advance(now);
    if (auto ask = running.survey.poll()) {
        auto inquiry = service::encode(ask->inquiry);
        if (!inquiry) {
            return refuse(Refusal::Code::over_limit, "no service can have such a long name",
                          "list the names with: grapevine service list", "service");
        }
        running.query.reset();
        running.relayed_query.reset();  // Its answers may be about an earlier list.
        // The query ends with `running`, and nothing is passed on after that.
        running.query = driver_.ask_hosts(
            {.hosts = std::move(ask->hosts),
             .payload = *std::move(inquiry),
             .patience = ask->patience,
             .answered = [this, &running](MemberId host,
                                          const Bytes& answer) { take(running, host, answer); },
             .ended =
                 [this, &running] {
                     running.survey.ended(driver_.now());
                     advance_soon();
                 }});
    }
    if (auto ask = running.survey.poll_relay()) ask_through_others(running, *std::move(ask));
    if (running.survey.result()) return *running.survey.result();
    return std::nullopt;
}

// -- Time --

void Readers::advance_soon() {
    const bool has_news = has_started_ && book_.version() != published_version_;
    const bool is_needed = book_.has_work() || !surveys_.empty() || has_news;
    if (!is_needed || std::exchange(is_posted_, true)) return;
    driver_.defer(lifetime_.guard([this] {
        is_posted_ = false;
        advance_all_();
    }));
}

void Readers::advance() {
    const Instant now = driver_.now();
    if (registry_.follower().is_loaded() && !std::exchange(has_started_, true)) {
        book_.start(now, registry_.catalogue().own_reads(), return_time_);
        for (const service::Testimony& each : registry_.notes().testimonies())
            callers_.resume(now, each);
    }
    book_.advance(now);
    if (has_started_ && std::exchange(published_version_, book_.version()) != book_.version()) {
        registry_.set_reads(book_.marks());
        driver_.defer(lifetime_.guard(advance_all_));
    }
    // First collected, because an answer can lead to the next request.
    std::vector<std::function<void()>> answers;
    Instant deadline = book_.deadline();
    for (auto running = surveys_.begin(); running != surveys_.end();) {
        if (auto result = step(*running)) {
            answers.emplace_back(
                [reply = running->reply, done = *std::move(result)] { reply(done); });
            running = surveys_.erase(running);
            continue;
        }
        const Instant due = running->survey.deadline();
        deadline = std::min(deadline, due > now ? due : running->until);
        ++running;
    }
    deadline_ = deadline;
    while (auto action = book_.poll()) perform(*std::move(action));
    for (const auto& answer : answers) answer();
}

}  // namespace grapevine::keeper
