#include "render/problems/problem_feed.hpp"

#include <fmt/core.h>

namespace grapevine::render {
namespace {

/// Nothing special in this value.
constexpr std::chrono::milliseconds kStatusWait = std::chrono::seconds(30);
/// The index also changes with each service, which in a large overlay is all the time.
constexpr Duration kStatusPause = std::chrono::milliseconds(250);

}  // namespace

void ProblemFeed::advance(Context& context) {
    if (const auto result = asking_ ? asking_->result() : std::nullopt) {
        asking_.reset();
        if (*result) {
            const json::value status = json_or_null(**result);
            context.view.put_problems(status);
            index_ = to_json(value_at(status, "index"));
        } else {
            Refusal why = result->error();
            why.message = fmt::format("the problems cannot be read: {}", why.message);
            if (why.code == Refusal::Code::not_found) why.cure = "upgrade and restart the daemon";
            context.view.lose_problems(std::move(why));
            index_.clear();
        }
        ask_at_ = context.moment.now + (*result ? kStatusPause : back_off(1));
    }
    if (asking_ || !context.moment.has_come(ask_at_)) return;
    Request request{.method = "GET", .path = "/status", .wait = kStatusWait};
    if (!index_.empty()) {
        request.query = {{"after", index_}, {"wait_ms", std::to_string(kStatusWait.count())}};
    }
    asking_ = context.system.ask(request);
}

}  // namespace grapevine::render
