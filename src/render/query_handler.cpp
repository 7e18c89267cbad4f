#include <fmt/core.h>

#include "base/bytes.hpp"
#include "render/handler.hpp"
#include "render/limits.hpp"
#include "render/serf.hpp"

// Handlers on queries. Their output is the answer. Nothing is repeated: the asker does not wait.
namespace grapevine::render {
namespace {

class QueryHandler final : public Handler {
public:
    QueryHandler(Context& context, const HandlerSpec& spec, Feed& feed)
        : Handler(context, spec, feed) {}

private:
    struct Asked {
        json::value query;
        Instant until;
    };

    void listen() override {
        while (auto item = stream_ ? stream_->next() : std::nullopt) {
            if (item->kind != "query") continue;
            if (waiting_.size() == kHandlerQueriesMax) {
                note_unanswered("too many are waiting");
                continue;
            }
            const std::chrono::milliseconds timeout(number_at(item->data, "timeout_ms"));
            waiting_.push_back({std::move(item->data), context_.moment.now + timeout});
        }
        if (needs_stream())
            stream_ =
                context_.system.follow({"GET", "/queries/serve", "", {{"name", spec_.query}}});
        if (const auto sent = answer_ ? answer_->result() : std::nullopt) {
            answer_.reset();
            if (!*sent) note_unanswered(sent->error().message);
        }
    }

    void look() override {
        while (!waiting_.empty() && waiting_.front().until <= context_.moment.now) {
            note_unanswered("its time is over");
            waiting_.pop_front();
        }
        if (waiting_.empty() || answer_) return;
        const auto present = lists();
        if (!present) return;
        const json::value query = std::move(waiting_.front().query);
        waiting_.pop_front();
        id_ = string_at(query, "id");
        if (spec_.is_serf) {
            return run(
                {serf_query_command(spec_, context_.view.self(), query, context_.moment.wall)});
        }
        Command command = command_for("query", {{"query", query}, {"new", *present}});
        command.is_error_in_output = false;
        run({command});
    }

    void finish(const Outcome<std::string>& result) override {
        if (!result || (spec_.is_serf && result->empty())) return;
        const json::object body{{"payload_base64", to_base64(as_bytes(*result))}};
        answer_ =
            context_.system.ask({"POST", fmt::format("/queries/{}", id_), "answer", {}, body});
    }

    void note_unanswered(std::string_view why) {
        context_.system.warn(fmt::format("{}: a query is not answered: {}", spec_.id, why));
    }

    std::list<Asked> waiting_;
    std::string id_;  ///< Of the query that is being handled.
    std::unique_ptr<Job> answer_;
};

}  // namespace

std::unique_ptr<Handler> make_query_handler(Context& context, const HandlerSpec& spec, Feed& feed,
                                            const json::value& /*saved*/) {
    return std::make_unique<QueryHandler>(context, spec, feed);
}

}  // namespace grapevine::render
