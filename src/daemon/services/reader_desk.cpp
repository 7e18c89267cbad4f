#include "daemon/services/reader_desk.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/overloaded.hpp"
#include "base/query_names.hpp"
#include "base/text.hpp"
#include "daemon/pump/overlay_pump.hpp"

namespace grapevine::daemon {
namespace {

/// Readers that are behind are named this long before the asker stops waiting.
constexpr Duration kAnswerTravel = std::chrono::milliseconds(500);

MemberId member_of(const control::QueryMember& member) {
    return MemberId(parse_number<std::uint64_t>(member.id, 16).value_or(0));
}

}  // namespace

ReaderDesk::~ReaderDesk() {
    lifetime_.end();
    for (const Running& running : surveys_) {
        running.reply(refuse(Refusal::Code::unavailable, "the overlay has ended",
                             "ask again when it is running", "overlay"));
    }
}

// -- The readers of this host --

ReaderDesk::Attachment ReaderDesk::attach(control::AttachedReader reader,
                                          std::function<void(const control::ListDemand&)> demand) {
    const Number number = book_.attach(context_.loop.now(), std::move(reader));
    demands_.emplace(number, std::move(demand));
    advance_soon();
    return {number, {nullptr, lifetime_.guard([this, number](void*) {
                         demands_.erase(number);
                         book_.detach(context_.loop.now(), number);
                         advance_soon();
                     })}};
}

void ReaderDesk::has_list(Number reader, const std::string& name, std::uint64_t index,
                          const std::string& refusal) {
    book_.has_list(reader, name, index, refusal);
    advance_soon();
}

void ReaderDesk::note(const control::PassingReader& reader) {
    book_.note(context_.loop.now(), reader);
    advance_soon();
}

void ReaderDesk::asked(const client::QueryDesk::Query& query) {
    auto inquiry = service::decode_inquiry(query.payload);
    // Without an answer, the asker names this host as one that it knows nothing about.
    if (!inquiry) return;
    const Duration patience =
        std::min<Duration>(query.patience, std::chrono::milliseconds(kReaderWaitMsMax));
    const Instant until = context_.loop.now() + patience - std::min(patience / 2, kAnswerTravel);
    book_.inquire(query.from, query.number, *std::move(inquiry), until, context_.delay());
    context_.drain();
}

void ReaderDesk::perform(service::ReaderBook::Action action) {
    std::visit(Overloaded{
                   [&](const service::ReaderBook::Demand& demand) {
                       const auto found = demands_.find(demand.reader);
                       if (found == demands_.end()) return;
                       // A copy, because the reader may end in the call.
                       const auto call = found->second;
                       call(demand.list);
                   },
                   [&](const service::ReaderBook::Answer& answer) {
                       const auto send = [answer](control::Overlay& overlay) -> Outcome<void> {
                           auto readers = service::encode(answer.readers);
                           // Without an answer, the asker counts this host as not confirmed.
                           if (!readers) return {};
                           as_pump(overlay).answer_query(answer.to, answer.number,
                                                         client::QueryDesk::Verdict::answered,
                                                         *std::move(readers));
                           return {};
                       };
                       // Refused: the overlay has ended, so the asker no longer waits for us.
                       context_.control.on(context_.overlay, send, [](const Outcome<void>&) {});
                   },
               },
               action);
}

// -- Surveys --

void ReaderDesk::survey(control::ReaderQuestion question,
                        std::function<void(Outcome<control::ReadersView>)> reply) {
    if (surveys_.size() >= kSurveysMax) {
        return reply(refuse(Refusal::Code::busy,
                            fmt::format("{} requests wait for readers already", kSurveysMax),
                            "ask again when one of them has ended"));
    }
    const Instant now = context_.loop.now();
    const Instant until = now + question.patience;
    const service::Registry& registry = context_.registry;
    surveys_.push_back(
        {{now, registry.catalogue(), registry.self(), std::move(question), context_.delay()},
         std::move(reply),
         registry.local().version(),
         until});
    context_.drain();
}

void ReaderDesk::take(Running& running, const Outcome<control::QueryItem>& item) {
    const Instant now = context_.loop.now();
    if (const auto* const answer = item ? std::get_if<control::QueryAnswer>(&*item) : nullptr) {
        if (auto readers = service::decode_readers(answer->payload))
            running.survey.answered(now, member_of(answer->member), *std::move(readers));
    } else {
        if (item) {
            for (const auto& without : std::get<control::QueryEnd>(*item).not_expected) {
                if (without.reason == "not_served")
                    running.survey.not_served(member_of(without.member));
            }
        }
        running.survey.ended(now);
    }
    advance_soon();
}

std::optional<Outcome<control::ReadersView>> ReaderDesk::step(Running& running) {
    const Instant now = context_.loop.now();
    const auto published = context_.registry.publication_of(running.version);
    if (published && !*published) return std::unexpected(published->error());
    if (!published || !context_.registry.follower().is_settled()) {
        if (now < running.until) return std::nullopt;
        return refuse(Refusal::Code::unavailable, "the overlay has not started yet",
                      "ask again, or see 'grapevine info'", "overlay");
    }
    running.survey.advance(now);
    if (auto ask = running.survey.poll()) {
        const auto patience = std::chrono::ceil<std::chrono::milliseconds>(ask->patience);
        auto inquiry = service::encode(ask->inquiry);
        if (!inquiry) {
            return refuse(Refusal::Code::over_limit, "no service can have such a long name",
                          "list the names with: grapevine service list", "service");
        }
        running.query.reset();
        // The query ends with `running`, and nothing is passed on after that.
        running.query = context_.control.query(
            context_.overlay,
            {.name = std::string(kReadersQuery),
             .payload = *std::move(inquiry),
             .patience_ms = patience.count(),
             .members = std::move(ask->hosts)},
            [this, &running](const Outcome<control::QueryItem>& item) { take(running, item); });
    }
    if (running.survey.result()) return *running.survey.result();
    return std::nullopt;
}

// -- Time --

void ReaderDesk::advance_soon() {
    const bool has_news = has_started_ && book_.version() != published_version_;
    const bool is_needed = book_.has_inquiries() || !surveys_.empty() || has_news;
    if (!is_needed || std::exchange(is_posted_, true)) return;
    context_.loop.post(lifetime_.guard([this] {
        is_posted_ = false;
        context_.drain();
    }));
}

void ReaderDesk::advance() {
    const Instant now = context_.loop.now();
    if (context_.registry.follower().is_loaded() && !std::exchange(has_started_, true))
        book_.start(now, context_.registry.catalogue().own_reads(), context_.return_time);
    book_.advance(now);
    if (has_started_ && std::exchange(published_version_, book_.version()) != book_.version()) {
        context_.registry.set_reads(book_.marks());
        context_.loop.post(lifetime_.guard(context_.drain));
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
    timer_.arm(deadline);
    while (auto action = book_.poll()) perform(*std::move(action));
    for (const auto& answer : answers) answer();
}

}  // namespace grapevine::daemon
