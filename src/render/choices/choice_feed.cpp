#include "render/choices/choice_feed.hpp"

#include <fmt/core.h>

namespace grapevine::render {
namespace {

/// Nothing special in this value.
constexpr std::chrono::milliseconds kChoiceWait = std::chrono::seconds(30);
/// Between the starts of two requests. Each answer has all instances, and a large service changes
/// all the time.
constexpr Duration kChoicePause = std::chrono::milliseconds(100);
/// A daemon that stops can end the request before it ends the stream, and no file is at fault then.
constexpr unsigned kFailuresTolerated = 1;

Request request_for(const Choice& choice, std::int64_t index) {
    Request request{
        .method = "GET", .path = "/services", .name = choice.service, .wait = kChoiceWait};
    for (const std::string& tag : choice.tags) request.query.emplace_back("tag", tag);
    for (const std::string& label : choice.labels) request.query.emplace_back("label", label);
    if (choice.fails_open) request.query.emplace_back("fail_open", "1");
    if (index == 0) return request;
    request.query.emplace_back("after", std::to_string(index));
    request.query.emplace_back("wait_ms", std::to_string(kChoiceWait.count()));
    return request;
}

}  // namespace

void ChoiceFeed::reset() {
    for (auto& [choice, poll] : polls_) poll = {};
}

void ChoiceFeed::take(Context& context, const Choice& choice, Poll& poll,
                      const Outcome<std::string>& result) {
    if (result) {
        const json::value answer = json_or_null(*result);
        context.view.put_choice(choice, answer);
        poll.index = number_at(answer, "index");
        poll.failures = 0;
        return;
    }
    poll.index = 0;
    poll.ask_at = context.moment.now + back_off(1);
    if (++poll.failures <= kFailuresTolerated) return;
    Refusal why = result.error();
    why.message =
        fmt::format("the chosen instances of {} cannot be read: {}", choice.service, why.message);
    context.view.lose_choice(choice, std::move(why));
}

void ChoiceFeed::advance(Context& context) {
    for (auto& [choice, poll] : polls_) {
        if (const auto result = poll.asking ? poll.asking->result() : std::nullopt) {
            poll.asking.reset();
            take(context, choice, poll, *result);
        }
        if (poll.asking || !context.moment.has_come(poll.ask_at)) continue;
        Request request = request_for(choice, poll.index);
        request.renderer = context.options.reporter;
        poll.asking = context.system.ask(request);
        poll.ask_at = context.moment.now + kChoicePause;
    }
}

bool ChoiceFeed::is_read() const {
    return std::ranges::all_of(polls_, [](const auto& each) {
        return each.second.index > 0 || each.second.failures > kFailuresTolerated;
    });
}

bool ChoiceFeed::is_behind(const std::string& service, std::int64_t index) const {
    return std::ranges::any_of(polls_, [&](const auto& each) {
        const auto& [choice, poll] = each;
        return choice.service == service && poll.index < index &&
               poll.failures <= kFailuresTolerated;
    });
}

}  // namespace grapevine::render
